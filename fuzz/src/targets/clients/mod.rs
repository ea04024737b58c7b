//! The formats of the client and of Streams, inside the messages and records that other targets cover.
//!
//! - `consumer`: subscriptions, assignments, schema ids and addresses
//! - `streams`: changelogs, internal topics and the text of commits; `state`: the files of stores

mod consumer;
mod state;
mod streams;

use crate::Target;
use crate::parts::{self, Part};

pub const TARGET: Target = Target {
    name: "clients",
    meaning: "subscriptions and assignments of consumers; the internal topics and the files of Streams",
    run: |input| parts::run(PARTS, input),
    seeds: || parts::seeds(PARTS),
};

pub const PARTS: &[Part] = &[
    consumer::PROTOCOL,
    consumer::ASSIGNORS,
    consumer::SCHEMA_IDS,
    consumer::ADDRESSES,
    streams::CHANGELOGS,
    streams::TOPICS,
    streams::COMMITS,
    state::CHECKPOINTS,
    state::JOURNAL,
    state::TABLE_LIST,
];
