//! Settings of the services that connect to the broker with the credentials of their users.
//!
//! - `console`: the web console; `rest`: records and queues over HTTP

pub(super) mod console;
pub(super) mod rest;
