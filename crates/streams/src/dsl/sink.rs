//! Nodes that write a topic, and repartition topics.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_streams_task::context::{Dropped, Sending};
use klamm_streams_task::outbox::Destination;
use klamm_streams_task::plan::{NodeKind, TopicId, TopicKind};
use klamm_streams_task::{Context, Fault};

use super::source::TopicReader;
use crate::data::Record;
use crate::data::codec::{Codec, Field};
use crate::graph::Flow;

/// How a sink node encodes the records for its topic.
pub struct TopicWriter<K, V> {
    pub keys: Codec<K>,
    pub values: Codec<V>,
}

impl<K: Clone + 'static, V: Clone + 'static> TopicWriter<K, V> {
    /// Writes a record to a topic of the topology, in the partition that its key chooses.
    pub fn send(&self, context: &mut Context, topic: TopicId, record: Record<K, V>) -> Result<(), Fault> {
        self.send_to(context, Destination::Planned(topic), None, record)
    }

    /// Writes a record to any destination. If `partition` is `None`, the key chooses one.
    pub fn send_to(
        &self,
        context: &mut Context,
        destination: Destination,
        partition: Option<i32>,
        record: Record<K, V>,
    ) -> Result<(), Fault> {
        context.send(Sending {
            destination,
            partition,
            key: &|topic, out| self.keys.encode(Field::key(topic), &record.key, out),
            key_suffix: self.keys.suffix(),
            value: &|topic, out| self.values.encode(Field::value(topic), &record.value, out),
            timestamp_ms: record.timestamp_ms,
            headers: record.headers,
        })
    }

    /// Adds a sink node that writes all records of `flow` to a topic.
    pub fn add(self, flow: &Flow<K, V>, topic: TopicId) {
        flow.graph.draft().add_node("sink", NodeKind::Sink(Some(topic)), &[flow.node]);
        flow.feed(move |context, record| self.send(context, topic, record));
    }

    /// Sends the records through the internal topic `<name>-repartition`. Those with a null key are dropped, unless an outer
    /// join needs them.
    pub fn repartition(mut self, flow: &Flow<K, V>, name: &str, partitions: Option<i32>) -> Flow<K, V> {
        let base_name = name.strip_suffix("-repartition").unwrap_or(name);
        let name = format!("{base_name}-repartition");
        let mut draft = flow.graph.draft();
        let topic = draft.add_topic(&name, TopicKind::Repartition { partitions });
        self.keys = draft.placements.partition_by_whole_key(topic, self.keys);
        let reader = TopicReader::new(self.keys.clone(), self.values.clone());
        let keeps_null_keys = Arc::new(AtomicBool::new(false));
        draft.add_node("sink", NodeKind::Sink(Some(topic)), &[flow.node]);
        draft.keeps_null_keys.push((topic, keeps_null_keys.clone()));
        drop(draft);
        flow.feed(move |context, record| {
            if self.keys.is_null_key(&record.key) && !keeps_null_keys.load(Ordering::Relaxed) {
                context.drop_record(Dropped::Null);
                return Ok(());
            }
            self.send(context, topic, record)
        });
        let repartitioned = reader.add(&flow.graph, topic);
        Flow { delay_ms: flow.delay_ms, ..repartitioned }
    }
}
