//! What the audit log needs of a request and of a connection.
//!
//! * [`change`] – the event of a change, until its response; [`used_topics`] – the topics of a connection

pub mod change;
pub mod used_topics;
