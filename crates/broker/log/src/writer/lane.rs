//! Which write queue of its stripe a log belongs to, and which turns write it.
//!
//! | Lane | Turns |
//! |---|---|
//! | small batches | all except [`Writes::Large`] |
//! | large batches | all except [`Writes::Small`] |
//! | old records that a replica copies | [`Writes::All`]; as for large batches if an urgent op follows them |
//!
//! So a small append waits neither for the lock of a large write, nor for its thread.

use std::ops::Range;

/// Minimum size of large batches. Writing one takes about as long as answering a few small requests.
const LARGE_BYTES_MIN: usize = 128 * 1024;

pub const SMALL: usize = 0;
const LARGE: usize = 1;
pub const CATCH_UP: usize = 2;
pub const LANES: usize = 3;

/// What a turn writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writes {
    All,
    /// All except old records that a replica copies ([`AppendOrigin::CatchUp`](crate::AppendOrigin::CatchUp)).
    Urgent,
    /// The urgent writes of logs with small batches.
    Small,
    /// All other urgent writes.
    Large,
}

impl Writes {
    #[inline]
    pub(super) fn lanes(self) -> Range<usize> {
        match self {
            Writes::All | Writes::Urgent => SMALL..LANES,
            Writes::Small => SMALL..LARGE,
            Writes::Large => LARGE..LANES,
        }
    }
}

/// The lane for a batch of this size.
pub fn lane_for(batch_bytes: usize, catches_up: bool) -> usize {
    match catches_up {
        true => CATCH_UP,
        false if batch_bytes >= LARGE_BYTES_MIN => LARGE,
        false => SMALL,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Subject;

    #[test]
    fn a_turn_for_small_batches_leaves_large_ones_and_what_follows_them() {
        let mut subject = Subject::with(crate::LogConfig::default());
        let large = "x".repeat(LARGE_BYTES_MIN);
        subject.submit(&large, None, false);
        subject.submit("behind it", None, false);
        assert!(!subject.writer.has_work(Writes::Small) && subject.writer.has_work(Writes::Large));
        assert!(subject.writer.try_turn(Writes::Small).is_none());
        let done = subject.writer.try_turn(Writes::Urgent).expect("both are urgent");
        done.iter().for_each(|done| subject.log.advance(&done.progress));

        subject.submit("alone", None, false);
        assert!(!subject.writer.has_work(Writes::Large));
        let done = subject.writer.try_turn(Writes::Small).expect("the log has changed its lane");
        done.iter().for_each(|done| subject.log.advance(&done.progress));
        assert_eq!(subject.values(), [&*large, "behind it", "alone"]);
    }

    #[test]
    fn an_append_does_not_pass_a_sync_in_another_lane() {
        let mut subject = Subject::with(crate::LogConfig::default());
        subject.submit(&"x".repeat(LARGE_BYTES_MIN), None, false);
        subject.writer.turn().iter().for_each(|done| subject.log.advance(&done.progress));
        subject.writer.submit(subject.log.flush().expect("a record is not synced"), ());
        // The write-ahead log would make only this record durable.
        subject.submit("relies on the sync", None, true);
        assert!(subject.writer.try_turn(Writes::Small).is_none());
    }
}
