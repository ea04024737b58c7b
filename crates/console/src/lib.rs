//! The web console: pages, and the JSON API that they use. See ADR 0010.
//!
//! The console is a client of the cluster with the credentials of each user, so it has no rights of its own.
//!
//! - `options`: what it needs; `launch`: starts its thread at the first connection
//! - `service`: answers a request; `assets`: with a file of the pages; `api`: with JSON
//! - `node`: what it reads from its own node
//! - `routing`: what handlers of the API are written with
//! - `access`: logins and sessions; `user`: the connections and cache of each user; `context`: all of these

mod access;
mod api;
mod assets;
mod context;
mod launch;
pub mod node;
mod options;
pub mod routing;
mod service;
mod user;

pub use launch::Console;
pub use options::{Accounts, ClusterAccess, Logins, Options, RegistryAccess};
