//! The calls of `klamm_client::Admin`, with real nodes.

mod cancellation;
mod cluster;
mod groups;
mod security;
mod settings;
mod support;
mod topics;
mod transactions;
