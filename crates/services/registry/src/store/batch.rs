//! Records of the registry as record batches.

use std::hash::{DefaultHasher, Hash, Hasher};

use bytes::Bytes;
use klamm_records::header::increment_sequence;
use klamm_records::{
    AnyBatch, BatchBuilder, BatchFault, BatchHeader, BatchOptions, Batches, Limits, RecordFault, Scratch,
};

use super::fault::StoreFault;
use super::fence::{PRODUCER_ID, Seen, Stamp};

/// Maximum size of a batch after decompression.
const DECOMPRESSED_BYTES_MAX: u64 = 256 << 20;

/// The key and the value of a record.
pub type Record = (Bytes, Option<Bytes>);

/// One batch of the log.
pub struct Batch {
    /// The records with their offsets. Transaction markers and records without a key are left out.
    pub records: Vec<(i64, Record)>,
    pub next_offset: i64,
    /// What the fence needs to know about the batch, if one of Klamm's writers has sent it.
    pub seen: Option<Seen>,
}

pub fn fingerprint<'a>(records: impl IntoIterator<Item = &'a Record>) -> u64 {
    let mut hasher = DefaultHasher::new();
    records.into_iter().for_each(|record| record.hash(&mut hasher));
    hasher.finish()
}

/// `records` must not be empty.
pub fn encode(records: &[Record], stamp: Stamp, now_ms: i64) -> Result<Bytes, StoreFault> {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.set_producer(PRODUCER_ID, stamp.epoch, stamp.sequence);
    for (key, value) in records {
        let appended = builder.append(now_ms, Some(key), value.as_deref(), &[]);
        appended
            .map_err(|fault| StoreFault::Batch(format!("the records do not fit into a batch: {fault}")))?;
    }
    Ok(builder.build(&mut Scratch::new()))
}

/// The whole batches of a response. Its last batch may be cut off.
pub fn decode(bytes: &[u8]) -> impl Iterator<Item = Result<Batch, StoreFault>> {
    let mut scratch = Scratch::new();
    let whole = Batches::new(bytes).filter(|batch| !matches!(batch, Err(BatchFault::Truncated { .. })));
    whole.map(move |batch| {
        let batch = batch.map_err(|fault| StoreFault::Batch(format!("a batch is damaged: {fault}")))?;
        let header = batch.header();
        let damaged = |fault: String| {
            StoreFault::Batch(format!("the batch at offset {} is damaged: {fault}", header.base_offset))
        };
        batch.check_crc().map_err(|fault| damaged(fault.to_string()))?;
        let records = records(batch, &mut scratch).map_err(|fault| damaged(fault.to_string()))?;
        Ok(Batch { seen: seen(&header, &records), next_offset: header.next_offset(), records })
    })
}

fn records(batch: AnyBatch<'_>, scratch: &mut Scratch) -> Result<Vec<(i64, Record)>, RecordFault> {
    let limits = Limits { decompressed_bytes_max: DECOMPRESSED_BYTES_MAX, ..Limits::default() };
    let mut records = Vec::new();
    let mut add = |offset, key: Option<&[u8]>, value: Option<&[u8]>| {
        records.extend(
            key.map(|key| (offset, (Bytes::copy_from_slice(key), value.map(Bytes::copy_from_slice)))),
        );
    };
    match batch {
        AnyBatch::V2(batch) if batch.header().attributes.is_control() => {}
        AnyBatch::V2(batch) => {
            let mut reader = batch.records(scratch, &limits)?;
            while let Some(record) = reader.next().transpose()? {
                add(record.offset, record.key, record.value);
            }
        }
        AnyBatch::Legacy(batch) => {
            let plain = batch.decompress(&limits, scratch)?;
            let all = match &plain {
                Some(plain) => batch.inner_records(plain)?,
                None => vec![batch.record()?],
            };
            all.into_iter().for_each(|record| add(record.offset, record.key, record.value));
        }
    }
    Ok(records)
}

fn seen(header: &BatchHeader, records: &[(i64, Record)]) -> Option<Seen> {
    let is_whole = i64::from(header.record_count) == i64::from(header.last_offset_delta) + 1;
    (header.producer_id == PRODUCER_ID).then(|| Seen {
        stamp: Stamp { epoch: header.producer_epoch, sequence: header.base_sequence },
        next_sequence: increment_sequence(header.last_sequence(), 1),
        fingerprint: is_whole.then(|| fingerprint(records.iter().map(|(_, record)| record))),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_is_recognised_and_damage_is_noticed() {
        let records = [("a".into(), Some("1".into())), ("b".into(), None)];
        let stamp = Stamp { epoch: 3, sequence: i32::MAX };
        let mut bytes = encode(&records, stamp, 1).expect("small").to_vec();
        let cut_off = [&bytes[..], &bytes[..bytes.len() - 1]].concat();
        let batches: Vec<Batch> = decode(&cut_off).map(|batch| batch.expect("intact")).collect();
        let [Batch { seen: Some(seen), next_offset: 2, .. }] = batches[..] else { panic!("one batch") };
        assert_eq!(
            (seen.stamp, seen.next_sequence, seen.fingerprint),
            (stamp, 1, Some(fingerprint(&records)))
        );
        *bytes.last_mut().expect("not empty") ^= 1;
        assert!(matches!(decode(&bytes).next(), Some(Err(StoreFault::Batch(_)))));
    }
}
