//! The background functions of a node, and their failures.

use std::fmt::Display;

use klamm_wire::health::FailureReport;

/// Time for which failures are not shown that are usual during a start or an election.
pub const GRACE_MS: i64 = 15_000;

/// Something that a node does without a request, so that no response can report its failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Function {
    Controller,
    Admission,
    Replication,
    Disks,
    InternalTopics,
    Compaction,
    Retention,
    Uploads,
    Backup,
    Links,
    DeadLetters,
    Balancing,
    Certificates,
    Settings,
    TopicSettings,
    Audit,
}

impl Function {
    pub const ALL: [Function; 16] = [
        Function::Controller,
        Function::Admission,
        Function::Replication,
        Function::Disks,
        Function::InternalTopics,
        Function::Compaction,
        Function::Retention,
        Function::Uploads,
        Function::Backup,
        Function::Links,
        Function::DeadLetters,
        Function::Balancing,
        Function::Certificates,
        Function::Settings,
        Function::TopicSettings,
        Function::Audit,
    ];

    /// The name in metrics, log lines and the codes of problems.
    pub fn name(self) -> &'static str {
        self.words().0
    }

    /// The heading of its failures.
    pub(super) fn title(self) -> &'static str {
        self.words().1
    }

    fn words(self) -> (&'static str, &'static str) {
        match self {
            Function::Controller => ("controller", "The contact with the controller fails"),
            Function::Admission => ("admission", "A controller refuses another node"),
            Function::Replication => ("replication", "Replication fails"),
            Function::Disks => ("disks", "A log directory fails"),
            Function::InternalTopics => ("internal_topics", "A topic that clients need is not available"),
            Function::Compaction => ("compaction", "Compaction fails"),
            Function::Retention => ("retention", "Timestamps do not suit the retention"),
            Function::Uploads => ("uploads", "Tiered storage fails"),
            Function::Backup => ("backup", "The backup is not current"),
            Function::Links => ("links", "A link is not current"),
            Function::DeadLetters => ("dead_letters", "Dead letters are not written"),
            Function::Balancing => ("balancing", "Balancing cannot finish"),
            Function::Certificates => ("certificates", "A certificate or key needs attention"),
            Function::Settings => ("settings", "A setting has no effect"),
            Function::TopicSettings => ("topic_settings", "A topic is less safe than its settings say"),
            Function::Audit => ("audit", "The audit log is incomplete"),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i8)]
pub enum Level {
    /// The operator may intend it.
    Notice = FailureReport::NOTICE,
    Warning = FailureReport::WARNING,
    /// Clients get errors.
    Critical = FailureReport::CRITICAL,
}

/// Why a function does not work for one subject.
#[derive(Clone, Debug)]
pub struct Failure {
    /// Such as a partition or a listener. Reports with the same subject are about the same failure.
    pub(super) subject: String,
    pub(super) cause: String,
    pub(super) remedy: String,
    pub(super) level: Level,
    pub(super) peer_id: Option<i32>,
    pub(super) grace_ms: i64,
    pub(super) is_logged: bool,
}

impl Failure {
    /// A warning that is shown at once. `cause` names the subject too, and `remedy` has whole sentences.
    pub fn new(subject: impl Display, cause: impl Display, remedy: impl Display) -> Failure {
        Failure {
            subject: subject.to_string(),
            cause: cause.to_string(),
            remedy: remedy.to_string(),
            level: Level::Warning,
            peer_id: None,
            grace_ms: 0,
            is_logged: false,
        }
    }

    pub fn at_level(self, level: Level) -> Failure {
        Failure { level, ..self }
    }

    /// Names the other node of the failed work. Which of the two is at fault shows only in the reports of all nodes.
    pub fn with_peer(self, peer_id: i32) -> Failure {
        Failure { peer_id: Some(peer_id), ..self }
    }

    /// Hides the failure unless it is reported again after this time, without a success in between.
    pub fn after_ms(self, grace_ms: i64) -> Failure {
        Failure { grace_ms, ..self }
    }

    /// The log has an event with this cause, so the beginning of the failure needs no further line.
    pub fn already_logged(self) -> Failure {
        Failure { is_logged: true, ..self }
    }
}

/// Turns advice that was written for the end of a log line into a remedy.
pub fn sentence(advice: &str) -> String {
    let mut sentence = format!("{advice}.");
    // The name of a setting keeps its spelling.
    let begins_with_word =
        advice.split(' ').next().is_some_and(|first| first.bytes().all(|it| it.is_ascii_alphabetic()));
    if begins_with_word {
        sentence[..1].make_ascii_uppercase();
    }
    sentence
}
