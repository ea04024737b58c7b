//! Positions in partitions.

use klamm_client_core::consumer::{OffsetSpec, StartAt};
use klamm_client_core::group::Committed;

/// A position in a partition.
///
/// ```
/// # fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
/// use klamm_client::Offset;
///
/// for partition in consumer.assignment() {
///     consumer.seek(&partition, Offset::Beginning)?;
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Offset {
    /// The oldest record.
    Beginning,
    /// The next record that is written.
    End,
    /// The record with this offset, or the next one that exists.
    At(i64),
    /// The first record with this timestamp or a later one, in milliseconds since 1970; the end if there is none.
    Timestamp(i64),
}

impl Offset {
    /// `None` for a negative offset.
    pub(crate) fn start(self) -> Option<StartAt> {
        Some(match self {
            Offset::Beginning => StartAt::Spec(OffsetSpec::Earliest),
            Offset::End => StartAt::Spec(OffsetSpec::Latest),
            Offset::At(..0) => return None,
            Offset::At(offset) => StartAt::Offset(offset),
            Offset::Timestamp(timestamp_ms) => StartAt::Spec(OffsetSpec::Timestamp(timestamp_ms.max(0))),
        })
    }
}

/// The offset of the next record that a group has to read in a partition. A plain `i64` converts into it.
///
/// ```
/// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
/// let record = consumer.recv().await?;
/// let next = klamm_client::CommittedOffset::new(record.offset + 1, "processed by instance 3");
/// consumer.commit_offsets([(record.partition, next)]).await?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CommittedOffset {
    /// One more than the offset of the last processed record.
    pub offset: i64,
    /// Any text, which is stored with the offset.
    pub metadata: String,
}

impl CommittedOffset {
    /// An offset with metadata.
    ///
    /// ```
    /// assert_eq!(klamm_client::CommittedOffset::new(17, ""), 17.into());
    /// ```
    pub fn new(offset: i64, metadata: impl Into<String>) -> CommittedOffset {
        CommittedOffset { offset, metadata: metadata.into() }
    }

    pub(crate) fn of(committed: Committed) -> CommittedOffset {
        CommittedOffset::new(committed.offset, committed.metadata)
    }

    pub(crate) fn into_engine(self) -> Committed {
        Committed { offset: self.offset, leader_epoch: -1, metadata: self.metadata }
    }
}

impl From<i64> for CommittedOffset {
    fn from(offset: i64) -> CommittedOffset {
        CommittedOffset::new(offset, String::new())
    }
}
