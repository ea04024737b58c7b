//! Nodes that read a topic.

use klamm_streams_task::context::Dropped;
use klamm_streams_task::plan::{NodeKind, TopicId};
use klamm_streams_task::task::{Operator, Prepared};
use klamm_streams_task::{Context, DataFault, Fault, InputRecord, Stage};

use crate::data::Record;
use crate::data::codec::{Codec, Field, typed_box};
use crate::data::probe;
use crate::graph::{Flow, Graph, Output};

/// Returns the time of a record, or `None` for its timestamp.
pub type Time<K, V> = Box<dyn Fn(&K, &V) -> Option<i64> + Send + Sync>;

pub struct Reading<K, V> {
    pub keys: Codec<K>,
    pub values: Codec<V>,
    pub time: Option<Time<K, V>>,
    /// For tables, in which a null key is no error whatever their type is.
    pub drops_null_keys: bool,
}

impl<K: Clone + 'static, V: Clone + 'static> Reading<K, V> {
    pub fn new(keys: Codec<K>, values: Codec<V>) -> Reading<K, V> {
        Reading { keys, values, time: None, drops_null_keys: false }
    }

    pub fn add(self, graph: &Graph, topic: TopicId) -> Flow<K, V> {
        let mut draft = graph.draft();
        if draft.plan.nodes.iter().any(|node| node.kind == NodeKind::Source(topic)) {
            let name = &draft.plan.topics[topic.0].name;
            let problem = format!("topic {name} is read twice; read it once, and clone the stream or table");
            draft.problems.push(problem);
        }
        draft.probes.push((topic, probe::keys(self.keys.clone(), self.drops_null_keys)));
        draft.probes.push((topic, probe::values(self.values.clone())));
        draft.placements.add_input(topic, &self.keys);
        let flow = Flow::new(graph, draft.add_node("source", NodeKind::Source(topic), &[]));
        draft.set_operator(flow.node, Box::new(Source { reading: self, output: flow.output.clone() }));
        flow
    }

    fn decode(&self, topic: &str, record: &InputRecord) -> Result<Record<K, V>, DataFault> {
        let key = self.keys.decode(Field::key(topic), record.key.as_ref(), &record.headers)?;
        let value = self.values.decode(Field::value(topic), record.value.as_ref(), &record.headers)?;
        let time = self.time.as_ref().and_then(|time| time(&key, &value));
        Ok(Record {
            key,
            value,
            timestamp_ms: time.unwrap_or(record.timestamp_ms),
            headers: record.headers.clone(),
        })
    }
}

struct Source<K, V> {
    reading: Reading<K, V>,
    output: Output<K, V>,
}

impl<K: Clone + 'static, V: Clone + 'static> Source<K, V> {
    /// The record's time still counts, if it has one.
    fn drop_null_key(&self, context: &mut Context, input: &InputRecord) -> Result<(), Fault> {
        let topic = context.input().map_or("", |(topic, _, _)| topic);
        let time = match self.reading.time.as_ref().map(|_| self.reading.decode(topic, input)) {
            None => Some(input.timestamp_ms),
            Some(Ok(record)) => Some(record.timestamp_ms),
            // The function of `Topic::time` has no result if the type of the keys cannot be null.
            Some(Err(DataFault::Bad(_))) => None,
            Some(Err(fault)) => return context.bad_record(Stage::Deserialization, fault),
        };
        if time.map_or(Ok(true), |time| context.observe(time))? {
            context.drop_record(Dropped::Null);
        }
        Ok(())
    }
}

impl<K: Clone + 'static, V: Clone + 'static> Operator for Source<K, V> {
    fn prepare(&self, topic: &str, record: &InputRecord) -> Option<Prepared> {
        self.reading.time.as_ref()?;
        let record = self.reading.decode(topic, record);
        let time = record.as_ref().map_or(i64::MIN, |record| record.timestamp_ms);
        Some((Box::new(record), time))
    }

    fn read(
        &self,
        context: &mut Context,
        input: &InputRecord,
        prepared: Option<Prepared>,
    ) -> Result<(), Fault> {
        if self.reading.drops_null_keys && input.key.is_none() {
            return self.drop_null_key(context, input);
        }
        let record = match prepared {
            Some((record, _)) => *typed_box(record),
            None => self.reading.decode(context.input().map_or("", |(topic, _, _)| topic), input),
        };
        match record {
            Ok(record) if context.observe(record.timestamp_ms)? => self.output.forward(context, record),
            Ok(_) => Ok(()),
            Err(fault) => context.bad_record(Stage::Deserialization, fault),
        }
    }
}
