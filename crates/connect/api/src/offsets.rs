//! The positions of sources and sinks.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::TopicPartition;

use crate::data::Value;

/// A flat map of strings, numbers, booleans and nulls: a source's partition or offset.
///
/// Two maps are equal whatever the order of their entries, but the worker stores the entries in their order.
/// Java compares stored partitions as bytes, so a connector that replaces a Java one must use the order of
/// that one's map.
///
/// After loading, integers are [`Value::Int64`] and other numbers [`Value::Float64`].
#[derive(Clone, Debug, Default)]
pub struct Fields(pub Vec<(Arc<str>, Value)>);

impl Fields {
    /// Appends an entry.
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Fields {
        self.0.push((name.into(), value.into()));
        self
    }

    pub fn get(&self, name: &str) -> Option<&Value> {
        self.0.iter().find(|(key, _)| **key == *name).map(|(_, value)| value)
    }
}

impl PartialEq for Fields {
    fn eq(&self, other: &Fields) -> bool {
        if self.0.len() != other.0.len() {
            return false;
        }
        self.0.iter().all(|(name, value)| other.get(name).is_some_and(|other| is_same_value(value, other)))
    }
}

/// Compares integers without their sizes, because every integer is loaded as [`Value::Int64`].
fn is_same_value(a: &Value, b: &Value) -> bool {
    match (a.as_i64(), b.as_i64()) {
        (Some(a), Some(b)) => a == b,
        _ => a == b,
    }
}

/// The position in one part of a source, such as a file or a table.
#[derive(Clone, Debug, PartialEq)]
pub struct SourceOffset {
    pub partition: Fields,
    /// `None` removes the stored offset.
    pub offset: Option<Fields>,
}

/// The position of a sink in a partition, as its consumer group stores it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SinkOffset {
    /// Offset of the next record.
    pub offset: i64,
    /// Any text of the sink, within the broker's `offset.metadata.max.bytes`.
    pub metadata: String,
}

/// The position of a sink in each partition. The keys are the partitions that the records were read from,
/// also if a transform has given the records another topic.
pub type SinkOffsets = BTreeMap<TopicPartition, SinkOffset>;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loaded_partition_equals_the_one_that_was_stored() {
        let stored = Fields::default().with("topic", "t").with("partition", 3);
        assert_eq!(stored, Fields::default().with("partition", 3_i64).with("topic", "t"));
        assert_ne!(stored, Fields::default().with("partition", "3").with("topic", "t"));
        assert_ne!(stored, Fields::default().with("topic", "t"));
    }
}
