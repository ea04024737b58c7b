//! Compares the commands with Kafka's, on the real disk.

mod flags;
mod storage;
