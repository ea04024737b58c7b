//! What all kinds of events have in common.

/// Maximum number of partitions that one line names.
pub(super) const PARTITIONS_SHOWN: usize = 100;

/// How urgently an operator has to know about an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    Debug,
    Info,
    Warn,
    Error,
}
