//! The positions of sources and sinks.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::TopicPartition;

use crate::data::Value;

/// A flat map of strings, numbers, booleans and nulls: a source's partition or offset.
///
/// The order of the entries does not count for equality, but they are stored in it. Java compares stored partitions as bytes,
/// so a connector that replaces a Java one must use the order of that one's map. After loading, integers are [`Value::Int64`]
/// and other numbers [`Value::Float64`].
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
        let is_same = |a: &Value, b: &Value| a == b || a.as_i64().is_some_and(|a| b.as_i64() == Some(a));
        self.0.len() == other.0.len()
            && self.0.iter().all(|(name, value)| other.get(name).is_some_and(|other| is_same(value, other)))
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

/// Positions by the partitions that the records were read from, whatever transforms have made of them.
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
