//! Which batches without records a consumer gets.
//!
//! Some clients advance only over records. KafkaJS repeats a fetch for ever if its response has only empty batches.
//!
//! | Empty batch | A consumer gets it |
//! |---|---|
//! | a placeholder, which Kafka's log would not have | only as the last batch |
//! | the last batch of a producer, which Kafka keeps too | together with the next batch that has records, or if none follows |
//! | the last batch that the consumer may read | always, because other clients need it to reach the end of the log |

use super::read::FoundBatch;
use super::{LogView, ReadError};
use crate::epochs::EpochEntry;
use crate::fault::LogFault;
use crate::format::file_name::FileKind;
use crate::offset::LogOffset;
use crate::segment::verify::check_order;

/// After this number of batches without a gap, a search assumes that the rest of the log was never compacted.
const BATCHES_WITHOUT_GAP_MAX: u32 = 200;

impl LogView {
    /// The batch with which a consumer's read begins, if the one at its offset is `empty`.
    pub(super) fn first_for_consumer(
        &self,
        empty: FoundBatch,
        max_bytes: u32,
        upper: LogOffset,
    ) -> Result<FoundBatch, LogFault> {
        let mut first = empty;
        let mut last = empty;
        for (index, segment) in self.segments.iter().enumerate().skip(empty.index) {
            let position = if index == empty.index { empty.head.end() } else { 0 };
            segment.walk(position, self.limit(segment, upper), |head| {
                check_order(segment.base_offset(), head, last.head.last_offset + 1)
                    .map_err(|why| LogFault::malformed(segment.path(FileKind::Log), why))?;
                let next = FoundBatch { index, head: *head };
                if last.head.is_epoch_placeholder() {
                    first = next;
                }
                last = next;
                Ok(head.is_empty())
            })?;
            if !last.head.is_empty() {
                let fits = last.index == first.index && last.head.end() - first.head.position <= max_bytes;
                return Ok(if fits { first } else { last });
            }
        }
        Ok(first)
    }

    /// Looks for placeholders where they usually are, without reading the whole log: at the beginnings of these epochs, and
    /// among the gaps with which the dirty part of a copy begins. Any others are found when they are first read.
    ///
    /// # Errors
    /// [`ReadError`]
    pub fn find_placeholders(&self, epochs: &[EpochEntry], checkpoint: Option<i64>) -> Result<(), ReadError> {
        let starts =
            epochs.iter().filter(|entry| entry.epoch > 0).map(|entry| entry.start_offset.max(self.log_start));
        for start in starts {
            if let Some(FoundBatch { index, head }) = self.explained(self.first_batch(start, self.written))? {
                self.segments[index].note_placeholder(&head);
            }
        }
        self.explained(self.find_placeholders_among_gaps(self.first_dirty(checkpoint)))
    }

    /// A link or a restore copies the placeholders of its source, but gives them its own leader epoch.
    fn find_placeholders_among_gaps(&self, mut offset: i64) -> Result<(), ReadError> {
        let Some(first) = self.first_batch(offset, self.written)? else { return Ok(()) };
        let mut without_gap = 0;
        for (index, segment) in self.segments.iter().enumerate().skip(first.index) {
            let position = if index == first.index { first.head.position } else { 0 };
            segment.walk(position, self.limit(segment, self.written), |head| {
                segment.note_placeholder(head);
                // Batches of magic 0 and 1 show only their last offset.
                let follows_gap = head.magic == 2 && head.base_offset > offset;
                without_gap = if follows_gap || head.is_empty() { 0 } else { without_gap + 1 };
                offset = head.last_offset.saturating_add(1);
                Ok(without_gap < BATCHES_WITHOUT_GAP_MAX)
            })?;
            if without_gap >= BATCHES_WITHOUT_GAP_MAX {
                break;
            }
        }
        Ok(())
    }

    /// The offset after each known placeholder that compaction could remove, in order. The last batch below the high
    /// watermark always stays.
    pub fn placeholder_ends(&self, high_watermark: i64) -> Vec<i64> {
        let ends = self.segments.iter().flat_map(|segment| segment.placeholder_ends());
        ends.filter(|end| self.log_start < *end && *end < high_watermark).collect()
    }
}

#[cfg(test)]
mod tests {
    use klamm_records::compact::{emptied, epoch_placeholder};
    use klamm_records::{
        BatchBuilder, BatchHeader, BatchOptions, Batches, EndTxnMarker, Scratch, end_txn_batch,
    };

    use crate::testing::{NOW_MS, Subject};
    use crate::{AbortedTransaction, AppendOrigin, LogConfig, LogOffset, LogRead};

    const ALL: u32 = 1 << 20;

    /// A log with a batch at each offset: `r` has a record, `p` is a placeholder, and `e` is the emptied batch of a
    /// producer. `|` begins a segment.
    fn log_of(batches: &str) -> Subject {
        let mut subject = Subject::with(LogConfig { compact: true, ..LogConfig::default() });
        for kind in batches.chars() {
            let base_offset = subject.log.ends().assigned.offset;
            let (header, record) = subject.batch("v", (kind == 'e').then_some(0));
            let header = BatchHeader { base_offset, partition_leader_epoch: 0, ..header };
            let bytes = match kind {
                'r' => record,
                'p' => epoch_placeholder(&header),
                'e' => emptied(&header),
                _ => {
                    let roll = subject.log.roll(base_offset, NOW_MS).unwrap();
                    subject.writer.submit(roll, ());
                    continue;
                }
            };
            let header =
                BatchHeader { base_offset, partition_leader_epoch: 0, ..BatchHeader::parse(&bytes).unwrap() };
            subject.submit_from(AppendOrigin::Replication, (header, bytes), false);
            subject.work().unwrap();
        }
        subject
    }

    fn offsets(read: LogRead) -> Vec<i64> {
        let bytes = read.slice.unwrap().to_vec().unwrap();
        Batches::new(&bytes).map_while(Result::ok).map(|batch| batch.last_offset()).collect()
    }

    /// The offsets of the batches in each response to a consumer that reads the log from its start.
    fn responses(subject: &Subject, max_bytes: u32) -> Vec<Vec<i64>> {
        let view = subject.log.view();
        let mut responses = Vec::new();
        let mut offset = 0;
        while offset < view.written().offset {
            let batches = offsets(view.read_for_consumer(offset, max_bytes, view.written(), true).unwrap());
            offset = batches.last().unwrap() + 1;
            responses.push(batches);
        }
        responses
    }

    #[test]
    fn a_consumer_gets_no_placeholder_and_no_response_of_empty_batches_before_a_record() {
        let cases: [(&str, u32, &[&[i64]]); 11] = [
            ("p|r", ALL, &[&[1]]),
            ("pp|p|prr", ALL, &[&[4, 5]]),
            ("rrprppr", ALL, &[&[0, 1, 3, 6]]),
            ("rprr", 150, &[&[0], &[2], &[3]]),
            ("errer", ALL, &[&[0, 1, 2, 3, 4]]),
            ("re|er", ALL, &[&[0, 1], &[2, 3]]),
            ("e|e|r", ALL, &[&[2]]),
            ("eper", ALL, &[&[2, 3]]),
            ("eer", 150, &[&[2]]),
            ("rpp|p", ALL, &[&[0], &[3]]),
            ("r|ee", ALL, &[&[0], &[1, 2]]),
        ];
        for (batches, max_bytes, expected) in cases {
            let mut subject = log_of(batches);
            assert_eq!(responses(&subject, max_bytes), expected, "{batches}");
            let (recovered, _) = Subject::opened(subject.disk.fork(), subject.config.clone(), false);
            assert_eq!(responses(&recovered, max_bytes), expected, "{batches} after a crash");
            subject.log.close().unwrap();
            let (reopened, _) = subject.reopen(true);
            assert_eq!(responses(&reopened, max_bytes), expected, "{batches} after a clean stop");
        }
    }

    #[test]
    fn a_consumer_does_not_pass_its_bound_in_search_of_a_record() {
        let view = log_of("pp|r").log.view();
        assert_eq!(offsets(view.read_for_consumer(0, ALL, LogOffset::offset_only(2), true).unwrap()), [1]);
    }

    #[test]
    fn an_aborted_transaction_after_many_placeholders_is_listed() {
        let mut subject = log_of(&format!("r{}", "p".repeat(200)));
        let options = BatchOptions {
            producer_id: 7,
            producer_epoch: 0,
            base_sequence: 0,
            transactional: true,
            ..BatchOptions::default()
        };
        let mut builder = BatchBuilder::new(options);
        builder.append(NOW_MS, None, Some(b"aborted"), &[]).unwrap();
        let marker = end_txn_batch(7, 0, NOW_MS, false, EndTxnMarker { coordinator_epoch: 0 });
        for bytes in [builder.build(&mut Scratch::default()), marker] {
            subject.submit_from(
                AppendOrigin::Coordinator,
                (BatchHeader::parse(&bytes).unwrap(), bytes),
                false,
            );
        }
        subject.work().unwrap();
        let view = subject.log.view();
        let read = view.read_for_consumer(0, ALL, view.written(), true).unwrap();
        let aborted = view.aborted_transactions(&read, view.written().offset).unwrap();
        assert_eq!(aborted, [AbortedTransaction { producer_id: 7, first_offset: 201 }]);
        assert_eq!(offsets(read), [0, 201, 202]);
    }

    #[test]
    fn the_placeholders_of_a_copy_are_found_after_a_start_without_reading_all_of_it() {
        let stretch = "r".repeat(150);
        let mut subject = log_of(&format!("{stretch}p{stretch}|p{stretch}{stretch}pr"));
        subject.log.close().unwrap();
        let view = subject.reopen(true).0.log.view();
        view.find_placeholders(&[], None).unwrap();
        assert_eq!(view.placeholder_ends(604), [151, 302]);
        view.read(302, ALL, view.written(), true).unwrap();
        assert_eq!(view.placeholder_ends(604), [151, 302, 603]);
    }

    #[test]
    fn a_copy_gets_every_batch() {
        let view = log_of("prper").log.view();
        assert_eq!(offsets(view.read(0, ALL, view.written(), true).unwrap()), [0, 1, 2, 3, 4]);
    }

    #[test]
    fn a_waiting_reader_does_not_continue_over_a_placeholder() {
        let view = log_of("rpr").log.view();
        let read_from = |offset| view.read_from(view.locate(offset).unwrap(), ALL, view.written());
        assert!(read_from(0).is_none() && read_from(1).is_none());
        assert_eq!(offsets(read_from(2).unwrap()), [2]);
    }
}
