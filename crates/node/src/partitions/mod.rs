//! The partitions of this broker, their log directories, and everything that is done to one partition
//! (Kafka: `ReplicaManager`, `Partition`).
//!
//! * [`directory`] – a log directory with its one writer
//! * [`partition`] – one partition: log and replication state under one short lock
//! * [`append`], [`read`], [`offsets`], [`producers`] – what requests do to it
//! * [`refused`] – sequences of refused batches, so that later ones do not overtake them
//! * [`schema_ids`] – validation of batches with the Schema Registry
//! * [`placement`] – in which directory a new log is created; [`planned`] – replicas that do not exist yet
//! * [`log_start`] – where it begins: DeleteRecords, retention; `flush` – syncs by age
//! * [`cleaning`] – compaction; `future_timestamps` – a warning when timestamps prevent both
//! * `following` – copies the leader's log; `leading` – followers and the ISR
//! * [`moves`] – replicas that move between log directories; [`moving`] – copies one
//! * [`disposal`] – removes deleted files; [`internal_topics`] – topics that the cluster keeps for itself
//! * `coordinated` – what coordinators write; `transactional` – what batches of transactions need
//! * [`log_config`] – settings of a topic as the log wants them
//! * [`checkpoints`] – the offset files of the directories
//! * [`figures`] – what they are and have done, in numbers
//! * [`table`] – all of them, by topic id and by name

pub mod append;
pub mod checkpoints;
pub mod cleaning;
mod coordinated;
pub mod directory;
pub mod disposal;
mod figures;
mod flush;
mod following;
mod future_timestamps;
pub mod internal_topics;
mod leading;
mod log_config;
pub mod log_start;
pub mod moves;
pub mod moving;
pub mod offsets;
pub mod partition;
pub mod placement;
mod planned;
mod producers;
pub mod read;
pub mod refused;
pub mod schema_ids;
pub mod table;
#[cfg(test)]
pub mod test_partition;
mod transactional;

pub use append::{Append, AppendFailure, BatchLimits, Landed};
pub use directory::{Claim, Directory, LogOwner};
pub use figures::{FollowerFigures, LogFigures, TopicCounts};
pub use following::{Copying, FromLeader, NextStep, Truncated, Truncation};
pub use log_config::log_config;
pub use log_start::Deletion;
pub use offsets::{FoundOffset, ListOffset, OffsetSpec};
pub use partition::{Partition, Repair, Sleeper, acknowledge, in_directory};
pub use planned::PlannedReplicas;
pub use producers::ProducersBound;
pub use read::{FetchPlaces, PartitionRead, Read};
pub use refused::RefusedSequences;
pub use table::Partitions;
pub use transactional::TransactionCheck;
