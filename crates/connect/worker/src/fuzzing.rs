//! The private parsers that the targets in `fuzz/` call.

pub use crate::configs::{ConfigRecord, ConfigState};
pub use crate::group::{Assignment, Metadata};
pub use crate::job::Job;
pub use crate::rest::route::{Action, Route, View};
pub use crate::statuses::StatusRecord;
