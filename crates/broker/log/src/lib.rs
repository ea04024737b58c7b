//! Log directories in Kafka's format: Kafka opens what Klamm wrote, and Klamm what Kafka wrote. Only this crate writes
//! them.
//!
//! ```text
//! partition's lock      Log ── append(batch) ──► WriteOp          memory only
//!                                                  │ submit
//! any thread            Writer ── turn() ──► files, Progress ──► Log::advance
//! no lock               Log::view() ──► LogView ── read() ──► FileSlice
//! ```
//!
//! Lowest first:
//! * [`fault`] – faults. [`disk`] – real and simulated file systems. [`format`] – the bytes of every kind of file.
//! * [`files`] – open files and their limits. [`segment`] – one file of the log with its indexes.
//! * [`producer`] – idempotent and transactional producers. [`epochs`] – leader epochs.
//! * [`wal`] – the write-ahead log of a directory.
//! * [`writer`] – the writer of a directory. [`view`] – reading.
//! * [`log`] – one partition. [`cleaner`] – compaction.
//! * [`recovery`] – loading. [`directory`] – whole directories.
//!
//! Not in this crate: sockets, async, threads, clocks, RPC types, group or cluster logic. Time and
//! random numbers are arguments. Calls block on the disk, except appending and submitting.
//!
//! One rule makes crashes harmless: before the recovery point moves past a segment, everything that recovery needs of it
//! is synced (batches, indexes, producer snapshot, epochs, names). Behind the recovery point, recovery trusts only the
//! batches.

pub mod cleaner;
pub mod config;
pub mod directory;
pub mod disk;
pub mod epochs;
pub mod fault;
pub mod files;
pub mod format;
pub mod log;
pub mod offset;
pub mod producer;
pub mod recovery;
pub mod segment;
#[cfg(test)]
mod testing;
pub mod view;
pub mod wal;
pub mod writer;

pub use cleaner::{CleanRules, Cleanable, Cleaned, Cleaning, Groups, MapSize, RemovalBounds};
pub use config::{LogConfig, Retention};
pub use directory::log_dir::{Checkpoint, LogDir, PartitionDir, Shutdown};
pub use directory::metadata_dir::MetadataDir;
pub use directory::side_by_side::{ON_THIS_THREAD, OnThreads};
pub use directory::strays::{LastBatch, StrayFiles, StrayLog};
pub use directory::topic_id::topic_id_entry;
pub use disk::no_wait::without_waiting;
pub use disk::{Disk, DiskFile, DiskSpace};
pub use fault::{DiskFault, DiskOp, LogFault, Malformed};
pub use files::cache::FileSource;
pub use format::log_summaries::{LogSummaries, LogSummary};
pub use format::meta_properties::MetaProperties;
pub use format::partition_dir_name::DirKind;
pub use format::quorum_state::{QuorumState, QuorumStateVersion};
pub use format::removals::{Postponed, Removals};
pub use format::snapshot_name::SnapshotId;
pub use format::stray_note::StrayNote;
pub use log::Log;
pub use log::append::{AppendContext, AppendError, AppendOrigin, Appended};
pub use log::beginning::LogBeginning;
pub use log::close::GivenUp;
pub use log::export::{ClosedSegment, ExportedSegment};
pub use log::retention::DeletedSegments;
pub use offset::{LogEnds, LogOffset};
pub use producer::{Beginning, ProducerEntry, ProducerError, ProducerTally, Verification};
pub use recovery::{OpenLog, Recovery, Truncation};
pub use view::read::{AbortedTransaction, FileSlice, LogRead};
pub use view::retention::{LocalExpiry, SegmentRange};
pub use view::scrub::{Scrub, Scrubbed};
pub use view::timestamp::TimestampOffset;
pub use view::{LogView, ReadError};
pub use wal::replay::Replayed;
pub use writer::{Done, Progress, WriteOp, Writer, Writes};
