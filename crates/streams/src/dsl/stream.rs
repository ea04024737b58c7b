//! Streams, and their operators without state.

use std::fmt;

use klamm_streams_task::outbox::Destination;
use klamm_streams_task::plan::{NodeKind, TopicKind, is_topic_name};
use klamm_streams_task::{BoxError, DataFault, Stage};

use super::sink::Writing;
use crate::data::{Data, Record, Topic};
use crate::graph::Flow;

/// A sequence of events. An operator takes the stream and returns the next one; `clone` forks it.
///
/// Functions are called on the threads of the application, and may be called again for the same record after a failure.
#[derive(Clone)]
#[must_use = "a stream has no effect until it is written or aggregated"]
pub struct Stream<K, V> {
    pub(crate) flow: Flow<K, V>,
}

impl<K: Clone + 'static, V: Clone + 'static> Stream<K, V> {
    /// Replaces each value.
    pub fn map<W: Clone + 'static>(self, map: impl Fn(V) -> W + Send + Sync + 'static) -> Stream<K, W> {
        self.values("map", move |_, value| Some(map(value)))
    }

    /// As [`Stream::map`], with the key.
    pub fn map_with_key<W: Clone + 'static>(
        self,
        map: impl Fn(&K, V) -> W + Send + Sync + 'static,
    ) -> Stream<K, W> {
        self.values("map", move |key, value| Some(map(key, value)))
    }

    /// As [`Stream::map`]. An error makes the input record a bad record.
    pub fn try_map<W: Clone + 'static, E: Into<BoxError>>(
        self,
        map: impl Fn(V) -> Result<W, E> + Send + Sync + 'static,
    ) -> Stream<K, W> {
        let flow = self.flow.then("map", move |context, record, output| {
            let (record, value) = record.split();
            match map(value) {
                Ok(value) => output.forward(context, record.join(value)),
                Err(cause) => context.bad_record(Stage::Processing, DataFault::bad(cause)),
            }
        });
        Stream { flow }
    }

    /// Keeps the records whose value matches.
    pub fn filter(self, keep: impl Fn(&V) -> bool + Send + Sync + 'static) -> Stream<K, V> {
        self.values("filter", move |_, value| keep(&value).then_some(value))
    }

    /// As [`Stream::filter`], with the key.
    pub fn filter_with_key(self, keep: impl Fn(&K, &V) -> bool + Send + Sync + 'static) -> Stream<K, V> {
        self.values("filter", move |key, value| keep(key, &value).then_some(value))
    }

    /// Replaces each value, and drops the record for `None`.
    pub fn filter_map<W: Clone + 'static>(
        self,
        map: impl Fn(V) -> Option<W> + Send + Sync + 'static,
    ) -> Stream<K, W> {
        self.values("filter", move |_, value| map(value))
    }

    /// Replaces each value by any number of values, each with the record's key, time and headers.
    pub fn flat_map<I: IntoIterator<Item: Clone + 'static>>(
        self,
        map: impl Fn(V) -> I + Send + Sync + 'static,
    ) -> Stream<K, I::Item> {
        let flow = self.flow.then("flat-map", move |context, record, output| {
            let (record, value) = record.split();
            map(value).into_iter().try_for_each(|value| output.forward(context, record.clone().join(value)))
        });
        Stream { flow }
    }

    /// Calls a function for each record, and passes the record on.
    pub fn inspect(self, look: impl Fn(&K, &V) + Send + Sync + 'static) -> Stream<K, V> {
        self.values("inspect", move |key, value| {
            look(key, &value);
            Some(value)
        })
    }

    /// Calls a function for each record. Its effects are not part of a transaction.
    pub fn for_each(self, take: impl Fn(K, V) + Send + Sync + 'static) {
        self.flow.then::<(), ()>("for-each", move |_, record, _| {
            take(record.key, record.value);
            Ok(())
        });
    }

    fn values<W: Clone + 'static>(
        self,
        label: &str,
        map: impl Fn(&K, V) -> Option<W> + Send + Sync + 'static,
    ) -> Stream<K, W> {
        let flow = self.flow.then(label, move |context, record, output| {
            let (record, value) = record.split();
            map(&record.key, value).map_or(Ok(()), |value| output.forward(context, record.join(value)))
        });
        Stream { flow }
    }

    /// Takes a new key from each value. The next operator with state sends the records through a repartition topic.
    pub fn key_by<L: Clone + 'static>(self, key: impl Fn(&V) -> L + Send + Sync + 'static) -> Stream<L, V> {
        self.map_entry(move |_, value| (key(&value), value))
    }

    /// Replaces key and value. As after [`Stream::key_by`], the records are repartitioned where that is needed.
    pub fn map_entry<L: Clone + 'static, W: Clone + 'static>(
        self,
        map: impl Fn(K, V) -> (L, W) + Send + Sync + 'static,
    ) -> Stream<L, W> {
        let flow = self.flow.then("key-by", move |context, record, output| {
            let (key, value) = map(record.key, record.value);
            output.forward(
                context,
                Record { key, value, timestamp_ms: record.timestamp_ms, headers: record.headers },
            )
        });
        Stream { flow: flow.rekeyed() }
    }

    /// Divides the stream into the records that match, and the others.
    pub fn branch(
        self,
        matches: impl Fn(&K, &V) -> bool + Send + Sync + 'static,
    ) -> (Stream<K, V>, Stream<K, V>) {
        let matching: Flow<K, V> = self.flow.successor("branch");
        let others = Flow { output: Flow::new(&matching.graph, matching.node).output, ..matching.clone() };
        let outputs = [others.output.clone(), matching.output.clone()];
        self.flow.feed(move |context, record| {
            outputs[usize::from(matches(&record.key, &record.value))].forward(context, record)
        });
        (Stream { flow: matching }, Stream { flow: others })
    }

    /// The records of both streams. Inputs of one task are processed in the order of their times.
    pub fn merge(self, other: Stream<K, V>) -> Stream<K, V> {
        let flow: Flow<K, V> = self.flow.successor_with(&other.flow, "merge");
        for input in [self, other] {
            let output = flow.output.clone();
            input.flow.feed(move |context, record| output.forward(context, record));
        }
        Stream { flow }
    }

    /// Declares that each record is still in the partition of its key, so that no repartition topic is needed. If that is wrong,
    /// the state of a key is divided among tasks.
    pub fn assume_partitioned(self) -> Stream<K, V> {
        Stream { flow: Flow { is_rekeyed: false, ..self.flow } }
    }
}

impl<K: Data, V: Data> Stream<K, V> {
    /// Writes the records to a topic, in the partitions of their keys.
    pub fn to(self, topic: &Topic<K, V>) {
        let (keys, values) = self.flow.graph.codecs_of(topic);
        let topic = self.flow.graph.draft().add_topic(topic.name(), TopicKind::External);
        Writing { keys, values }.add(&self.flow, topic);
    }

    /// Writes each record to the topic that a function names, in the formats of the types. The topics must exist.
    pub fn to_dynamic(self, topic: impl Fn(&K, &V) -> String + Send + Sync + 'static) {
        let writing = self.writing();
        self.flow.graph.draft().add_node("sink", NodeKind::Sink(None), &[self.flow.node]);
        self.flow.feed(move |context, record| match topic(&record.key, &record.value) {
            name if is_topic_name(&name) => {
                writing.send(context, (Destination::Named(name.into()), None), record)
            }
            name => context.bad_record(
                Stage::Production,
                DataFault::bad(format!("{name:?} cannot be the name of a topic")),
            ),
        });
    }

    /// Sends the records through the topic `<application.id>-<name>-repartition`, so that each reaches the task of its key.
    /// Operators with state do this themselves; several of them share the topic if it comes before the fork. As in Java, records
    /// with a null key are dropped unless a left or outer join follows.
    pub fn repartition(self, name: &str) -> Stream<K, V> {
        self.repartition_by_name(name, None)
    }

    /// As [`Stream::repartition`], with a number of partitions. By default it is that of the largest input.
    pub fn repartition_into(self, name: &str, partitions: u16) -> Stream<K, V> {
        if partitions == 0 {
            self.flow.graph.problem(format!("the repartition topic {name} needs at least 1 partition"));
        }
        self.repartition_by_name(name, Some(partitions.into()))
    }

    fn repartition_by_name(self, name: &str, partitions: Option<i32>) -> Stream<K, V> {
        if name.is_empty() {
            self.flow.graph.problem("a repartition topic has an empty name".to_owned());
        }
        Stream { flow: self.writing().repartition(&self.flow, name, partitions) }
    }

    /// The records in the tasks of their keys, through a repartition topic with this name if that is needed.
    pub(crate) fn partitioned(self, name: &str) -> Flow<K, V> {
        if self.flow.is_rekeyed { self.repartition(name).flow } else { self.flow }
    }

    fn writing(&self) -> Writing<K, V> {
        Writing { keys: self.flow.graph.codec(), values: self.flow.graph.codec() }
    }
}

impl<K, V> fmt::Debug for Stream<K, V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Stream").finish_non_exhaustive()
    }
}
