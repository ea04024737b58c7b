//! The unfinished jobs of a share group, with their keys and values.
//!
//! - [`choice`]: jobs by partition, offset, key and filter; [`search`]: also by state and time
//! - [`list`]: shows them; [`change`]: cancels, starts and unlocks them

pub mod change;
pub mod choice;
pub mod list;
pub mod search;
