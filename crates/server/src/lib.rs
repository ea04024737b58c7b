//! Runs a node: sockets, threads, clock, random numbers and signals. The node itself uses none of them.
//!
//! This crate handles frames and their order. The node decides what a request means.
//!
//! * [`boot`] – the order of starting and stopping
//! * [`listener`] – binds addresses and accepts connections
//! * `security` – TLS and SASL of the listeners and of connections to other nodes; `sasl` – the mechanisms
//! * [`admission`] – limits on connections; `limits` – their values from the settings
//! * [`network_thread`] – a thread with its share of the connections
//! * [`connection`] – receives frames of a client and sends responses in order
//! * [`handler`] – the interface between a connection and the service that answers it; `service` – the node as that
//!   service
//! * [`scheduling`] – which requests wait for which others: classes, run queue, memory limits, threads for long requests
//! * `work` – threads and timers for the node's writes, syncs and background work
//! * [`logging`] – log lines in Kafka's format or JSON; [`panics`] – whether a panic closes a connection or ends the
//!   process
//! * `counting` – counters and histograms; [`metrics`] – metrics with the names that dashboards use; `http` – serves
//!   them, and health checks
//! * `registry` – runs the Schema Registry, beside a broker or alone; `console` – runs the web console
//! * `node_events` – log lines about events in the node; `thread_dump` – threads and requests in progress, at SIGQUIT;
//!   `activity` – where threads record them
//! * `clock`, `random`, `signals`, `descriptors` – time, random numbers, signals and the limit of open files

mod activity;
pub mod admission;
pub mod boot;
mod clock;
pub mod connection;
mod console;
mod controlled_shutdown;
mod counting;
mod descriptors;
pub mod fault;
pub mod handler;
mod http;
mod limits;
pub mod listener;
pub mod logging;
pub mod metrics;
pub mod network_thread;
mod node_events;
pub mod panics;
mod peers;
mod random;
mod registry;
mod sasl;
pub mod scheduling;
mod security;
mod service;
mod signals;
mod thread_dump;
mod work;

pub use boot::serve;
pub use clock::Clock;
pub use console::check_console;
pub use fault::ServerFault;
pub use random::OsRng;
pub use registry::{check_validation, registry_properties, serve_registry};
pub use security::{check_security, properties_of_variables};
pub use signals::{INPUT_END_VARIABLE, NOHUP_VARIABLE, StoppedBy, forward_signals};

// Used by the `klamm` program, which depends on this crate only.
pub use klamm_base::rng::Rng;
pub use klamm_config::environment::{EnvironmentFault, text_variables};
pub use klamm_config::jvm::ignored_options;
pub use klamm_config::properties::MalformedEscape;
pub use klamm_config::settings::{ConsoleSettings, RegistrySettings, dev_properties};
pub use klamm_config::{ConfigFault, Properties, Settings, SettingsFindings, nearest, parse_properties};
pub use klamm_log::disk::real::RealDisk;
pub use klamm_log::{LogDir, LogFault, Replayed};
pub use klamm_node::StartFault;
pub use klamm_transport::tls::{Issued, Profile};
