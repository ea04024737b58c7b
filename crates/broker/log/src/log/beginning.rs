//! The state with which an emptied log continues.

use crate::epochs::EpochEntry;

/// What an emptied log keeps of the records before its first offset.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogBeginning {
    /// Offset of the next batch.
    pub offset: i64,
    /// The records from here to `offset` are in remote storage.
    pub log_start: i64,
    /// The leader epochs of these records.
    pub epochs: Vec<EpochEntry>,
    /// A valid producer snapshot at `offset`.
    pub snapshot: Option<Vec<u8>>,
}

impl LogBeginning {
    /// A log without any records.
    pub fn at(offset: i64) -> LogBeginning {
        LogBeginning { offset, log_start: offset, ..LogBeginning::default() }
    }
}
