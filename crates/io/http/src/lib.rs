//! An HTTP/1.1 server for small pages and JSON APIs, and a client. A handler maps a [`Request`] to a [`Response`], or to a
//! [`Reply`] that is sent in parts. hyper speaks the protocol; this crate adds the limits of its [`Options`].
//!
//! * [`server`] – connections, TLS, timeouts, keep-alive; [`options`] – its limits
//! * [`head`] – method, target and header fields of a request
//! * [`message`] – requests and responses; `status` – their codes
//! * `departure` – tells a handler that its client has left
//! * `host`, `origin` – protect listeners from the pages of other sites
//! * `json_size` – bounds the memory that a parsed body needs
//! * `lazy_listener` – waits for the first connection
//! * [`client`] – a client, also over TLS and with persistent connections
//!
//! Not supported by the server: HTTP/2, compression.

pub mod client;
mod departure;
mod duplex;
mod fields;
pub mod head;
mod host;
mod json_size;
mod lazy_listener;
pub mod message;
pub mod options;
mod origin;
pub mod server;
mod status;

pub use departure::{Departure, DepartureWatch};
pub use duplex::Duplex;
pub use fields::is_field_name;
pub use head::{Head, Method};
pub use json_size::count_json_values;
pub use lazy_listener::LazyListener;
pub use message::{Part, Peer, Reply, Request, Response, Status};
pub use options::Options;
pub use origin::{is_cross_site, is_cross_site_change};
pub use server::serve;
