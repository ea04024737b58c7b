//! What a processor can do.

use std::fmt;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;
use std::time::Duration;

use klamm_streams_task::context::{Clock, Timer};
use klamm_streams_task::metadata::NO_TIME;
use klamm_streams_task::plan::{NodeId, StoreLog};
use klamm_streams_task::store::{Found, Scan};
use klamm_streams_task::{self as task, Application, DataFault, Fault, Headers, Stage};

use crate::data::codec::{Field, typed_box};
use crate::data::{Record, Store, millis};
use crate::error::{Error, ErrorKind, Result};
use crate::graph::{Output, TypedStore};

/// One call of a processor.
pub(super) struct Call<'a> {
    pub task: &'a mut task::Context,
    pub node: NodeId,
    /// The time of the record or timer, which the processor's changes get.
    pub time: i64,
    /// The first fault of the task. It takes effect whatever the processor does with its error.
    pub fault: Option<Fault>,
}

impl Call<'_> {
    /// Runs `work` unless an earlier step of this call has failed. A fault is kept for the task, and the
    /// processor receives only a copy of its message, so that it cannot hide the fault.
    fn attempt<T>(&mut self, work: impl FnOnce(&mut task::Context) -> Result<T, Fault>) -> Result<T> {
        if let Some(fault) = &self.fault {
            return Err(Error::new(ErrorKind::State, fault.to_string()));
        }
        match work(self.task) {
            Ok(result) => Ok(result),
            Err(fault) => {
                let error = Error::new(ErrorKind::State, fault.to_string());
                self.fault = Some(fault);
                Err(error)
            }
        }
    }
}

/// Forwards records with the keys `K` and the values `V`, and gives access to stores and timers.
///
/// ```
/// # use klamm_streams::*;
/// struct Doubling;
///
/// impl Processor<String, i64> for Doubling {
///     type Key = String;
///     type Value = i64;
///
///     fn process(&mut self, context: &mut Context<String, i64>, record: Record<String, i64>) -> Result<(), BoxError> {
///         let doubled = 2 * record.value;
///         context.forward(record.with_value(doubled));
///         Ok(())
///     }
/// }
/// ```
pub struct Context<'a, K, V> {
    pub(super) call: Call<'a>,
    pub(super) output: &'a Output<K, V>,
}

impl<'a, K: Clone, V: Clone> Context<'a, K, V> {
    /// Passes a record to the next operators, which process it before this call returns. With a negative time it is not passed
    /// on, and the current input record is a bad record.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// fn process(context: &mut Context<String, i64>, mut record: Record<String, i64>) {
    ///     record.headers.push("checked", b"yes");
    ///     context.forward(record);
    /// }
    /// ```
    pub fn forward(&mut self, record: Record<K, V>) {
        let result = self.call.attempt(|task| {
            let time = record.timestamp_ms;
            if time < 0 {
                let cause = format!("a processor has forwarded the time {time}, which is negative");
                return task.bad_record(Stage::Processing, DataFault::bad(cause));
            }
            self.output.forward(task, record)
        });
        // A fault stays in the call, and ends the task when the processor returns.
        drop(result);
    }

    /// One of the stores that [`Stream::process`](crate::Stream::process) has named.
    ///
    /// # Panics
    /// The store was not named there, or with other types.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// const SUMS: Store<String, i64> = Store::new("sums");
    ///
    /// fn process(context: &mut Context<String, i64>, record: Record<String, i64>) -> Result<()> {
    ///     context.store(&SUMS).put(&record.key, record.value)?;
    ///     Ok(())
    /// }
    /// ```
    pub fn store<L: 'static, W: Clone + 'static>(
        &mut self,
        store: &Store<L, W>,
    ) -> StoreAccess<'_, 'a, L, W> {
        let application = self.call.task.application().clone();
        let store = match TypedStore::<L, W>::find(&application.plan, store.name()) {
            Ok(store) => store.clone(),
            Err(problem) => panic!("{problem}"),
        };
        let plan = application.store(store.id);
        let is_named = application.plan.nodes[self.call.node.0].stores.contains(&store.id);
        let is_global = matches!(plan.log, StoreLog::Global(_));
        assert!(is_named || is_global, "Stream::process must name the store {}", plan.name);
        StoreAccess { call: &mut self.call, application, store }
    }

    /// Starts a timer, for which [`Processor::punctuate`](crate::Processor::punctuate) is called. It ends with the task, so
    /// [`Processor::start`](crate::Processor::start) is the usual place.
    ///
    /// After a restart, a timer of stream time is due with the first record. Java calls it at once with the restored time if no
    /// record waits.
    ///
    /// # Panics
    /// The interval is less than 1 ms.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # use std::time::Duration;
    /// struct Heartbeat;
    ///
    /// impl Processor<String, i64> for Heartbeat {
    ///     type Key = ();
    ///     type Value = i64;
    ///
    ///     fn start(&mut self, context: &mut Context<(), i64>) -> Result<(), BoxError> {
    ///         context.schedule(Clock::Wall, Duration::from_secs(10));
    ///         Ok(())
    ///     }
    ///
    ///     fn punctuate(&mut self, context: &mut Context<(), i64>, _: Timer, time_ms: i64) -> Result<(), BoxError> {
    ///         context.forward(Record::new((), time_ms, time_ms));
    ///         Ok(())
    ///     }
    ///
    ///     fn process(&mut self, _: &mut Context<(), i64>, _: Record<String, i64>) -> Result<(), BoxError> {
    ///         Ok(())
    ///     }
    /// }
    /// ```
    pub fn schedule(&mut self, clock: Clock, interval: Duration) -> Timer {
        self.call.task.schedule(self.call.node, clock, millis(interval))
    }

    /// Ends a timer.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # use std::time::Duration;
    /// fn postpone(context: &mut Context<String, i64>, timeout: &mut Timer) {
    ///     context.cancel(*timeout);
    ///     *timeout = context.schedule(Clock::Wall, Duration::from_secs(30));
    /// }
    /// ```
    pub fn cancel(&mut self, timer: Timer) {
        self.call.task.cancel(timer);
    }

    /// The largest time of the task's records, once it has had one.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// fn drop_disordered(context: &mut Context<String, i64>, record: Record<String, i64>) {
    ///     if context.stream_time_ms().is_none_or(|latest| record.timestamp_ms >= latest) {
    ///         context.forward(record);
    ///     }
    /// }
    /// ```
    pub fn stream_time_ms(&self) -> Option<i64> {
        let time = self.call.task.stream_time();
        if time == NO_TIME { None } else { Some(time) }
    }

    /// The system's clock in ms since 1970, or that of the test driver.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// fn forward_delay(context: &mut Context<String, i64>, record: Record<String, i64>) {
    ///     let delay_ms = context.now_ms() - record.timestamp_ms;
    ///     context.forward(record.with_value(delay_ms));
    /// }
    /// ```
    pub fn now_ms(&self) -> i64 {
        self.call.task.now_ms()
    }

    /// The number of the partitions that the task reads.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// fn key_by_task(context: &mut Context<String, i64>, record: Record<String, i64>) {
    ///     let task = format!("task-{}", context.partition());
    ///     context.forward(record.with_key(task));
    /// }
    /// ```
    pub fn partition(&self) -> i32 {
        self.call.task.partition()
    }

    /// Topic, partition and offset of the input record that has caused this call, if there is one.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// fn log(context: &mut Context<String, i64>) {
    ///     if let Some((topic, partition, offset)) = context.position() {
    ///         println!("at offset {offset} of {topic}-{partition}");
    ///     }
    /// }
    /// ```
    pub fn position(&self) -> Option<(&str, i32, i64)> {
        self.call.task.input().map(|(topic, partition, record)| (&**topic, partition, record.offset))
    }
}

/// A store in the task of a processor, with the changes that are not committed yet. Stores of tables can only be read.
///
/// ```
/// # use klamm_streams::*;
/// const SUMS: Store<String, i64> = Store::new("sums");
///
/// fn add(context: &mut Context<String, i64>, record: Record<String, i64>) -> Result<()> {
///     let mut sums = context.store(&SUMS);
///     let sum = sums.get(&record.key)?.unwrap_or(0) + record.value;
///     sums.put(&record.key, sum)?;
///     Ok(())
/// }
/// ```
pub struct StoreAccess<'a, 'b, K, V> {
    call: &'a mut Call<'b>,
    application: Arc<Application>,
    store: TypedStore<K, V>,
}

impl<K: 'static, V: Clone + 'static> StoreAccess<'_, '_, K, V> {
    /// The value of a key.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const SUMS: Store<String, i64> = Store::new("sums");
    /// fn look_up(context: &mut Context<String, i64>, record: Record<String, i64>) -> Result<()> {
    ///     let sum = context.store(&SUMS).get(&record.key)?;
    ///     context.forward(record.with_value(sum.unwrap_or(0)));
    ///     Ok(())
    /// }
    /// ```
    pub fn get(&mut self, key: &K) -> Result<Option<V>> {
        let key = self.encode(key)?;
        let is_global = self.is_global();
        let store = &self.store;
        let found = self.call.attempt(|task| {
            if is_global {
                Ok(task.global(store.id, &key)?.map(TypedStore::<K, V>::unboxed))
            } else {
                store.get(task, &key)
            }
        })?;
        Ok(found.map(|(value, _)| value))
    }

    /// Sets the value of a key. The change is committed together with the current record.
    ///
    /// # Panics
    /// The store is that of a table.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const SUMS: Store<String, i64> = Store::new("sums");
    /// fn reset(context: &mut Context<String, i64>, record: Record<String, i64>) -> Result<()> {
    ///     context.store(&SUMS).put(&record.key, 0)?;
    ///     Ok(())
    /// }
    /// ```
    pub fn put(&mut self, key: &K, value: V) -> Result<()> {
        self.change(key, Some(value))
    }

    /// Removes a key. It panics as [`StoreAccess::put`] does.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const SUMS: Store<String, i64> = Store::new("sums");
    /// fn forget(context: &mut Context<String, i64>, record: Record<String, i64>) -> Result<()> {
    ///     context.store(&SUMS).delete(&record.key)?;
    ///     Ok(())
    /// }
    /// ```
    pub fn delete(&mut self, key: &K) -> Result<()> {
        self.change(key, None)
    }

    /// The first `limit` entries with keys in a range; `..` is the whole store. Keys are ordered by their bytes, so negative
    /// numbers come last.
    ///
    /// # Panics
    /// The store is that of a global table.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const SUMS: Store<String, i64> = Store::new("sums");
    /// fn drain(context: &mut Context<String, i64>) -> Result<()> {
    ///     for (key, sum) in context.store(&SUMS).range(.., 1000)? {
    ///         context.store(&SUMS).delete(&key)?;
    ///         context.forward(Record::new(key, sum, context.now_ms()));
    ///     }
    ///     Ok(())
    /// }
    /// ```
    pub fn range(&mut self, keys: impl RangeBounds<K>, limit: usize) -> Result<Vec<(K, V)>> {
        assert!(!self.is_global(), "a processor can read a global table only by key");
        let start = self.encode_bound(keys.start_bound())?;
        let end = self.encode_bound(keys.end_bound())?;
        let range = (start.as_ref().map(Vec::as_slice), end.as_ref().map(Vec::as_slice));
        self.call.attempt(|task| {
            let scan = Scan { limit, ..Scan::of(range) };
            let found = task.store(self.store.id).scan(scan)?;
            let decode = |entry: Found| -> Result<(K, V), Fault> {
                let key = self.store.decode_key(&self.application, &entry.key)?;
                Ok((key, *typed_box::<V>(entry.value)))
            };
            // A store of sessions may also contain the entries of an index, whose values are `()`.
            found.into_iter().filter(|entry| entry.value.is::<V>()).map(decode).collect()
        })
    }

    fn is_global(&self) -> bool {
        matches!(self.application.store(self.store.id).log, StoreLog::Global(_))
    }

    /// Sets the value of a key, or deletes the key for `None`.
    fn change(&mut self, key: &K, value: Option<V>) -> Result<()> {
        let key = self.encode(key)?;
        let id = self.store.id;
        let plan = self.application.store(id);
        // The store of a table has a forwarder, or an expiry if it has windows, or is restored from an input
        // topic.
        let is_writable =
            plan.forwarder.is_none() && plan.expiry.is_none() && matches!(plan.log, StoreLog::Changelog(_));
        assert!(is_writable, "a processor cannot change the store {} of a table", plan.name);
        if !self.call.task.store(id).accepts(&key) {
            let message = format!("store {}: {}", plan.name, task::context::long_key(key.len()));
            return Err(Error::new(ErrorKind::Usage, message));
        }
        let value = (self.store.boxed(value), self.call.time);
        self.call.attempt(|task| task.put(id, &key, value, Headers::default()))
    }

    fn encode_bound(&mut self, bound: Bound<&K>) -> Result<Bound<Vec<u8>>> {
        Ok(match bound {
            Bound::Included(key) => Bound::Included(self.encode(key)?),
            Bound::Excluded(key) => Bound::Excluded(self.encode(key)?),
            Bound::Unbounded => Bound::Unbounded,
        })
    }

    fn encode(&mut self, key: &K) -> Result<Vec<u8>> {
        let id = self.store.id;
        let mut bytes = Vec::new();
        let field = Field::key(self.application.topic_of_store(id));
        let cause = match self.store.keys.encode(field, key, &mut bytes) {
            Ok(true) => return Ok(bytes),
            Ok(false) => "a key is null".into(),
            // A wrong key is only an error for the processor. A failure of the Schema Registry is a fault of
            // the task.
            Err(fault) => self.call.attempt(|_| fault.into_bad())?,
        };
        Err(Error::new(ErrorKind::Usage, format!("store {}: {cause}", self.application.store(id).name)))
    }
}

impl<K, V> fmt::Debug for Context<'_, K, V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Context").finish_non_exhaustive()
    }
}

impl<K, V> fmt::Debug for StoreAccess<'_, '_, K, V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("StoreAccess").field(&self.application.store(self.store.id).name).finish()
    }
}
