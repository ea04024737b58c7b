//! The path from a frame to the handler of its API. Each API has a file in the crate that owns its state.
//!
//! * [`pipeline`] – authentication and the header; `dispatch` – quotas, forwarding and the call of the handler
//! * `table` – all APIs; `extensions` – the requests to which a private field gives another meaning
//! * `changes` – what the audit log records of the APIs that change something
//! * `cost` – which thread answers a request
//! * [`connection`] – the start of a connection: ApiVersions, SaslHandshake, SaslAuthenticate
//! * `envelope` – a request that a broker has forwarded, which passes the pipeline again

mod changes;
pub mod connection;
mod cost;
mod dispatch;
mod envelope;
mod extensions;
pub mod pipeline;
mod table;

pub(crate) use cost::classify;
pub use cost::{RequestClass, is_streamed};
pub use klamm_node_admin::telemetry;
pub use klamm_node_host::api::Authorization;
pub use table::{AnyApi, Audited, Served, TABLE, find};
