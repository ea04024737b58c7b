//! Decides whether and how each append is synced.

use crate::offset::LogOffset;
use crate::writer::AppendSync;

/// The syncs that a log has asked for.
pub(super) struct SyncState {
    /// The durable end, with its position if that is known.
    pub durable: LogOffset,
    /// Records since the last sync was asked for.
    unflushed_records: u64,
    /// The log's directory and all its batches are durable, or will be by a sync that was asked for. Only then is a copy
    /// of the next batch in the write-ahead log enough.
    is_covered: bool,
}

impl SyncState {
    pub fn new(durable: LogOffset, is_covered: bool) -> SyncState {
        SyncState { durable, unflushed_records: 0, is_covered }
    }

    /// Notes an append of `records`. With `must_sync` its sync does not depend on `flush_messages`.
    pub fn append(&mut self, records: u64, flush_messages: u64, must_sync: bool) -> AppendSync {
        self.unflushed_records += records;
        let sync = match must_sync {
            true if self.is_covered => AppendSync::Batch,
            false if self.unflushed_records < flush_messages => AppendSync::None,
            _ => AppendSync::Log,
        };
        match sync {
            AppendSync::None => self.is_covered = false,
            AppendSync::Batch | AppendSync::Log => self.asked(),
        }
        sync
    }

    /// Notes a sync of everything that was appended.
    pub fn asked(&mut self) {
        self.unflushed_records = 0;
        self.is_covered = true;
    }
}
