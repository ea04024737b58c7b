//! New records.
//!
//! - [`encode`]: bytes from what a user has typed; [`writer`]: sends records to one topic
//! - [`produce`]: one record as a change

pub mod encode;
pub mod produce;
pub mod writer;
