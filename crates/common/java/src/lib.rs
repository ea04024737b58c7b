//! Behaviour of Java's library that files, placement and outputs of Kafka depend on.
//!
//! - [`hash`]: hashes of strings; [`hash_map`]: the order of `HashMap` and `HashSet`
//! - [`text`]: numbers, lists, sets, bytes and dates as text; [`uuid`]: ids from text
//! - [`properties`]: files of `java.util.Properties`
//! - [`duration`]: durations such as `PT5M`; [`time`]: the calendar, and patterns of dates
//! - [`pattern`]: the syntax of regular expressions
//! - [`splittable_random`]: random numbers

pub mod duration;
pub mod hash;
pub mod hash_map;
pub mod pattern;
pub mod properties;
pub mod splittable_random;
pub mod text;
pub mod time;
pub mod uuid;

pub use hash::{java_abs, java_string_hash};
pub use hash_map::{JavaHash, JavaHashMap, hash_order, hash_order_from, timeline_place};
pub use splittable_random::SplittableRandom;
pub use text::{JavaDouble, JavaFloat, PrintableBytes, java_array, java_list, java_set, java_trim};
pub use uuid::{java_uuid, kafka_uuid};
