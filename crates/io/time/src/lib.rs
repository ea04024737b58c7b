//! Time zones and the texts of ISO 8601, on the crate `jiff`. Times are numbers since 1970, as in Kafka's records.
//! `klamm_java::time` writes and reads other texts.
//!
//! - `zone`: the zone of the machine, named zones and offsets
//! - [`iso`]: dates and times as people and services write them

pub mod iso;
mod zone;

pub use klamm_java::time::{DAY_MS, DatePattern};
pub use zone::{Zone, local_text};

/// Milliseconds since 1970 on the machine's clock.
pub fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}
