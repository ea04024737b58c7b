//! HTTP in both directions, and what object stores send in it. No part opens a socket.
//!
//! - `server`: requests; `client`: responses and URLs; `stream`: their connection in memory
//! - `object_store`: the responses of S3 and of the services for credentials, and the files of profiles

mod client;
mod object_store;
mod server;
mod stream;

use crate::Target;
use crate::parts::{self, Part};

pub const TARGET: Target = Target {
    name: "http",
    meaning: "requests to the HTTP server, responses to the client, and the documents of object stores",
    run: |input| parts::run(PARTS, input),
    seeds: || parts::seeds(PARTS),
};

pub const PARTS: &[Part] = &[
    server::REQUESTS,
    server::EXCHANGE,
    client::RESPONSES,
    client::URLS,
    object_store::XML,
    object_store::RESPONSES,
    object_store::KEYS,
    object_store::PROFILES,
];

/// Maximum size of a body, in both directions. It is small, so that inputs exceed it.
const BODY_BYTES_MAX: usize = 256;
