//! Words a subscription so that the client's software handles it well.
//!
//! | Software | Fault | Remedy |
//! |---|---|---|
//! | librdkafka 2.5.0 | aborts its process if it has none of the requested metrics | [`KAFKA_PREFIX`] |
//! | librdkafka before 2.10.1 | then pushes null, which ends the connection; reads only the last prefix right | the same, as the last prefix |
//! | librdkafka | cannot read more than 1,000 prefixes | `*` |
//! | Java, such as 3.9.0 | cannot push if the library of the first codec is missing | gzip first |
//! | franz-go | takes `*` for a prefix, and pushes nothing | the empty prefix |
//!
//! The broker keeps only the subscribed metrics of a push, so it may ask for more.

use klamm_records::CompressionType::{self, Gzip, Lz4, Snappy, Zstd};
use klamm_records::codec::is_available;

use super::UNKNOWN;

/// The prefix of all metrics of librdkafka.
const KAFKA_PREFIX: &str = "org.apache.kafka.";
/// Maximum number of prefixes that librdkafka reads.
const PREFIXES_MAX: usize = 1_000;
const ALL: &str = "*";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Software {
    Java,
    FranzGo,
    /// Klamm's client, or one that sends no name. librdkafka always sends one.
    WithoutFaults,
    /// Bindings and applications give librdkafka their own names and versions, so any other client may be one.
    MaybeLibrdkafka,
}

impl Software {
    pub fn named(name: &str) -> Software {
        match name {
            "apache-kafka-java" => Software::Java,
            "kgo" => Software::FranzGo,
            "klamm" | UNKNOWN => Software::WithoutFaults,
            _ => Software::MaybeLibrdkafka,
        }
    }

    /// The prefixes to ask for. They select at least the subscribed metrics.
    pub fn requested_metrics(self, subscribed: Vec<String>) -> Vec<String> {
        let wants_all = subscribed == [ALL];
        match self {
            Software::FranzGo if wants_all => vec![String::new()],
            Software::MaybeLibrdkafka if !wants_all && !subscribed.is_empty() => {
                with_all_of_kafka(subscribed)
            }
            _ => subscribed,
        }
    }

    /// The codecs for pushes. Clients take the first one that they know.
    pub fn codecs(self) -> impl Iterator<Item = CompressionType> {
        // Only gzip is a part of every Java runtime.
        let codecs =
            if self == Software::Java { [Gzip, Zstd, Lz4, Snappy] } else { [Zstd, Lz4, Gzip, Snappy] };
        codecs.into_iter().filter(|codec| is_available(*codec))
    }
}

fn with_all_of_kafka(mut prefixes: Vec<String>) -> Vec<String> {
    prefixes.retain(|prefix| !prefix.starts_with(KAFKA_PREFIX));
    prefixes.push(KAFKA_PREFIX.to_owned());
    if prefixes.len() > PREFIXES_MAX { vec![ALL.to_owned()] } else { prefixes }
}
