//! Serves a node: sockets, threads and the clock. The node itself uses none of them.
//!
//! This crate handles frames and their order. The node decides what a request means, and `klamm-assembly` starts and stops
//! both.
//!
//! * [`serving`] – starts the threads and tasks below for a node
//! * [`listener`] – binds addresses and accepts connections; [`admission`] – limits on connections
//! * [`network_thread`] – the threads that serve connections
//! * [`connection`] – receives frames of a client and sends responses in order
//! * [`handler`] – the interface between a connection and the service that answers it; `service` – the node as that
//!   service
//! * [`scheduling`] – which requests wait for which others: classes, run queue, memory limits, threads for long requests
//! * [`host`] – what the node asks for: disk work, timers, requests to other nodes, log lines
//! * [`logging`] – log lines in Kafka's format or JSON; [`panics`] – whether a panic closes a connection or ends the
//!   process
//! * [`observing`] – counters and requests in progress; [`metrics`] – metrics with the names that dashboards use
//! * [`clock`] – the time

pub mod admission;
pub mod clock;
pub mod connection;
pub mod handler;
pub mod host;
pub mod listener;
pub mod logging;
pub mod metrics;
pub mod network_thread;
pub mod observing;
pub mod panics;
pub mod scheduling;
mod service;
pub mod serving;

pub use clock::Clock;
pub use klamm_client_core::security::OsRng;
