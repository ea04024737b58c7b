//! Files of rooms that are too large to be built for a few readers in them.
#![allow(dead_code, reason = "of these files only the readers are of interest here")]

#[path = "../../crates/tools/src/commands/consumer_groups/csv.rs"]
pub mod csv;
#[path = "../../crates/tools/src/commands/consumer_groups/datetime.rs"]
pub mod datetime;
#[path = "../../crates/http/src/head.rs"]
pub mod head;
#[path = "../../crates/tools/src/commands/consumer_groups/regex.rs"]
pub mod regex;

/// The parts that need no cryptography.
#[path = "../../crates/transport/src/x509"]
pub mod x509 {
    pub mod certificate;
    pub mod der;
    pub mod fault;
    pub mod host;
    pub mod name;
    pub mod time;
}
