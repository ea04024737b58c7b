//! Errors of plug-ins. Their kind tells the worker what to do.

use std::fmt;

/// The kind of a [`Failure`], which decides how the worker reacts to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureKind {
    /// This record can never be processed, and others can. `errors.tolerance` decides whether it is skipped.
    /// An outage or refused credentials are never of this kind.
    BadRecord,
    /// The same work may succeed later. The worker restarts the task after a pause, at its committed offsets.
    Transient,
    /// An operator must act. The task stays FAILED until it is restarted.
    Fatal,
}

/// An error of a plug-in. The message is logged and shown in the task's status, so it must not contain secrets.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Failure {
    pub kind: FailureKind,
    pub message: String,
}

impl Failure {
    /// See [`FailureKind::BadRecord`].
    pub fn bad_record(message: impl fmt::Display) -> Failure {
        Failure { kind: FailureKind::BadRecord, message: message.to_string() }
    }

    /// See [`FailureKind::Transient`].
    pub fn transient(message: impl fmt::Display) -> Failure {
        Failure { kind: FailureKind::Transient, message: message.to_string() }
    }

    /// See [`FailureKind::Fatal`].
    pub fn fatal(message: impl fmt::Display) -> Failure {
        Failure { kind: FailureKind::Fatal, message: message.to_string() }
    }

    /// Puts what was being done, or to what, before the message.
    pub fn context(self, what: impl fmt::Display) -> Failure {
        Failure { kind: self.kind, message: format!("{what}: {}", self.message) }
    }

    /// Appends what the user can do, as a further clause of the message's last sentence.
    pub fn remedy(self, what: impl fmt::Display) -> Failure {
        let mut cause = self.message.trim_end();
        // The full stop is removed. Several dots stay, because they show that a quotation is cut.
        if !cause.ends_with("..") {
            cause = cause.strip_suffix('.').unwrap_or(cause);
        }
        Failure { kind: self.kind, message: format!("{cause}; {what}") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remedy_continues_the_last_sentence() {
        let joined = ["No. It is bad.", "it is bad", "it is bad.\n", "abc..."]
            .map(|it| Failure::fatal(it).remedy("fix it").message);
        assert_eq!(
            joined,
            ["No. It is bad; fix it", "it is bad; fix it", "it is bad; fix it", "abc...; fix it"]
        );
    }
}
