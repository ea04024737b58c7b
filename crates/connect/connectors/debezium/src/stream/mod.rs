//! From the messages of `pgoutput` to records and offsets.
//!
//! - `pgoutput`: the messages; `position`: the offset, and what a restart skips; `capture`: records for each message

mod capture;
mod pgoutput;
mod position;

pub use capture::Capture;
pub use pgoutput::{Frame, Message, status_update};
