//! Transactions that begin in a log, until their coordinator has confirmed them (KIP-890; Kafka: `VerificationStateEntry`).
//!
//! 1. Before the first batch, [`ProducerState::begin_verification`]; then the coordinator is asked.
//! 2. [`ProducerState::check_verified`] takes the batch only with that verification.
//! 3. Each record and marker of the producer ends it.
//!
//! So a late confirmation does not open a transaction again that a marker has ended meanwhile. Such a transaction would
//! never end, and `read_committed` consumers would stop at it.

use std::collections::BTreeMap;

use klamm_records::{BatchHeader, NO_SEQUENCE};

use super::{ProducerEntry, ProducerError, ProducerState};

/// Maximum number in one log. Beyond it the oldest is given up, and its batch is refused.
const PENDING_MAX: usize = 1000;

/// Names one question to a coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verification(u64);

/// The verifications of a log.
#[derive(Debug, Default)]
pub(super) struct Verifications {
    last: u64,
    /// Verifications in progress, by producer id.
    pending: BTreeMap<i64, Pending>,
}

#[derive(Debug)]
struct Pending {
    verification: Verification,
    epoch: i16,
    /// Lowest sequence of all batches that were sent for this transaction. A later batch must not be appended before the
    /// first.
    lowest_sequence: i32,
    /// See [`Beginning::has_new_epoch`].
    has_new_epoch: bool,
    since_ms: i64,
}

/// A batch that may be the first of a transaction.
#[derive(Clone, Copy, Debug)]
pub struct Beginning {
    pub producer_id: i64,
    pub epoch: i16,
    /// [`NO_SEQUENCE`] if the coordinator of groups writes the batch.
    pub sequence: i32,
    /// Each transaction of the producer has an epoch of its own, so its first sequence in a log is 0.
    pub has_new_epoch: bool,
}

impl Verifications {
    pub(super) fn end(&mut self, producer_id: i64) {
        if !self.pending.is_empty() {
            self.pending.remove(&producer_id);
        }
    }

    pub(super) fn clear(&mut self) {
        self.pending.clear();
    }

    pub(super) fn remove_expired(&mut self, now_ms: i64, expiration_ms: i64) {
        self.pending.retain(|_, pending| now_ms.saturating_sub(pending.since_ms) < expiration_ms);
    }

    fn begin(&mut self, first: Beginning, now_ms: i64) -> Verification {
        let Beginning { producer_id, epoch, sequence, has_new_epoch } = first;
        if let Some(known) = self.pending.get_mut(&producer_id) {
            if epoch > known.epoch || (epoch == known.epoch && sequence < known.lowest_sequence) {
                known.epoch = epoch;
                known.lowest_sequence = sequence;
            }
            return known.verification;
        }
        if self.pending.len() >= PENDING_MAX {
            let oldest = self.pending.iter().min_by_key(|(_, pending)| pending.verification.0);
            let oldest = oldest.map(|(id, _)| *id);
            oldest.and_then(|id| self.pending.remove(&id));
        }
        self.last += 1;
        let verification = Verification(self.last);
        let pending =
            Pending { verification, epoch, lowest_sequence: sequence, has_new_epoch, since_ms: now_ms };
        self.pending.insert(producer_id, pending);
        verification
    }
}

impl ProducerState {
    /// Begins the verification of a transaction, or continues it. `None` when the transaction has records here, and needs
    /// none.
    ///
    /// # Errors
    /// [`ProducerError::InvalidEpoch`]
    pub fn begin_verification(
        &mut self,
        first: Beginning,
        now_ms: i64,
    ) -> Result<Option<Verification>, ProducerError> {
        let known = self.get(first.producer_id);
        check_not_fenced(known, first.producer_id, first.epoch)?;
        let is_open = has_open_transaction(known, first.epoch);
        Ok((!is_open).then(|| self.verifications.begin(first, now_ms)))
    }

    /// Checks that the transaction of a batch is open here, or has the `given` verification. Repeated batches need none.
    ///
    /// # Errors
    /// [`ProducerError`]
    pub fn check_verified(
        &self,
        header: &BatchHeader,
        given: Option<Verification>,
    ) -> Result<(), ProducerError> {
        let BatchHeader { producer_id, producer_epoch: epoch, base_sequence: sequence, .. } = *header;
        let known = self.get(producer_id);
        let is_repeated = known
            .is_some_and(|known| known.find_duplicate(epoch, sequence, header.last_sequence()).is_some());
        if is_repeated || has_open_transaction(known, epoch) {
            return Ok(());
        }
        check_not_fenced(known, producer_id, epoch)?;
        let pending = self.verifications.pending.get(&producer_id);
        let Some(pending) = pending.filter(|pending| given == Some(pending.verification)) else {
            return Err(ProducerError::NotVerified { producer_id });
        };
        if pending.lowest_sequence == NO_SEQUENCE {
            return Ok(());
        }
        let is_unknown = known.is_none_or(|known| known.batches().is_empty());
        let must_be_first = pending.has_new_epoch && is_unknown;
        match sequence > pending.lowest_sequence || (must_be_first && sequence != 0) {
            true => {
                Err(ProducerError::OutOfOrderSequence { producer_id, sequence, last_sequence: NO_SEQUENCE })
            }
            false => Ok(()),
        }
    }

    /// Checks the marker of a transaction that has an epoch of its own: the marker has the next epoch. The same marker may
    /// come again after its transaction has ended (KAFKA-19999).
    ///
    /// # Errors
    /// [`ProducerError::InvalidEpoch`]
    pub fn check_marker_with_new_epoch(&self, producer_id: i64, epoch: i16) -> Result<(), ProducerError> {
        let Some(known) = self.get(producer_id) else { return Ok(()) };
        let is_again =
            epoch == known.epoch && (known.current_txn_first_offset.is_none() || epoch == i16::MAX);
        match epoch > known.epoch || is_again {
            true => Ok(()),
            false => Err(ProducerError::InvalidEpoch { producer_id, epoch, current_epoch: known.epoch }),
        }
    }
}

fn has_open_transaction(known: Option<&ProducerEntry>, epoch: i16) -> bool {
    known.is_some_and(|known| known.current_txn_first_offset.is_some() && known.epoch == epoch)
}

fn check_not_fenced(
    known: Option<&ProducerEntry>,
    producer_id: i64,
    epoch: i16,
) -> Result<(), ProducerError> {
    match known {
        Some(known) if epoch < known.epoch => {
            Err(ProducerError::InvalidEpoch { producer_id, epoch, current_epoch: known.epoch })
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use klamm_records::Attributes;

    use super::*;
    use crate::offset::LogOffset;
    use crate::producer::Checked;
    use crate::producer::check::{Marker, Strictness};

    const ID: i64 = 9;

    fn batch(epoch: i16, sequence: i32) -> BatchHeader {
        BatchHeader {
            base_offset: 0,
            length: 100,
            partition_leader_epoch: 0,
            magic: 2,
            crc: 0,
            attributes: Attributes(Attributes::TRANSACTIONAL),
            last_offset_delta: 0,
            base_timestamp: 5,
            max_timestamp: 5,
            producer_id: ID,
            producer_epoch: epoch,
            base_sequence: sequence,
            record_count: 1,
        }
    }

    fn begin(state: &mut ProducerState, epoch: i16, sequence: i32) -> Option<Verification> {
        let first = Beginning { producer_id: ID, epoch, sequence, has_new_epoch: true };
        state.begin_verification(first, 0).expect("the epoch is current")
    }

    fn append(state: &mut ProducerState, header: &BatchHeader, given: Option<Verification>) -> bool {
        if state.check_verified(header, given).is_err() {
            return false;
        }
        let place = LogOffset::offset_only(state.end_offset());
        let Ok(checked) = state.check_data(header, place, Strictness::Client) else { return false };
        if let Checked::New(update) = checked {
            state.apply(update);
            state.set_end_offset(place.offset + 1);
        }
        true
    }

    fn end(state: &mut ProducerState, epoch: i16) {
        let marker = Marker { commit: true, coordinator_epoch: 0, timestamp: 6 };
        let header = BatchHeader { producer_epoch: epoch, base_sequence: -1, ..batch(0, 0) };
        let offset = state.end_offset();
        let update = state.check_marker(&header, marker, offset, Strictness::Coordinator).expect("valid");
        state.apply(update);
        state.set_end_offset(offset + 1);
    }

    #[test]
    fn only_the_first_batch_needs_a_verification() {
        let mut state = ProducerState::default();
        assert!(!append(&mut state, &batch(0, 0), None));
        let verified = begin(&mut state, 0, 0);
        assert!(verified.is_some() && append(&mut state, &batch(0, 0), verified));
        assert_eq!(begin(&mut state, 0, 1), None);
        assert!(append(&mut state, &batch(0, 1), None));
        assert!(append(&mut state, &batch(0, 0), None), "a repeated batch");
    }

    #[test]
    fn a_verification_from_before_a_marker_is_worth_nothing() {
        let mut state = ProducerState::default();
        let old = begin(&mut state, 0, 0);
        end(&mut state, 1);
        assert!(!append(&mut state, &batch(1, 0), old));
        let new = begin(&mut state, 1, 0);
        assert!(old != new && !append(&mut state, &batch(1, 0), old));
        assert!(append(&mut state, &batch(1, 0), new));
        end(&mut state, 2);
        assert!(!append(&mut state, &batch(2, 0), new));
        let fenced = ProducerError::InvalidEpoch { producer_id: ID, epoch: 1, current_epoch: 2 };
        assert_eq!(state.check_verified(&batch(1, 1), new), Err(fenced));
    }

    #[test]
    fn a_later_batch_does_not_come_before_an_earlier_one() {
        let mut state = ProducerState::default();
        let verified = begin(&mut state, 0, 0);
        assert_eq!(begin(&mut state, 0, 3), verified);
        assert!(!append(&mut state, &batch(0, 3), verified));
        assert!(append(&mut state, &batch(0, 0), verified));
        let mut state = ProducerState::default();
        let verified = begin(&mut state, 0, 3);
        assert!(!append(&mut state, &batch(0, 3), verified), "the first batch of an epoch has sequence 0");
    }

    #[test]
    fn a_marker_has_the_next_epoch_unless_it_comes_again() {
        let mut state = ProducerState::default();
        let verified = begin(&mut state, 4, 0);
        assert!(append(&mut state, &batch(4, 0), verified));
        let old = ProducerError::InvalidEpoch { producer_id: ID, epoch: 4, current_epoch: 4 };
        assert_eq!(state.check_marker_with_new_epoch(ID, 4), Err(old));
        assert_eq!(state.check_marker_with_new_epoch(ID, 5), Ok(()));
        end(&mut state, 5);
        assert_eq!(state.check_marker_with_new_epoch(ID, 5), Ok(()));
        assert!(state.check_marker_with_new_epoch(ID, 4).is_err());
    }

    #[test]
    fn beyond_the_maximum_the_oldest_is_given_up() {
        let mut state = ProducerState::default();
        let verified = begin(&mut state, 0, 0);
        for producer_id in 100..100 + PENDING_MAX as i64 {
            let first = Beginning { producer_id, epoch: 0, sequence: 0, has_new_epoch: false };
            assert!(state.begin_verification(first, 0).is_ok());
        }
        assert_eq!(state.verifications.pending.len(), PENDING_MAX);
        assert!(!append(&mut state, &batch(0, 0), verified));
        state.remove_expired(10, 10);
        assert!(state.verifications.pending.is_empty());
    }
}
