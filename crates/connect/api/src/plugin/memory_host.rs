//! A worker's side of a task in memory, for the tests of connectors.

use std::cell::{Cell, RefCell};
use std::future::ready;

use super::context::{Host, LocalFuture};
use crate::failure::{Failure, FailureKind};
use crate::offsets::{Fields, SinkOffsets, SourceOffset};
use crate::record::Origin;

/// Keeps what a task reports. Pass it to [`Context::new`](super::Context::new).
#[derive(Default)]
pub struct MemoryHost {
    /// The committed offsets of a source. The last one of a partition counts.
    pub source_offsets: RefCell<Vec<SourceOffset>>,
    /// What a sink has committed itself.
    pub sink_offsets: RefCell<SinkOffsets>,
    /// Whether rejected records are skipped, as with `errors.tolerance=all`.
    pub skips_bad_records: Cell<bool>,
    /// The records that were skipped.
    pub rejected: RefCell<Vec<(Origin, Failure)>>,
}

impl Host for MemoryHost {
    fn offsets<'a>(
        &'a self,
        partitions: &'a [Fields],
    ) -> LocalFuture<'a, Result<Vec<Option<Fields>>, Failure>> {
        let stored = self.source_offsets.borrow();
        let mut offsets = Vec::new();
        for partition in partitions {
            let latest = stored.iter().rfind(|entry| entry.partition == *partition);
            offsets.push(latest.and_then(|entry| entry.offset.clone()));
        }
        Box::pin(ready(Ok(offsets)))
    }

    fn reject<'a>(&'a self, origin: &'a Origin, cause: Failure) -> LocalFuture<'a, Result<(), Failure>> {
        if !self.skips_bad_records.get() || cause.kind != FailureKind::BadRecord {
            return Box::pin(ready(Err(cause)));
        }
        self.rejected.borrow_mut().push((origin.clone(), cause));
        Box::pin(ready(Ok(())))
    }

    fn commit<'a>(&'a self, offsets: &'a SinkOffsets) -> LocalFuture<'a, Result<(), Failure>> {
        self.sink_offsets.borrow_mut().extend(offsets.clone());
        Box::pin(ready(Ok(())))
    }
}
