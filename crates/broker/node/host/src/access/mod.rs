//! What clients may do.
//!
//! * [`authorizer`] – their rights; [`standard_authorizer`] – decides them by ACLs; `denial_log` – its log
//! * [`quotas`] – their quotas, and how much of them they have used
//! * [`audited_change`], [`used_topics`] – what the audit log needs of a request and of a connection

pub mod audited_change;
pub mod authorizer;
mod denial_log;
pub mod quotas;
pub mod standard_authorizer;
pub mod used_topics;
