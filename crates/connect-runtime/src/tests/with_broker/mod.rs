//! Tests with the broker whose address is in `KLAMM_TEST_BOOTSTRAP`. Each run uses new names.
//!
//! - `follower`: compacted topics; `sources`, `sinks`: their tasks; `site`: what these tests share

mod follower;
mod sinks;
mod site;
mod sources;
