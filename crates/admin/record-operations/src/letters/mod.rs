//! The dead letters of a share group, and their way back to its topics.
//!
//! A redrive sends each letter once. It keeps its progress in a compacted topic, because committed offsets would expire
//! before the letters do. A transaction alone is not enough: by default, share groups also deliver the records of
//! aborted transactions. So the jobs are sent in steps, and each step has two transactions:
//!
//! 1. The progress is stored, with a note of the step: the checksums of its jobs, and the ends of their partitions.
//! 2. The jobs are written.
//!
//! All redrives of a group have the same transactional id, so a new one stops an earlier one and ends its transaction.
//! It then searches the partitions for the jobs in the note, and does not send those that the group can read.
//!
//! - `letter`: the headers of a letter; `job`: what is sent for it; `sizes`: the compression that it needs
//! - `progress`: which letters are handled; `store`: its topic; `note`: the step that may be unfinished
//! - `target`: the group and its settings; `walk`: decides about each letter; `sender`: the transactions
//! - [`redrive`]: the change; [`report`]: its outcome; `warnings`: what the operator should know first

mod job;
mod letter;
mod note;
mod progress;
pub mod redrive;
pub mod report;
mod sender;
mod sizes;
mod store;
mod target;
mod walk;
mod warnings;
