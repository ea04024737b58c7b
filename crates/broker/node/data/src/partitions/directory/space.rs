//! The free space of a log directory, and who may use it.
//!
//! | Free space | Written |
//! |---|---|
//! | below the reserve: the directory is *full* | no records of producers, no copies of them, no moves |
//! | below half of the reserve | no compaction |
//! | below a sixteenth | only the metadata log, checkpoints and indexes |
//! | below 64 KiB | no decisions of the only controller |
//!
//! Appends subtract their bytes from the last measurement. The thread that writes measures again when a part of the
//! distance to the reserve is used, so that there is no system call for each request.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI64};

use klamm_log::DiskSpace;

/// Minimum and maximum number of bytes that are appended between two measurements.
const STEP_BYTES: (i64, i64) = (16 << 10, 16 << 20);
/// Minimum of the last part of the reserve.
const LAST_BYTES_MIN: i64 = 64 << 10;
/// Maximum size of a refused batch for which the directory stays full.
const REFUSED_BYTES_MAX: i64 = 1 << 20;
/// Free space of a file system that does not tell it.
const UNKNOWN: i64 = i64::MAX / 2;

/// What space is needed for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Claim {
    /// Records of producers, and copies of them.
    Records,
    /// Offsets of groups, state and markers of transactions: they may use the reserve.
    Internal,
    /// The metadata log.
    Metadata,
}

/// The free space of a log directory. All numbers are bytes.
pub struct Space {
    /// `klamm.log.dir.reserve.bytes`
    setting: AtomicI64,
    reserve: AtomicI64,
    /// The last measurement, without what was appended since.
    usable: AtomicI64,
    /// The next measurement is due when `usable` is below this.
    measure_below: AtomicI64,
    /// Size of the batch that has found the directory full; 0 while it is not.
    refused: AtomicI64,
    /// The directory was full at the last check. It stays so until then, so that each refusal is logged.
    was_full: AtomicBool,
}

impl Default for Space {
    fn default() -> Space {
        let [setting, reserve, usable, measure_below, refused] =
            [0, 0, UNKNOWN, i64::MAX, 0].map(AtomicI64::new);
        Space { setting, reserve, usable, measure_below, refused, was_full: AtomicBool::new(false) }
    }
}

impl Space {
    pub fn has_room(&self, bytes: usize, claim: Claim) -> bool {
        let left = self.usable() - bytes as i64;
        let reserve = self.reserve();
        match claim {
            Claim::Records => left > reserve && !self.is_full(),
            Claim::Internal => left > (reserve / 16).max(LAST_BYTES_MIN).min(reserve),
            Claim::Metadata => left > LAST_BYTES_MIN,
        }
    }

    /// Counts bytes that will be written. Without room for them, returns false, and the directory is full.
    pub fn take(&self, bytes: usize, claim: Claim) -> bool {
        let has_room = self.has_room(bytes, claim);
        if has_room {
            self.usable.fetch_sub(bytes as i64, Relaxed);
        } else {
            self.set_full(bytes as i64);
        }
        has_room
    }

    /// A write has failed for lack of space.
    pub fn ran_out(&self) {
        self.usable.store(0, Relaxed);
        self.set_full(1);
    }

    fn set_full(&self, refused: i64) {
        if !self.is_full() {
            self.refused.store(refused.clamp(1, REFUSED_BYTES_MAX), Relaxed);
        }
    }

    pub fn is_full(&self) -> bool {
        self.refused.load(Relaxed) > 0
    }

    pub fn usable(&self) -> i64 {
        self.usable.load(Relaxed)
    }

    /// Free space above the reserve, if the file system tells it.
    pub fn room(&self) -> Option<i64> {
        (self.usable() < UNKNOWN / 2).then(|| (self.usable() - self.reserve()).max(0))
    }

    pub fn reserve(&self) -> i64 {
        self.reserve.load(Relaxed)
    }

    /// Makes a measurement due, since other programs use the file system too. It applies the current `setting`.
    /// Returns whether the directory is full.
    pub fn check(&self, setting: i64) -> bool {
        let is_full = self.is_full();
        self.was_full.store(is_full, Relaxed);
        self.setting.store(setting, Relaxed);
        self.measure_below.store(i64::MAX, Relaxed);
        is_full
    }

    pub fn is_measurement_due(&self) -> bool {
        self.usable() < self.measure_below.load(Relaxed)
    }

    /// Takes a measurement, `None` if it has failed. `waiting` bytes were appended, but not written yet.
    pub fn measured(&self, space: Option<DiskSpace>, waiting: u64) {
        let known = |bytes: u64| bytes.min(UNKNOWN.unsigned_abs()).cast_signed();
        let (usable, reserve) = space.filter(|space| space.total > 0).map_or((UNKNOWN, 0), |space| {
            (
                known(space.usable.saturating_sub(waiting)),
                self.setting.load(Relaxed).min(known(space.total / 20)),
            )
        });
        self.usable.store(usable, Relaxed);
        self.reserve.store(reserve, Relaxed);
        let step = ((usable - reserve).abs() / 4).clamp(STEP_BYTES.0, STEP_BYTES.1);
        self.measure_below.store(usable - step, Relaxed);
        if usable <= reserve {
            self.set_full(1);
        } else if usable > reserve + reserve / 8 + self.refused.load(Relaxed)
            && self.was_full.swap(false, Relaxed)
        {
            // With a margin, so that the next few batches do not make it full again.
            self.refused.store(0, Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn measure(space: &Space, usable_mib: u64) {
        space.check(1 << 30);
        space.measured(Some(DiskSpace { total: 640 * MIB, usable: usable_mib * MIB }), 0);
    }

    #[test]
    fn records_stop_at_the_reserve_without_a_measurement() {
        let space = Space::default();
        measure(&space, 42);
        let taken = |claim| (0..100).take_while(|_| space.take(MIB as usize, claim)).count();
        assert_eq!((taken(Claim::Records), space.is_full()), (9, true));
        assert_eq!((taken(Claim::Internal), space.usable()), (30, 3 << 20));
    }

    #[test]
    fn a_full_directory_needs_more_than_the_reserve() {
        let space = Space::default();
        let is_full = |usable_mib| {
            measure(&space, usable_mib);
            space.is_full()
        };
        assert_eq!([33, 32, 36, 37].map(is_full), [false, true, true, false]);
    }

    #[test]
    fn a_directory_stays_full_until_it_was_checked() {
        let space = Space::default();
        space.ran_out();
        space.measured(Some(DiskSpace { total: 640 * MIB, usable: 600 * MIB }), 0);
        assert!(space.is_full());
        measure(&space, 600);
        assert!(!space.is_full());
    }

    #[test]
    fn a_file_system_without_a_size_is_never_full() {
        let space = Space::default();
        space.measured(Some(DiskSpace { total: 0, usable: 0 }), 0);
        assert!(space.take(1 << 30, Claim::Records) && !space.is_full());
    }
}
