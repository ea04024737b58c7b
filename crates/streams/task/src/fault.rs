//! Why a task stops, and what can be done with a bad record instead.

use std::fmt;
use std::sync::Arc;

use crate::record::{Headers, InputRecord};

pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// After a fault, the task must be dropped, and its transaction aborted.
#[derive(Debug, thiserror::Error)]
pub enum Fault {
    /// A record that was not skipped, or a panic of the user's code.
    #[error("{0}")]
    Record(Box<BadRecord>),
    /// A change of a store cannot be written or read back. Unless that is certain, the record may only be the
    /// last one that has changed the key. A new task can skip it, see [`crate::refusals`].
    #[error("{record}")]
    Unstorable { record: Box<BadRecord>, is_certain: bool },
    /// A new task may succeed, for example when the Schema Registry can be reached again.
    #[error("{0}")]
    Transient(BoxError),
    /// The Schema Registry has refused a schema or a login, and would do so again.
    #[error("{0}")]
    Refused(BoxError),
    /// A store cannot be read or written, or its contents cannot be decoded or encoded.
    #[error("store {name}: {cause}")]
    Store { name: Arc<str>, cause: BoxError },
}

impl Fault {
    pub fn of_store(name: &Arc<str>, cause: impl Into<BoxError>) -> Fault {
        Fault::Store { name: name.clone(), cause: cause.into() }
    }
}

/// Why a key or value was not encoded or decoded.
#[derive(Debug)]
pub enum DataFault {
    /// The data is wrong, and a repetition would fail too.
    Bad(BoxError),
    /// The data may be right. It is never skipped.
    Transient(BoxError),
    /// As `Transient`, but a repetition would fail too.
    Refused(BoxError),
}

impl DataFault {
    pub fn bad(cause: impl Into<BoxError>) -> DataFault {
        DataFault::Bad(cause.into())
    }

    /// The cause if the data is wrong, and otherwise the fault of the task.
    pub fn into_bad(self) -> Result<BoxError, Fault> {
        match self {
            DataFault::Bad(cause) => Ok(cause),
            DataFault::Transient(cause) => Err(Fault::Transient(cause)),
            DataFault::Refused(cause) => Err(Fault::Refused(cause)),
        }
    }

    /// The fault for data of a store, which cannot be skipped.
    pub fn in_store(self, name: &Arc<str>) -> Fault {
        match self.into_bad() {
            Ok(cause) => Fault::of_store(name, cause),
            Err(fault) => fault,
        }
    }
}

/// What was being done with a record when it failed.
///
/// ```
/// # use klamm_streams_task::{BadRecord, Stage};
/// fn is_fault_of_producer(record: &BadRecord) -> bool {
///     record.stage() == Stage::Deserialization
/// }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Stage {
    /// Its key, value or time was being read.
    Deserialization,
    /// An operator or a processor has returned an error.
    Processing,
    /// One of its results cannot be serialized, written or stored.
    Production,
}

/// What happens to a bad record.
///
/// ```
/// # use klamm_streams_task::{BadRecord, Reaction};
/// // For `Topology::on_bad_record`.
/// fn skip_null(record: &BadRecord) -> Reaction {
///     if record.value().is_none() { Reaction::Skip } else { Reaction::DeadLetter }
/// }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reaction {
    /// The application stops before the record, and tries it again at its next start.
    Stop,
    /// The failed operator emits nothing for the record. Other branches of the topology still process it,
    /// unless its change of a store has failed.
    Skip,
    /// As `Skip`, and the input record is copied to the topic in `errors.dead.letter.queue.topic.name`.
    DeadLetter,
}

/// An input record that cannot be decoded or processed, or whose result cannot be written.
///
/// ```
/// # use klamm_streams_task::{BadRecord, Reaction};
/// // For `Topology::on_bad_record`.
/// fn log_and_skip(record: &BadRecord) -> Reaction {
///     eprintln!("{record}");
///     Reaction::Skip
/// }
/// ```
#[derive(Debug)]
pub struct BadRecord {
    pub(crate) stage: Stage,
    /// `None` if no input record has caused the work, as in a timer.
    pub(crate) place: Option<(Arc<str>, i32)>,
    pub(crate) record: InputRecord,
    pub(crate) cause: BoxError,
}

impl BadRecord {
    /// What has failed.
    ///
    /// ```
    /// # use klamm_streams_task::{BadRecord, Stage};
    /// # fn example(record: &BadRecord) {
    /// let is_unreadable = record.stage() == Stage::Deserialization;
    /// # }
    /// ```
    pub fn stage(&self) -> Stage {
        self.stage
    }

    /// Topic, partition and offset of the input record. `None` if a timer, an idle input or the start has
    /// caused the work.
    ///
    /// ```
    /// # use klamm_streams_task::BadRecord;
    /// # fn example(record: &BadRecord) {
    /// if let Some((topic, partition, offset)) = record.position() {
    ///     eprintln!("bad record at {topic}-{partition}@{offset}");
    /// }
    /// # }
    /// ```
    pub fn position(&self) -> Option<(&str, i32, i64)> {
        let (topic, partition) = self.place.as_ref()?;
        Some((&**topic, *partition, self.record.offset))
    }

    /// The key of the input record, unless it is null.
    ///
    /// ```
    /// # use klamm_streams_task::BadRecord;
    /// # fn example(record: &BadRecord) {
    /// let key = record.key().map(String::from_utf8_lossy);
    /// # }
    /// ```
    pub fn key(&self) -> Option<&[u8]> {
        self.record.key.as_deref()
    }

    /// The value of the input record, unless it is null.
    ///
    /// ```
    /// # use klamm_streams_task::BadRecord;
    /// # fn example(record: &BadRecord) {
    /// let is_empty = record.value().is_none_or(<[u8]>::is_empty);
    /// # }
    /// ```
    pub fn value(&self) -> Option<&[u8]> {
        self.record.value.as_deref()
    }

    /// The headers of the input record.
    ///
    /// ```
    /// # use klamm_streams_task::BadRecord;
    /// # fn example(record: &BadRecord) {
    /// let is_test = record.headers().get("test").is_some();
    /// # }
    /// ```
    pub fn headers(&self) -> &Headers {
        &self.record.headers
    }

    /// The error of the serializer, the operator or the processor.
    ///
    /// ```
    /// # use klamm_streams_task::BadRecord;
    /// # fn example(record: &BadRecord) {
    /// let is_no_number = record.cause().is::<std::num::ParseIntError>();
    /// # }
    /// ```
    pub fn cause(&self) -> &(dyn std::error::Error + Send + Sync + 'static) {
        &*self.cause
    }

    /// The record's headers, and those that Java adds to a dead letter (Kafka: `ExceptionHandlerUtils`).
    pub(crate) fn dead_letter_headers(&self) -> Headers {
        let mut headers = self.record.headers.clone();
        let mut add =
            |name: &str, value: &str| headers.push(&format!("__streams.errors.{name}"), value.as_bytes());
        add("exception", &format!("{:?}", self.stage));
        add("message", shortened(&self.cause.to_string()));
        let causes = std::iter::successors(self.cause.source(), |cause| cause.source());
        let mut trace = self.to_string();
        for cause in causes {
            trace = format!("{trace}\nCaused by: {cause}");
        }
        add("stacktrace", shortened(&trace));
        if let Some((topic, partition, offset)) = self.position() {
            add("topic", topic);
            add("partition", &partition.to_string());
            add("offset", &offset.to_string());
        }
        headers
    }
}

/// Whether a count is 1, 10, 100 and so on. An event that can happen for every record is logged only then.
pub(crate) fn is_power_of_ten(count: u64) -> bool {
    count == 10_u64.pow(count.ilog10())
}

/// A message may quote a whole value, which would make the dead letter too large.
fn shortened(message: &str) -> &str {
    &message[..message.floor_char_boundary(4096)]
}

impl fmt::Display for BadRecord {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self.stage {
            Stage::Deserialization => "cannot decode ",
            Stage::Processing => "cannot process ",
            Stage::Production => "cannot write a result of ",
        })?;
        match self.position() {
            Some((topic, partition, offset)) => {
                write!(formatter, "the record of topic {topic}, partition {partition}, offset {offset}")?;
            }
            None => formatter.write_str("the work of a timer, a closing window or a start")?,
        }
        write!(formatter, ": {}", self.cause)
    }
}
