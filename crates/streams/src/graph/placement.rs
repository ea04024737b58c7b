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
    /// The addresses of the formats that were given to `Topic::keys`.
    own_formats: Vec<usize>,
    /// The topics whose keys are placed by the bytes of such a format.
    with_own_format: Vec<TopicId>,
}

impl Placements {
    /// Notes a format that one topic has instead of that of its type.
    pub fn add_own_format<K>(&mut self, keys: &Codec<K>) {
        self.own_formats.push(Arc::as_ptr(keys).addr());
    }

    pub fn add_input<K: 'static>(&mut self, topic: TopicId, keys: &Codec<K>) {
        self.inputs.push((topic, (topic, Arc::new(keys.clone()))));
        if self.own_formats.contains(&Arc::as_ptr(keys).addr()) {
            self.with_own_format.push(topic);
        }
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

    /// The format of the keys of a topic whose records must reach the rows of a table with this format and these sources.
    pub fn keys_of_rows<K: 'static>(
        &mut self,
        topic: TopicId,
        keys: Codec<K>,
        sources: &[TopicId],
    ) -> Codec<K> {
        let is_whole = sources.iter().any(|source| self.whole.contains(source));
        let keys = if is_whole { self.whole_keys(topic, keys) } else { keys };
        self.add_input(topic, &keys);
        keys
    }

    /// The records of `topic` return to the partitions in which their keys have reached a node with these sources.
    pub fn add_reply(&mut self, topic: TopicId, sources: &[TopicId]) {
        if let Some(placing) = self.placing(sources) {
            self.inputs.insert(0, (topic, placing));
        }
        for topics in [&mut self.whole, &mut self.with_own_format] {
            if sources.iter().any(|source| topics.contains(source)) {
                topics.push(topic);
            }
        }
    }

    /// Java runs a join whose sources are placed by different rules, and misses records.
    pub fn problem_of_join(&self, plan: &Plan, sources: &[TopicId]) -> Option<String> {
        // A source that is among the topics, and one that is not.
        let pair = |topics: &[TopicId]| {
            let find = |is_among: bool| sources.iter().find(|source| topics.contains(source) == is_among);
            Some([find(true)?, find(false)?].map(|topic| &plan.topics[topic.0].name))
        };
        let cause = if let Some([own, other]) = pair(&self.with_own_format) {
            format!(
                "the keys of topic {own} have the format of Topic::keys, and those of topic {other} that of their type; \
                 use Builder::format instead, or repartition the first"
            )
        } else {
            let [whole, inner] = pair(&self.whole)?;
            format!(
                "topic {whole} places a key together with its window, and topic {inner} without it; repartition both \
                 inputs, or repartition by the inner key, add the window afterwards, and call assume_partitioned"
            )
        };
        Some(format!("a join would miss records, because {cause}"))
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
