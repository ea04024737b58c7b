//! Tests with the broker whose address is in `KLAMM_TEST_BOOTSTRAP`. Each run uses new names. For TLS or SASL,
//! `KLAMM_TEST_CLIENT_PROPERTIES` names a file with the properties of a client that has all rights.
//!
//! - `follower`: compacted topics; `sources`, `sinks`: their tasks; `spellings`: offsets with two keys
//! - `site`: what these tests share

mod follower;
mod sinks;
mod site;
mod sources;
mod spellings;
