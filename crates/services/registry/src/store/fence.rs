//! Makes the broker append a batch only if its writer has seen all earlier batches of writers. See ADR 0009.
//!
//! All writers use one producer id, and a batch gets the sequence number after the last one in the log. The broker accepts
//! each sequence number once. The first batch that follows in the log shows whose it was; the broker's response does not,
//! since it takes the batch of a second writer for a repetition.
//!
//! | The next batch in the log is | The broker's response | Verdict |
//! |---|---|---|
//! | this one | any | `Written` |
//! | another one | any | `Lost` |
//! | compacted, with this sequence number | any | `Unknown` |
//! | none | missing, now or in an earlier attempt | `Pending`: send it again |
//! | none | any other | `Lost`; the second time, the next batch has a new epoch |
//!
//! A broker forgets a producer that is silent for a day, and then accepts any sequence number. A writer therefore sends
//! changes only if it has written recently, and a NOOP record first otherwise.

use klamm_base::Mono;

/// The producer id of all writers: `KlammSR`. Controllers assign ids from 0 upwards and never get there.
pub const PRODUCER_ID: i64 = 0x4b6c_616d_6d53_5200;

/// Time after its own batch for which a writer relies on the broker's memory of the producer.
const CONFIRMED_MS: i64 = 30_000;

/// Producer epoch and first sequence number of a batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stamp {
    pub epoch: i16,
    pub sequence: i32,
}

/// A batch of [`PRODUCER_ID`] in the log.
#[derive(Clone, Copy, Debug)]
pub struct Seen {
    pub stamp: Stamp,
    pub next_sequence: i32,
    /// Hash of its records; `None` if compaction has removed some.
    pub fingerprint: Option<u64>,
}

/// The right to send one batch. The decision for it must be made after the turn has begun.
#[derive(Debug)]
pub struct Turn {
    pub stamp: Stamp,
    /// Whether the batch must be a NOOP.
    pub needs_noop: bool,
    began: Mono,
    /// An attempt has had no response, so the batch may still appear.
    is_in_doubt: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Written,
    /// The batch is not in the log: decide again.
    Lost,
    Pending,
    Unknown,
}

/// What one process knows about the batches of writers. It has one turn at a time.
#[derive(Debug, Default)]
pub struct Fence {
    next: Stamp,
    /// The first batch since the turn began.
    successor: Option<Seen>,
    confirmed_until: Mono,
    /// Number of batches that the broker has not appended since the last one in the log.
    refusals: u32,
}

impl Fence {
    /// Takes the next batch of the log, after its records have been applied.
    pub fn observe(&mut self, batch: Seen) {
        self.next = Stamp { epoch: batch.stamp.epoch, sequence: batch.next_sequence };
        self.successor.get_or_insert(batch);
        self.refusals = 0;
    }

    pub fn begin(&mut self, now: Mono) -> Turn {
        self.successor = None;
        // The broker remembers batches that the log no longer shows. It accepts a newer epoch in any case.
        let stamp = match i16::try_from(self.refusals / 2).unwrap_or(i16::MAX) {
            0 => self.next,
            raised => Stamp { epoch: self.next.epoch.saturating_add(raised), sequence: 0 },
        };
        Turn { stamp, needs_noop: now >= self.confirmed_until, began: now, is_in_doubt: false }
    }

    /// Judges an attempt, after the log has been read to its end.
    pub fn judge(&mut self, turn: &mut Turn, fingerprint: u64, has_response: bool) -> Verdict {
        turn.is_in_doubt |= !has_response;
        let verdict = match self.successor {
            Some(batch) if batch.stamp != turn.stamp => Verdict::Lost,
            Some(Seen { fingerprint: None, .. }) => Verdict::Unknown,
            Some(batch) if batch.fingerprint == Some(fingerprint) => Verdict::Written,
            Some(_) => Verdict::Lost,
            None if turn.is_in_doubt => Verdict::Pending,
            None => {
                self.refusals += 1;
                self.confirmed_until = Mono::ZERO;
                Verdict::Lost
            }
        };
        if verdict == Verdict::Written {
            self.confirmed_until = turn.began.plus_ms(CONFIRMED_MS);
        }
        verdict
    }
}

#[cfg(test)]
mod tests;
