//! Who may use a cluster, for what, and how much of it.
//!
//! - [`acls`]; [`users`]: SCRAM credentials; [`quotas`]
//! - `rights`: what these need of the caller; `visible`: waits for the brokers after a change

pub mod acls;
pub mod quotas;
mod rights;
pub mod users;
mod visible;
