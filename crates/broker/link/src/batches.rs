//! The batches of a source as the target stores them.
//!
//! They keep their offsets and their bytes, with three exceptions: a producer id gets the link's tag, magic 0 and 1
//! become magic 2, and the log writes its own leader epoch.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use klamm_records::{
    AnyBatch, Attributes, BatchFault, BatchHeader, Limits, NO_PARTITION_LEADER_EPOCH, NO_PRODUCER_EPOCH,
    NO_PRODUCER_ID, NO_SEQUENCE, NO_TIMESTAMP, Scratch, patch,
};

use crate::fault::Fault;
use crate::producer_id;

/// Offsets from here on are refused, so that the log can continue after the batches.
const OFFSET_MAX: i64 = 1 << 62;

/// One whole batch of magic 2.
#[derive(Clone, Debug)]
pub struct Batch {
    pub header: BatchHeader,
    pub bytes: Bytes,
}

/// Splits the records of a fetch into batches for the target. `offsets` leads from the offset of the fetch to the
/// source's high watermark. A batch that is cut off or damaged ends the list, so that the next fetch begins with it.
///
/// # Errors
/// The first batch is damaged.
pub fn prepare(
    mut records: Bytes,
    offsets: Range<i64>,
    tag: i32,
    limits: &Limits,
    scratch: &mut Scratch,
) -> Result<Vec<Batch>, Fault> {
    let mut batches = Vec::<Batch>::new();
    let damage = loop {
        match take_batch(&mut records, limits, scratch) {
            Ok(Some(batch)) => batches.push(with_tag(batch, tag)),
            Ok(None) => break None,
            Err(cause) => break Some(cause),
        }
    };
    let misplaced = first_misplaced(&batches, &offsets).and_then(|index| batches.drain(index..).next());
    let claim = |Batch { header, .. }| {
        format!("it claims the offsets {} to {}", header.base_offset, header.last_offset())
    };
    match misplaced.map(claim).or(damage) {
        Some(cause) if batches.is_empty() => Err(Fault::Damaged { offset: offsets.start, cause }),
        _ => Ok(batches),
    }
}

/// Removes the first batch from `records`; `None` if it is cut off.
fn take_batch(records: &mut Bytes, limits: &Limits, scratch: &mut Scratch) -> Result<Option<Batch>, String> {
    let batch = match AnyBatch::parse(records) {
        Ok(batch) => batch,
        Err(BatchFault::Truncated { .. }) => return Ok(None),
        Err(fault) => return Err(fault.to_string()),
    };
    batch.check_crc().map_err(|fault| fault.to_string())?;
    let upgraded = match &batch {
        AnyBatch::V2(_) => None,
        AnyBatch::Legacy(legacy) => Some(legacy.upgrade(limits, scratch).map_err(|fault| fault.to_string())?),
    };
    let taken = records.split_to(batch.size_in_bytes());
    let bytes = upgraded.unwrap_or(taken);
    let header = BatchHeader::parse(&bytes).map_err(|fault| fault.to_string())?;
    Ok(Some(Batch { header, bytes }))
}

/// The index of the first batch whose base offset may be damaged; the checksum does not cover it.
fn first_misplaced(batches: &[Batch], offsets: &Range<i64>) -> Option<usize> {
    let mut end = 0;
    let mut follows_gap = false;
    for (index, Batch { header, .. }) in batches.iter().enumerate() {
        if header.base_offset < end {
            // After a gap, the previous batch may be the one that is too far ahead.
            return Some(index - usize::from(follows_gap));
        }
        follows_gap = header.base_offset > end.max(offsets.start);
        let is_too_far =
            header.base_offset >= OFFSET_MAX || (follows_gap && header.next_offset() > offsets.end);
        if is_too_far || header.last_offset_delta < 0 {
            return Some(index);
        }
        end = header.next_offset();
    }
    None
}

fn with_tag(batch: Batch, tag: i32) -> Batch {
    let producer_id = producer_id::tagged(batch.header.producer_id, tag);
    if producer_id == batch.header.producer_id {
        return batch;
    }
    with_producer(BytesMut::from(&batch.bytes[..]), BatchHeader { producer_id, ..batch.header })
}

/// Writes the producer of `header` and the checksum.
fn with_producer(mut bytes: BytesMut, header: BatchHeader) -> Batch {
    patch::set_producer(&mut bytes, header.producer_id, header.producer_epoch, header.base_sequence);
    Batch { header: bytes.first_chunk().map_or(header, BatchHeader::read), bytes: bytes.freeze() }
}

/// A batch without records that moves the end of a log to `end`, where the source has no batch before that offset.
pub fn filler(end: i64) -> Batch {
    let header = BatchHeader {
        base_offset: end - 1,
        length: (BatchHeader::SIZE - BatchHeader::LOG_OVERHEAD) as i32,
        partition_leader_epoch: NO_PARTITION_LEADER_EPOCH,
        magic: 2,
        crc: 0,
        attributes: Attributes::default(),
        last_offset_delta: 0,
        base_timestamp: NO_TIMESTAMP,
        max_timestamp: NO_TIMESTAMP,
        producer_id: NO_PRODUCER_ID,
        producer_epoch: NO_PRODUCER_EPOCH,
        base_sequence: NO_SEQUENCE,
        record_count: 0,
    };
    let mut bytes = [0; BatchHeader::SIZE];
    header.write(&mut bytes);
    with_producer(BytesMut::from(&bytes[..]), header)
}

/// Whether batches that follow `end` leave out an offset.
pub fn have_gaps(batches: &[Batch], mut end: i64) -> bool {
    batches.iter().any(|Batch { header, .. }| {
        let follows = std::mem::replace(&mut end, header.next_offset()) == header.base_offset;
        !follows || header.record_count <= header.last_offset_delta
    })
}

#[cfg(test)]
pub(crate) mod tests {
    use klamm_records::{BatchBuilder, BatchOptions, BatchView};

    use super::*;

    /// A batch of the producer 7 with records at these offsets.
    pub fn batch(records: &[(i64, &str)]) -> Batch {
        let base_offset = records[0].0;
        let options = BatchOptions { base_offset, producer_id: 7, producer_epoch: 0, ..Default::default() };
        let mut builder = BatchBuilder::new(options);
        for (offset, value) in records {
            builder.append_at(*offset, 1_000, None, Some(value.as_bytes()), &[]).unwrap();
        }
        let bytes = builder.build(&mut Scratch::new());
        Batch { header: BatchHeader::parse(&bytes).unwrap(), bytes }
    }

    fn prepared(parts: &[&[u8]]) -> Result<Vec<Batch>, Fault> {
        prepare(parts.concat().into(), 5..20, producer_id::tag_of(1), &Limits::default(), &mut Scratch::new())
    }

    #[test]
    fn a_copied_batch_has_a_tagged_producer_and_a_right_checksum() {
        let second = batch(&[(6, "b")]).bytes;
        let batches = prepared(&[&batch(&[(5, "a")]).bytes, &second[..second.len() - 1]]).unwrap();
        let [Batch { header, bytes }] = &batches[..] else { panic!("the second batch is cut off") };
        let view = BatchView::parse(bytes).unwrap();
        assert_eq!((view.header(), view.check_crc()), (header, Ok(())));
        assert_eq!(header.producer_id, producer_id::tagged(7, producer_id::tag_of(1)));
    }

    #[test]
    fn the_batches_before_a_damaged_one_are_copied() {
        let first = batch(&[(5, "a")]).bytes;
        let mut damaged = batch(&[(6, "b")]).bytes.to_vec();
        *damaged.last_mut().unwrap() ^= 1;
        assert_eq!(prepared(&[&first, &damaged]).unwrap().len(), 1);
        assert_eq!(prepared(&[&first, &first]).unwrap().len(), 1);
        assert!(matches!(prepared(&[&damaged]), Err(Fault::Damaged { offset: 5, .. })));
    }

    #[test]
    fn a_batch_whose_offset_has_jumped_is_not_copied() {
        let [first, jumped, third, beyond] = [5, 14, 7, 22].map(|offset| batch(&[(offset, "a")]).bytes);
        assert_eq!(prepared(&[&first, &jumped]).unwrap().len(), 2);
        assert_eq!(prepared(&[&first, &jumped, &third]).unwrap().len(), 1);
        assert_eq!(prepared(&[&first, &beyond]).unwrap().len(), 1);
        assert!(matches!(prepared(&[&jumped, &third]), Err(Fault::Damaged { offset: 5, .. })));
    }

    #[test]
    fn gaps_are_found_before_between_and_inside_batches() {
        let whole = [batch(&[(5, "a"), (6, "b")]), batch(&[(7, "c")])];
        assert!(!have_gaps(&whole, 5) && have_gaps(&whole, 4));
        assert!(have_gaps(&[batch(&[(5, "a")]), batch(&[(7, "c")])], 5));
        assert!(have_gaps(&[batch(&[(5, "a"), (7, "c")])], 5));
        assert!(have_gaps(&[filler(6)], 5));
        assert_eq!(BatchView::parse(&filler(6).bytes).unwrap().check_crc(), Ok(()));
    }
}
