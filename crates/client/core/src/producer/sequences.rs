//! Sequence numbers of one partition (Kafka: `TxnPartitionEntry`, KIP-98, KIP-360).
//!
//! | State | Event | Next |
//! |---|---|---|
//! | none | first batch | the producer's id and epoch, from 0 |
//! | numbering | next batch | the number after the last record |
//! | numbering | a batch ends that may be missing in the log | unresolved |
//! | unresolved | a later batch is in the log | numbering: the broker also has the batches before it |
//! | unresolved | all earlier batches have ended | the next epoch, from 0 |
//! | any | the broker reports a gap before the first open batch | the next epoch, from 0 |
//! | the last epoch | it ends | none: a new producer id is needed |

/// An idempotent producer as the brokers know it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerId {
    pub id: i64,
    pub epoch: i16,
}

/// The number of a batch's first record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sequence {
    pub producer: ProducerId,
    pub base: i32,
}

impl Sequence {
    /// The number of the record after `count` records. After the largest int follows 0
    /// (Kafka: `DefaultRecordBatch.incrementSequence`).
    pub fn after(self, count: usize) -> Sequence {
        let base = (i64::from(self.base) + count as i64) & i64::from(i32::MAX);
        Sequence { base: base as i32, ..self }
    }
}

#[derive(Default)]
pub struct Sequences {
    next: Option<Sequence>,
    /// The last batch that may be missing in the log, by its order.
    unresolved: Option<u64>,
    /// The producer id whose last epoch this partition has used.
    exhausted: Option<i64>,
}

impl Sequences {
    /// The sequence number of the next batch, which has `count` records. The first batch uses the id and epoch of
    /// `producer`.
    pub fn assign(&mut self, count: usize, producer: ProducerId) -> Sequence {
        let given = self.next.unwrap_or(Sequence { producer, base: 0 });
        self.next = Some(given.after(count));
        given
    }

    /// Whether this partition may use the producer id: it has not used the last epoch.
    pub fn accepts(&self, producer: ProducerId) -> bool {
        self.next.is_some() || self.exhausted != Some(producer.id)
    }

    /// Whether the number is one of the current epoch.
    pub fn is_current(&self, given: Sequence) -> bool {
        self.next.is_some_and(|next| next.producer == given.producer)
    }

    /// A batch with a number has ended, and may be missing in the log.
    pub fn lose(&mut self, order: u64) {
        self.unresolved = self.unresolved.max(Some(order));
    }

    /// A batch with a number is in the log.
    pub fn confirm(&mut self, order: u64) {
        self.unresolved = self.unresolved.filter(|lost| *lost > order);
    }

    pub fn is_unresolved(&self) -> bool {
        self.unresolved.is_some()
    }

    /// Begins the next epoch. Precondition: no batch that may be in the log is sent again, since the broker would store
    /// it twice.
    pub fn restart(&mut self) {
        self.unresolved = None;
        let Some(Sequence { producer, .. }) = self.next else { return };
        let epoch = producer.epoch.checked_add(1);
        self.next = epoch.map(|epoch| Sequence { producer: ProducerId { epoch, ..producer }, base: 0 });
        self.exhausted = self.next.is_none().then_some(producer.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PRODUCER: ProducerId = ProducerId { id: 7, epoch: 0 };

    fn assign(sequences: &mut Sequences, count: usize) -> (i64, i16, i32) {
        let Sequence { producer, base } = sequences.assign(count, PRODUCER);
        (producer.id, producer.epoch, base)
    }

    #[test]
    fn numbers_continue_and_wrap_to_0() {
        let mut sequences = Sequences::default();
        assert_eq!(assign(&mut sequences, 3), (7, 0, 0));
        assert_eq!(assign(&mut sequences, 2), (7, 0, 3));
        assert_eq!(assign(&mut sequences, 1), (7, 0, 5));
        let last = Sequence { producer: PRODUCER, base: i32::MAX };
        assert_eq!(last.after(1).base, 0);
        assert_eq!(Sequence { base: i32::MAX - 1, ..last }.after(5).base, 3);
    }

    #[test]
    fn a_later_batch_in_the_log_resolves_a_lost_one() {
        let mut sequences = Sequences::default();
        assign(&mut sequences, 1);
        sequences.lose(4);
        sequences.lose(2);
        sequences.confirm(3);
        assert!(sequences.is_unresolved());
        sequences.confirm(5);
        assert!(!sequences.is_unresolved());
        assert_eq!(assign(&mut sequences, 1), (7, 0, 1));
    }

    #[test]
    fn an_epoch_begins_at_0_and_after_the_last_one_a_new_producer_id_is_needed() {
        let mut sequences = Sequences::default();
        let first = sequences.assign(3, PRODUCER);
        sequences.lose(1);
        sequences.restart();
        assert!(!sequences.is_current(first) && !sequences.is_unresolved());
        assert_eq!(assign(&mut sequences, 1), (7, 1, 0));
        let last = ProducerId { id: 8, epoch: i16::MAX };
        let mut sequences = Sequences::default();
        sequences.assign(1, last);
        sequences.restart();
        assert!(!sequences.accepts(last));
        assert!(sequences.accepts(PRODUCER));
        assert_eq!(assign(&mut sequences, 1), (7, 0, 0));
    }
}
