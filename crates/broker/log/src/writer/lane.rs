//! Which write queue a log belongs to, and which turns write it.
//!
//! | Lane | Write queues | Turns |
//! |---|---|---|
//! | small batches | eight | all except [`Writes::Large`] |
//! | large batches | eight | all except [`Writes::Small`] |
//! | old records that a replica copies | eight | [`Writes::All`]; as for large batches if an urgent op follows them |
//!
//! So a small append waits neither for the lock of a large write, nor for its thread.

/// Minimum size of large batches. Writing one takes about as long as answering a few small requests.
const LARGE_BYTES_MIN: usize = 128 * 1024;

/// Maximum number of concurrent writers of a lane.
const QUEUES_OF_LANE: u8 = 8;

/// Write queues of a log directory.
pub const WRITE_QUEUES: usize = CATCH_UP + QUEUES_OF_LANE as usize;

/// The first write queue of logs that copy old records.
pub const CATCH_UP: usize = 2 * QUEUES_OF_LANE as usize;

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
    pub(super) fn includes(self, is_urgent: bool, write_queue: usize) -> bool {
        let is_small = write_queue < usize::from(QUEUES_OF_LANE);
        match self {
            Writes::All => true,
            Writes::Urgent => is_urgent,
            Writes::Small => is_urgent && is_small,
            Writes::Large => is_urgent && !is_small,
        }
    }
}

/// The write queue of log number `log` for a batch of this size.
pub fn write_queue_for(log: u64, batch_bytes: usize, catches_up: bool) -> u8 {
    let number = (log % u64::from(QUEUES_OF_LANE)) as u8;
    match catches_up {
        true => CATCH_UP as u8 + number,
        false if batch_bytes >= LARGE_BYTES_MIN => QUEUES_OF_LANE + number,
        false => number,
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
}
