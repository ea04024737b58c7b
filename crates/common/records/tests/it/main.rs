//! Tests of the records room through its public functions.

mod bombs;
mod build;
mod damage;
mod decoders;
mod golden;
mod properties;
mod support;
mod verdicts;
