//! The Schema Registry: a REST API over one compacted topic of any Kafka cluster. See ADR 0009.
//!
//! Without I/O:
//!
//! * [`subjects`] – the state, its records and the decisions about changes
//! * [`api`] – requests and responses
//!
//! Around them:
//!
//! * `launch` – starts and stops a registry; `thread` – runs it with its listeners
//! * `options` – what it needs; `handle` – asks it from other threads
//! * `node` – starts and stops the parts below; `service` – answers a request with them
//! * `store` – reads and writes the topic; `election` – which node writes; `rights` – the ACLs of subjects
//! * `clock` – the time

pub mod api;
mod clock;
mod election;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
mod handle;
mod launch;
mod node;
mod options;
mod rights;
mod service;
mod store;
pub mod subjects;
mod thread;

pub use election::CLIENT_ID_PREFIX;
pub use handle::Handle;
pub use klamm_access::{AccessOptions, Authority, Broker, UserOfCertificate};
pub use launch::Registry;
pub use options::{ClusterAccess, Options};
