//! The states of connectors and tasks, and what a [`Worker`](crate::Worker) tells its caller.

use std::fmt;

use klamm_connect_api::Properties;

/// A task of a connector. It is shown as `name-0`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TaskId {
    pub connector: String,
    pub task: u32,
}

impl fmt::Display for TaskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.connector, self.task)
    }
}

/// The state that a user wants (Kafka: `TargetState`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Target {
    #[default]
    Started,
    Paused,
    /// Tasks pause until the caller stops them.
    Stopped,
}

/// The state of a connector or a task (Kafka: `AbstractStatus.State`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Unassigned,
    Running,
    Paused,
    Stopped,
    /// It has had a transient failure, and starts again after a pause.
    Restarting,
    Failed,
}

impl State {
    pub const ALL: [State; 6] =
        [State::Unassigned, State::Running, State::Paused, State::Stopped, State::Restarting, State::Failed];

    /// The name in statuses.
    pub fn name(self) -> &'static str {
        match self {
            State::Unassigned => "UNASSIGNED",
            State::Running => "RUNNING",
            State::Paused => "PAUSED",
            State::Stopped => "STOPPED",
            State::Restarting => "RESTARTING",
            State::Failed => "FAILED",
        }
    }
}

/// What has happened on a worker. No text contains a secret.
///
/// The last event of a connector or a task is [`State::Unassigned`], which is sent before its stop completes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    Connector {
        name: String,
        state: State,
        trace: Option<String>,
    },
    Task {
        id: TaskId,
        state: State,
        trace: Option<String>,
    },
    /// The tasks that a running connector wants, with unresolved placeholders. They may equal the current ones.
    TaskConfigs {
        connector: String,
        configs: Vec<Properties>,
    },
    /// All current warnings of a connector or of one of its tasks.
    Warnings {
        connector: String,
        task: Option<u32>,
        warnings: Vec<String>,
    },
    /// All current messages about the progress of a connector or of one of its tasks.
    Progress {
        connector: String,
        task: Option<u32>,
        progress: Vec<String>,
    },
    /// A task has read or written this topic for the first time.
    TopicUsed {
        id: TaskId,
        topic: String,
    },
}
