//! How keys choose their partitions in the topics that a topology reads.
//!
//! A key with a window has the partition of its inner key in an output (Kafka: `WindowedStreamPartitioner`). In a repartition
//! topic, Java hashes all of its bytes.

use std::any::Any;
use std::sync::Arc;

use bytes::Bytes;
use klamm_streams_task::plan::TopicId;
use klamm_streams_task::{DataFault, Headers, Plan};

use crate::data::codec::{Codec, Coding, Field};

/// The format of the keys of an input, without their type.
pub trait Placer: Send + Sync {
    /// The bytes that choose the partition of a key, unless it has another type or is null.
    fn hashed(&self, topic: &str, key: &dyn Any) -> Result<Option<Vec<u8>>, DataFault>;
}

impl<K: 'static> Placer for Codec<K> {
    fn hashed(&self, topic: &str, key: &dyn Any) -> Result<Option<Vec<u8>>, DataFault> {
        let (Some(key), mut bytes) = (key.downcast_ref(), Vec::new()) else { return Ok(None) };
        if !self.encode(Field::key(topic), key, &mut bytes)? {
            return Ok(None);
        }
        bytes.truncate(bytes.len() - self.suffix());
        Ok(Some(bytes))
    }
}

/// The topic whose keys have placed some records, and the format of those keys.
pub type Placing = (TopicId, Arc<dyn Placer>);

#[derive(Default)]
pub struct Placements {
    /// The first entry of a topic counts.
    inputs: Vec<(TopicId, Placing)>,
    /// The topics in which keys with windows are placed by all their bytes.
    whole: Vec<TopicId>,
}

impl Placements {
    pub fn add_input(&mut self, topic: TopicId, keys: Arc<dyn Placer>) {
        self.inputs.push((topic, (topic, keys)));
    }

    /// The format of the keys of a repartition topic.
    pub fn whole_keys<K: 'static>(&mut self, topic: TopicId, keys: Codec<K>) -> Codec<K> {
        if keys.suffix() == 0 {
            return keys;
        }
        self.whole.push(topic);
        Arc::new(Whole(keys))
    }

    /// How the records of a node with these sources were placed.
    pub fn placing(&self, sources: &[TopicId]) -> Option<Placing> {
        let topic = sources.last()?;
        self.inputs.iter().find(|(input, _)| input == topic).map(|(_, placing)| placing.clone())
    }

    /// Whether the records of a node with these sources were placed by keys with their windows.
    pub fn has_whole_keys(&self, sources: &[TopicId]) -> bool {
        sources.iter().any(|topic| self.whole.contains(topic))
    }

    /// The records of `topic` return to the partitions in which their keys have reached a node with these sources.
    pub fn add_reply(&mut self, topic: TopicId, sources: &[TopicId]) {
        if let Some(placing) = self.placing(sources) {
            self.inputs.insert(0, (topic, placing));
        }
        if self.has_whole_keys(sources) {
            self.whole.push(topic);
        }
    }

    /// Java runs a join whose sources are placed by different rules, and misses records.
    pub fn problem_of_join(&self, plan: &Plan, sources: &[TopicId]) -> Option<String> {
        let find = |is_whole: bool| {
            let topic = sources.iter().find(|topic| self.whole.contains(topic) == is_whole)?;
            Some(&plan.topics[topic.0].name)
        };
        let (whole, inner) = (find(true)?, find(false)?);
        Some(format!(
            "a join would miss records, because topic {whole} places a key together with its window, and topic {inner} \
             without it; repartition both inputs, or repartition by the inner key, add the window afterwards, and call \
             assume_partitioned"
        ))
    }
}

/// A format whose times also choose the partition.
struct Whole<K>(Codec<K>);

impl<K> Coding<K> for Whole<K> {
    fn encode(&self, field: Field<'_>, data: &K, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        self.0.encode(field, data, out)
    }

    fn decode(&self, field: Field<'_>, bytes: Option<&Bytes>, headers: &Headers) -> Result<K, DataFault> {
        self.0.decode(field, bytes, headers)
    }

    fn is_null(&self, data: &K) -> bool {
        self.0.is_null(data)
    }

    fn is_null_key(&self, data: &K) -> bool {
        self.0.is_null_key(data)
    }
}
