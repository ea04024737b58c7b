//! Streams, and their operators without state.

use std::fmt;

use klamm_streams_task::outbox::Destination;
use klamm_streams_task::plan::{NodeKind, TopicKind, is_topic_name};
use klamm_streams_task::{BoxError, DataFault, Stage};

use super::sink::TopicWriter;
use crate::data::{Data, Record, Topic};
use crate::graph::{Flow, Output};

/// A sequence of events. An operator takes the stream and returns the next one; `clone` forks it.
///
/// Functions are called on the threads of the application, and may be called again for the same record after a failure.
///
/// ```
/// # use klamm_streams::{Builder, TestDriver, Topic};
/// const SPEEDS: Topic<String, i32> = Topic::new("speeds");
/// const ALERTS: Topic<String, String> = Topic::new("alerts");
/// # let app = Builder::new();
/// let speeds = app.stream(&SPEEDS);
/// speeds.clone().count("reports");
/// speeds.filter(|speed| *speed > 80).map(|speed| format!("{speed} km/h")).to(&ALERTS);
/// # let mut driver = TestDriver::new(app.build()?);
/// driver.send(&SPEEDS, "truck-7", 83)?;
/// assert_eq!(driver.take(&ALERTS)?, [("truck-7".to_owned(), "83 km/h".to_owned())]);
/// # Ok::<(), klamm_streams::Error>(())
/// ```
#[derive(Clone)]
#[must_use = "a stream has no effect until it is written or aggregated"]
pub struct Stream<K, V> {
    pub(crate) flow: Flow<K, V>,
}

impl<K: Clone + 'static, V: Clone + 'static> Stream<K, V> {
    /// Replaces each value.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(speeds: Stream<String, i32>) {
    /// let labels = speeds.map(|speed| format!("{speed} km/h"));
    /// # }
    /// ```
    pub fn map<W: Clone + 'static>(self, map: impl Fn(V) -> W + Send + Sync + 'static) -> Stream<K, W> {
        self.filter_map_values("map", move |_, value| Some(map(value)))
    }

    /// As [`Stream::map`], with the key.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(speeds: Stream<String, i32>) {
    /// let labels = speeds.map_with_key(|truck, speed| format!("{truck}: {speed} km/h"));
    /// # }
    /// ```
    pub fn map_with_key<W: Clone + 'static>(
        self,
        map: impl Fn(&K, V) -> W + Send + Sync + 'static,
    ) -> Stream<K, W> {
        self.filter_map_values("map", move |key, value| Some(map(key, value)))
    }

    /// As [`Stream::map`]. An error makes the input record a bad record.
    ///
    /// ```
    /// # use klamm_streams::{Builder, TestDriver, Topic};
    /// const TEXTS: Topic<(), String> = Topic::new("texts");
    /// const NUMBERS: Topic<(), i64> = Topic::new("numbers");
    /// # let app = Builder::new();
    /// app.stream(&TEXTS).try_map(|text| text.parse::<i64>()).to(&NUMBERS);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send(&TEXTS, (), "42")?;
    /// assert_eq!(driver.take(&NUMBERS)?, [((), 42)]);
    /// assert!(driver.send(&TEXTS, (), "many").is_err());
    /// # Ok::<(), klamm_streams::Error>(())
    /// ```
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
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(speeds: Stream<String, i32>) {
    /// let too_fast = speeds.filter(|speed| *speed > 80);
    /// # }
    /// ```
    pub fn filter(self, keep: impl Fn(&V) -> bool + Send + Sync + 'static) -> Stream<K, V> {
        self.filter_map_values("filter", move |_, value| keep(&value).then_some(value))
    }

    /// As [`Stream::filter`], with the key.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(speeds: Stream<String, i32>) {
    /// let too_fast = speeds.filter_with_key(|vehicle, speed| vehicle.starts_with("truck") && *speed > 80);
    /// # }
    /// ```
    pub fn filter_with_key(self, keep: impl Fn(&K, &V) -> bool + Send + Sync + 'static) -> Stream<K, V> {
        self.filter_map_values("filter", move |key, value| keep(key, &value).then_some(value))
    }

    /// Replaces each value, and drops the record for `None`.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(lines: Stream<(), String>) {
    /// let errors = lines.filter_map(|line| line.strip_prefix("ERROR ").map(str::to_owned));
    /// # }
    /// ```
    pub fn filter_map<W: Clone + 'static>(
        self,
        map: impl Fn(V) -> Option<W> + Send + Sync + 'static,
    ) -> Stream<K, W> {
        self.filter_map_values("filter", move |_, value| map(value))
    }

    /// Replaces each value by any number of values, each with the record's key, time and headers.
    ///
    /// ```
    /// # use klamm_streams::{Builder, TestDriver, Topic};
    /// const LINES: Topic<(), String> = Topic::new("lines");
    /// const WORDS: Topic<(), String> = Topic::new("words");
    /// # let app = Builder::new();
    /// app.stream(&LINES).flat_map(|line| line.split(' ').map(str::to_owned).collect::<Vec<_>>()).to(&WORDS);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send(&LINES, (), "to be")?;
    /// assert_eq!(driver.take(&WORDS)?, [((), "to".to_owned()), ((), "be".to_owned())]);
    /// # Ok::<(), klamm_streams::Error>(())
    /// ```
    pub fn flat_map<I: IntoIterator<Item: Clone + 'static>>(
        self,
        map: impl Fn(V) -> I + Send + Sync + 'static,
    ) -> Stream<K, I::Item> {
        let flow = self.flow.then("flat-map", move |context, record, output| {
            let (record, value) = record.split();
            for value in map(value) {
                output.forward(context, record.clone().join(value))?;
            }
            Ok(())
        });
        Stream { flow }
    }

    /// Calls a function for each record, and passes the record on.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(speeds: Stream<String, i32>) {
    /// speeds.inspect(|truck, speed| println!("{truck}: {speed} km/h")).count("reports");
    /// # }
    /// ```
    pub fn inspect(self, look: impl Fn(&K, &V) + Send + Sync + 'static) -> Stream<K, V> {
        self.filter_map_values("inspect", move |key, value| {
            look(key, &value);
            Some(value)
        })
    }

    /// Calls a function for each record. Its effects are not part of a transaction.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(speeds: Stream<String, i32>) {
    /// speeds.for_each(|truck, speed| println!("{truck}: {speed} km/h"));
    /// # }
    /// ```
    pub fn for_each(self, take: impl Fn(K, V) + Send + Sync + 'static) {
        self.flow.then::<(), ()>("for-each", move |_, record, _| {
            take(record.key, record.value);
            Ok(())
        });
    }

    /// Adds a node that replaces each value, or drops the record if `map` returns `None`. The keys stay as
    /// they are.
    fn filter_map_values<W: Clone + 'static>(
        self,
        label: &str,
        map: impl Fn(&K, V) -> Option<W> + Send + Sync + 'static,
    ) -> Stream<K, W> {
        let flow = self.flow.then(label, move |context, record, output| {
            let (record, value) = record.split();
            let Some(value) = map(&record.key, value) else { return Ok(()) };
            output.forward(context, record.join(value))
        });
        Stream { flow }
    }

    /// Takes a new key from each value. The next operator with state sends the records through a repartition topic.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(addresses: Stream<(), String>) {
    /// let domain = |address: &String| address.split_once('@').map(|(_, domain)| domain.to_owned());
    /// addresses.key_by(domain).count("per-domain");
    /// # }
    /// ```
    pub fn key_by<L: Clone + 'static>(self, key: impl Fn(&V) -> L + Send + Sync + 'static) -> Stream<L, V> {
        self.map_entry(move |_, value| (key(&value), value))
    }

    /// Replaces key and value. As after [`Stream::key_by`], the records are repartitioned where that is needed.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(page_of_user: Stream<String, String>) {
    /// page_of_user.map_entry(|user, page| (page, user)).to_table("last-visitor");
    /// # }
    /// ```
    pub fn map_entry<L: Clone + 'static, W: Clone + 'static>(
        self,
        map: impl Fn(K, V) -> (L, W) + Send + Sync + 'static,
    ) -> Stream<L, W> {
        let flow = self.flow.then("key-by", move |context, record, output| {
            let (key, value) = map(record.key, record.value);
            let record = Record { key, value, timestamp_ms: record.timestamp_ms, headers: record.headers };
            output.forward(context, record)
        });
        Stream { flow: flow.rekeyed() }
    }

    /// Divides the stream into the records that match, and the others.
    ///
    /// ```
    /// # use klamm_streams::{Builder, TestDriver, Topic};
    /// const SPEEDS: Topic<(), i32> = Topic::new("speeds");
    /// const FAST: Topic<(), i32> = Topic::new("fast");
    /// const SLOW: Topic<(), i32> = Topic::new("slow");
    /// # let app = Builder::new();
    /// let (fast, slow) = app.stream(&SPEEDS).branch(|_, speed| *speed > 80);
    /// fast.to(&FAST);
    /// slow.to(&SLOW);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send(&SPEEDS, (), 83)?;
    /// assert_eq!(driver.take(&FAST)?, [((), 83)]);
    /// assert!(driver.take(&SLOW)?.is_empty());
    /// # Ok::<(), klamm_streams::Error>(())
    /// ```
    pub fn branch(
        self,
        matches: impl Fn(&K, &V) -> bool + Send + Sync + 'static,
    ) -> (Stream<K, V>, Stream<K, V>) {
        let matching: Flow<K, V> = self.flow.successor("branch");
        // Both streams leave the same node, each through its own output.
        let others = Flow { output: Output::unconnected(), ..matching.clone() };
        let matching_output = matching.output.clone();
        let other_output = others.output.clone();
        self.flow.feed(move |context, record| {
            if matches(&record.key, &record.value) {
                matching_output.forward(context, record)
            } else {
                other_output.forward(context, record)
            }
        });
        (Stream { flow: matching }, Stream { flow: others })
    }

    /// The records of both streams. Inputs of one task are processed in the order of their times.
    ///
    /// Call [`Stream::repartition`] before an operator with state, unless the inputs have the same number of partitions and the
    /// same format of keys.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(web: Stream<String, i64>, phone: Stream<String, i64>) {
    /// web.merge(phone).count("orders");
    /// # }
    /// ```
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
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(clicks: Stream<String, ()>) {
    /// // All records of a new key had the same old key, so one task has them all.
    /// clicks.map_entry(|user, ()| (format!("user/{user}"), ())).assume_partitioned().count("clicks");
    /// # }
    /// ```
    pub fn assume_partitioned(self) -> Stream<K, V> {
        Stream { flow: Flow { is_rekeyed: false, ..self.flow } }
    }
}

impl<K: Data, V: Data> Stream<K, V> {
    /// Writes the records to a topic, in the partitions of their keys.
    ///
    /// ```
    /// # use klamm_streams::{Stream, Topic};
    /// # fn example(speeds: Stream<String, i32>) {
    /// const ALERTS: Topic<String, i32> = Topic::new("alerts");
    /// speeds.filter(|speed| *speed > 80).to(&ALERTS);
    /// # }
    /// ```
    pub fn to(self, topic: &Topic<K, V>) {
        let (keys, values) = self.flow.graph.codecs_of(topic);
        let topic = self.flow.graph.draft().add_topic(topic.name(), TopicKind::External);
        TopicWriter { keys, values }.add(&self.flow, topic);
    }

    /// Writes each record to the topic that a function names, in the formats of the types. The topics must exist.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(speeds: Stream<String, i32>) {
    /// speeds.to_dynamic(|truck, _| format!("speeds-of-{truck}"));
    /// # }
    /// ```
    pub fn to_dynamic(self, topic: impl Fn(&K, &V) -> String + Send + Sync + 'static) {
        let writer = self.writer();
        self.flow.graph.draft().add_node("sink", NodeKind::Sink(None), &[self.flow.node]);
        self.flow.feed(move |context, record| {
            let name = topic(&record.key, &record.value);
            if !is_topic_name(&name) {
                let cause = format!("{name:?} cannot be the name of a topic");
                return context.bad_record(Stage::Production, DataFault::bad(cause));
            }
            writer.send_to(context, Destination::Named(name.into()), None, record)
        });
    }

    /// Sends the records through the topic `<application.id>-<name>-repartition`, so that each reaches the task of its key.
    /// Operators with state do this themselves; several of them share the topic if it comes before the fork. As in Java, records
    /// with a null key are dropped unless a left or outer join follows.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(sales: Stream<String, i64>) {
    /// let by_city = sales.map_entry(|city, cents| (city.to_lowercase(), cents)).repartition("by-city");
    /// by_city.clone().count("sales");
    /// by_city.reduce("revenue", |total, cents| *total += cents);
    /// # }
    /// ```
    pub fn repartition(self, name: &str) -> Stream<K, V> {
        self.repartition_by_name(name, None)
    }

    /// As [`Stream::repartition`], with a number of partitions. By default it is that of the largest input.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(sales: Stream<String, i64>) {
    /// sales.repartition_into("spread", 24).count("sales");
    /// # }
    /// ```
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
        Stream { flow: self.writer().repartition(&self.flow, name, partitions) }
    }

    /// Brings each record to the task of its key. If keys may have changed, this adds a repartition topic
    /// with this name.
    pub(crate) fn partitioned(self, name: &str) -> Flow<K, V> {
        if self.flow.is_rekeyed { self.repartition(name).flow } else { self.flow }
    }

    fn writer(&self) -> TopicWriter<K, V> {
        TopicWriter { keys: self.flow.graph.codec(), values: self.flow.graph.codec() }
    }
}

impl<K, V> fmt::Debug for Stream<K, V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Stream").finish_non_exhaustive()
    }
}
