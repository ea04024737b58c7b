//! New records.
//!
//! - [`writer`]: sends records to one topic
//! - [`produce`]: one record as a change; [`import`]: a file; [`replay`]: records of a topic
//! - [`advice`]: what the other clients of the topic expect

pub mod advice;
pub mod import;
pub mod produce;
pub mod replay;
pub mod writer;
