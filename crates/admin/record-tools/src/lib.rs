//! The `kafka-*` commands that handle records, one folder each. They have a crate of their own because `release` optimises
//! them, unlike the other commands. `klamm-tools` has the table of all commands, and describes how to write one.

#![deny(clippy::print_stdout, clippy::print_stderr)]

pub mod console_consumer;
pub mod console_producer;
pub mod console_share_consumer;
pub mod consumer_perf_test;
pub mod dump_log;
pub mod e2e_latency;
pub mod producer_perf_test;
pub mod replica_verification;
pub mod share_consumer_perf_test;
pub mod verifiable_consumer;
pub mod verifiable_producer;
pub mod verifiable_share_consumer;
