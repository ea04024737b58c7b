//! Keeps data that recovery must remove although it was synced once. A crash does not explain such damage: the disk
//! has lost data. It is renamed to `<name>.log[.<n>].damaged`, which neither Kafka nor Klamm reads.
//!
//! After a crash during recovery, there may be two copies.

use super::Loading;
use crate::disk::OpenMode;
use crate::fault::LogFault;
use crate::segment::Segment;

const SUFFIX: &str = "damaged";

impl Loading {
    /// True when what lies behind `end` had been synced before this start.
    pub(super) fn was_synced(&self, end: i64) -> bool {
        end < self.known_synced
    }

    /// Copies a segment's bytes from `position` on, durably.
    pub(super) fn keep_end(&mut self, segment: &Segment, position: u32) -> Result<(), LogFault> {
        self.home.keep_end(segment.base_offset(), &*segment.file(OpenMode::Read)?, position, SUFFIX)?;
        self.report.kept_aside += 1;
        Ok(())
    }

    /// Takes a segment's file out of the log, unless an earlier start has done so; not durable yet.
    pub(super) fn keep_whole(&mut self, segment: &Segment) -> Result<(), LogFault> {
        self.report.kept_aside += u32::from(self.home.keep_whole(segment.base_offset(), SUFFIX)?);
        Ok(())
    }
}
