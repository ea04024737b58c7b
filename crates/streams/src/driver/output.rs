//! A test reads topics, stores and counts.

use std::sync::Arc;

use bytes::Bytes;
use klamm_streams_task::{DataFault, Headers, InputRecord};

use super::handle::TestDriver;
use super::input::of_data;
use super::instance::Instance;
use super::topics;
use crate::data::codec::Field;
use crate::data::{Data, Record, Store, Topic};
use crate::error::Result;
use crate::query::Reader;
use crate::runtime::RecordCounts;

/// Results. Topics can also be read after the application has stopped. Internal ones begin with `test-`.
impl TestDriver {
    /// Keys and values that were committed to a topic since the last call, in their order. Null values are
    /// left out, unless their type is an `Option` or `()`.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # const COUNTS: Topic<String, i64> = Topic::new("counts");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).count("counts").to(&COUNTS);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send(&CLICKS, "home", ())?;
    /// assert_eq!(driver.take(&COUNTS)?, [("home".to_owned(), 1)]);
    /// assert!(driver.take(&COUNTS)?.is_empty());
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn take<K: Data, V: Data>(&mut self, topic: &Topic<K, V>) -> Result<Vec<(K, V)>> {
        let (_, values) = self.codecs(topic)?;
        // The value that stands for null, if the type has one.
        let null = values.decode(Field::value(topic.name()), None, &Headers::default()).ok();
        let mut pairs = Vec::new();
        for record in self.take_records(topic)? {
            if let Some(value) = record.value.or_else(|| null.clone()) {
                pairs.push((record.key, value));
            }
        }
        Ok(pairs)
    }

    /// As [`TestDriver::take`], with timestamps, headers and null values. If a record cannot be decoded, none
    /// is taken.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # const COUNTS: Topic<String, i64> = Topic::new("counts");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).count("counts").to(&COUNTS);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send_at(&CLICKS, "home", (), 500)?;
    /// assert_eq!(driver.take_records(&COUNTS)?, [Record::new("home".to_owned(), Some(1), 500)]);
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn take_records<K: Data, V: Data>(
        &mut self,
        topic: &Topic<K, V>,
    ) -> Result<Vec<Record<K, Option<V>>>> {
        let (keys, values) = self.codecs(topic)?;
        let name = topic.name();
        self.take_with(name, &|InputRecord { key, value, timestamp_ms, headers, .. }| {
            let key = keys.decode(Field::key(name), key.as_ref(), headers)?;
            let value = match value {
                Some(bytes) => Some(values.decode(Field::value(name), Some(bytes), headers)?),
                None => None,
            };
            Ok(Record { key, value, timestamp_ms: *timestamp_ms, headers: headers.clone() })
        })
    }

    /// As [`TestDriver::take_records`], without decoding.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # const COUNTS: Topic<String, i64> = Topic::new("counts");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).count("counts").to(&COUNTS);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send(&CLICKS, "home", ())?;
    /// let logged = driver.take_bytes("test-counts-changelog")?;
    /// assert_eq!(logged[0].value.as_deref(), Some(&1_i64.to_be_bytes()[..]));
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn take_bytes(&mut self, topic: &str) -> Result<Vec<Record<Option<Bytes>, Option<Bytes>>>> {
        self.take_with(topic, &|record| {
            let InputRecord { key, value, timestamp_ms, headers, .. } = record.clone();
            Ok(Record { key, value, timestamp_ms, headers })
        })
    }

    fn take_with<T>(
        &mut self,
        name: &str,
        decode: &dyn Fn(&InputRecord) -> Result<T, DataFault>,
    ) -> Result<Vec<T>> {
        // `self.instance()` fails once the application has stopped, but its topics can still be read.
        let instance = match &mut self.instance {
            Some(instance) => instance,
            None => self.instance()?,
        };
        topics::check_known(&instance.application, name)?;
        let Some(topic) = instance.log.topics.get_mut(name) else { return Ok(Vec::new()) };
        let mut records = Vec::new();
        for &(partition, offset) in &topic.order[topic.taken..] {
            let record =
                decode(&topic.partitions[partition][offset]).map_err(|fault| of_data(name, fault))?;
            records.push(record);
        }
        topic.taken = topic.order.len();
        Ok(records)
    }

    /// The names of the topics to which the application has written, with the internal ones.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # const COUNTS: Topic<String, i64> = Topic::new("counts");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).count("counts").to(&COUNTS);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send(&CLICKS, "home", ())?;
    /// assert_eq!(driver.written_topics(), ["counts", "test-counts-changelog"]);
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn written_topics(&self) -> Vec<String> {
        let topics = self.instance.iter().flat_map(|instance| instance.log.topics.iter());
        topics.filter(|(_, topic)| topic.is_written).map(|(name, _)| name.to_string()).collect()
    }

    /// Queries the committed state of a store. The reader follows later commits, also after a crash.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # let app = Builder::new();
    /// const COUNTS: Store<String, i64> = Store::new("counts");
    /// app.stream(&CLICKS).count(&COUNTS);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send(&CLICKS, "home", ())?;
    /// assert_eq!(driver.read(&COUNTS)?.get(&"home".to_owned())?.value, Some(1));
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn read<K: Data, V: Data>(&mut self, store: &Store<K, V>) -> Result<Reader<K, V>> {
        let formats = self.topology.formats.clone();
        let instance = self.instance()?;
        Reader::new(instance.application.clone(), formats, Arc::new(instance.storages.clone()), store)
    }

    /// The numbers of processed, dropped and skipped records. One that is processed again after a crash
    /// counts again.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # const COUNTS: Topic<String, i64> = Topic::new("counts");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).count("counts").to(&COUNTS);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send(&CLICKS, "home", ())?;
    /// assert_eq!((driver.counts().processed, driver.counts().skipped), (1, 0));
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn counts(&self) -> RecordCounts {
        self.instance.as_ref().map(Instance::counts).unwrap_or_default()
    }
}
