//! Nodes that write a topic, and repartition topics.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_streams_task::context::{Dropped, Sending};
use klamm_streams_task::outbox::Destination;
use klamm_streams_task::plan::{NodeKind, TopicId, TopicKind};
use klamm_streams_task::{Context, Fault};

use super::source::Reading;
use crate::data::Record;
use crate::data::codec::{Codec, Field};
use crate::graph::Flow;

pub struct Writing<K, V> {
    pub keys: Codec<K>,
    pub values: Codec<V>,
}

impl<K: Clone + 'static, V: Clone + 'static> Writing<K, V> {
    /// Without a partition, the key chooses one.
    pub fn send(
        &self,
        context: &mut Context,
        (destination, partition): (Destination, Option<i32>),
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

    pub fn add(self, flow: &Flow<K, V>, topic: TopicId) {
        flow.graph.draft().add_node("sink", NodeKind::Sink(Some(topic)), &[flow.node]);
        flow.feed(move |context, record| self.send(context, (Destination::Planned(topic), None), record));
    }

    /// Sends the records through the internal topic `<name>-repartition`. Those with a null key are dropped, unless an outer
    /// join needs them.
    pub fn repartition(mut self, flow: &Flow<K, V>, name: &str, partitions: Option<i32>) -> Flow<K, V> {
        let name = format!("{}-repartition", name.strip_suffix("-repartition").unwrap_or(name));
        let mut draft = flow.graph.draft();
        let topic = draft.add_topic(&name, TopicKind::Repartition { partitions });
        self.keys = draft.placements.whole_keys(topic, self.keys);
        let reading = Reading::new(self.keys.clone(), self.values.clone());
        let keeps_null_keys = Arc::new(AtomicBool::new(false));
        draft.add_node("sink", NodeKind::Sink(Some(topic)), &[flow.node]);
        draft.keeps_null_keys.push((topic, keeps_null_keys.clone()));
        drop(draft);
        flow.feed(move |context, record| {
            if self.keys.is_null_key(&record.key) && !keeps_null_keys.load(Ordering::Relaxed) {
                context.drop_record(Dropped::Null);
                return Ok(());
            }
            self.send(context, (Destination::Planned(topic), None), record)
        });
        Flow { delay_ms: flow.delay_ms, ..reading.add(&flow.graph, topic) }
    }
}
