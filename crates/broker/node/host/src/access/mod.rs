//! What clients may do.
//!
//! * [`authorizer`] – their rights; [`standard_authorizer`] – decides them by ACLs; `denial_log` – its log
//! * [`quotas`] – their quotas, and how much of them they have used

pub mod authorizer;
mod denial_log;
pub mod quotas;
pub mod standard_authorizer;
