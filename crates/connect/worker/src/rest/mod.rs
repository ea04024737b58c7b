//! The REST API, for both modes (Kafka: `rest/resources`).
//!
//! - `listeners`: sockets, TLS and the advertised URL; `browser`: other sites, and further fields of responses
//! - `api`: handles a request, including rights and forwarding; `route`: its resource; `body`: its JSON; `audit`: its event
//! - `connectors`, `actions`, `plugins`, `internal`, `server`: the resources; `views`: the JSON of connectors; `secrets`: masks passwords

mod actions;
mod api;
mod audit;
pub mod body;
mod browser;
mod connectors;
mod internal;
mod listeners;
mod plugins;
pub mod route;
mod secrets;
mod server;
mod views;

pub use api::{Api, Phase};
pub use listeners::Listeners;
