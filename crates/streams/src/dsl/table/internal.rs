//! The internal topics of regrouped tables and foreign-key joins.

use std::sync::Arc;

use klamm_streams_task::DataFault;
use klamm_streams_task::plan::{NodeId, NodeKind, TopicId, TopicKind};

use crate::data::codec::{Codec, Field};
use crate::graph::Graph;

/// Adds a repartition topic, and the sink through which these nodes write it.
pub fn add_topic(graph: &Graph, name: &str, writers: &[NodeId]) -> TopicId {
    let mut draft = graph.draft();
    let topic = draft.add_topic(name, TopicKind::Repartition { partitions: None });
    draft.add_node("sink", NodeKind::Sink(Some(topic)), writers);
    // The sink of this topic does not read the flag. It exists so that `Draft::keep_null_keys` continues
    // through this topic: as in Java, a later left join also affects the repartition topics before it.
    draft.keeps_null_keys.push((topic, Arc::default()));
    topic
}

/// Encodes a key or value into a new buffer. For null, the buffer is empty.
pub fn encoded<T>(codec: &Codec<T>, field: Field<'_>, data: &T) -> Result<Vec<u8>, DataFault> {
    let mut bytes = Vec::new();
    codec.encode(field, data, &mut bytes)?;
    Ok(bytes)
}
