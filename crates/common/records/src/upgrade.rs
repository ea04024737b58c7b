//! Converts messages of magic 0 and 1 into a batch of magic 2, the only format that compaction writes (Kafka:
//! `MemoryRecords.filterTo`).

use bytes::Bytes;

use crate::{
    BatchBuilder, BatchOptions, Compression, CompressionType, LegacyBatch, Limits, RecordFault, Scratch,
};

impl LegacyBatch<'_> {
    /// The records as a batch of magic 2 with the same codec.
    ///
    /// # Errors
    /// [`RecordFault`]: the messages cannot be read.
    pub fn upgrade(&self, limits: &Limits, scratch: &mut Scratch) -> Result<Bytes, RecordFault> {
        let inner = self.decompress(limits, scratch)?;
        let records = match &inner {
            Some(plain) => self.inner_records(plain)?,
            None => vec![self.record()?],
        };
        let mut builder = BatchBuilder::new(BatchOptions {
            base_offset: records[0].offset,
            compression: Compression::of(self.codec().unwrap_or(CompressionType::None)),
            timestamp_type: self.timestamp_type(),
            log_append_time_ms: self.timestamp(),
            ..BatchOptions::default()
        });
        for record in records {
            let added = builder.append_at(record.offset, record.timestamp, record.key, record.value, &[]);
            added.map_err(RecordFault::Unfit)?;
        }
        Ok(builder.build(scratch))
    }
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;

    use super::*;
    use crate::codec::compress;
    use crate::{BatchView, NO_TIMESTAMP};

    const LOG_APPEND_TIME: u8 = 8;

    fn message(magic: u8, attributes: u8, offset: i64, timestamp: i64, value: &[u8]) -> Vec<u8> {
        let mut body = vec![magic, attributes];
        if magic > 0 {
            body.extend(timestamp.to_be_bytes());
        }
        body.extend([0, 0, 0, 1, b'k']);
        body.extend((value.len() as i32).to_be_bytes());
        body.extend(value);
        let size = 4 + body.len() as i32;
        // The upgrade ignores the checksum.
        [&offset.to_be_bytes()[..], &size.to_be_bytes(), &[0; 4], &body].concat()
    }

    /// Offset and timestamp of each record.
    fn upgraded(bytes: &[u8]) -> Vec<(i64, i64)> {
        let old = LegacyBatch::parse(bytes).unwrap();
        let mut scratch = Scratch::default();
        let new = old.upgrade(&Limits::default(), &mut scratch).unwrap();
        let view = BatchView::parse(&new).unwrap();
        view.check_crc().unwrap();
        let header = view.header();
        assert_eq!((header.last_offset(), header.max_timestamp), (old.offset(), old.timestamp()));
        assert_eq!((header.codec(), header.attributes.timestamp_type()), (old.codec(), old.timestamp_type()));
        let mut records = view.records(&mut scratch, &Limits::default()).unwrap();
        let mut found = Vec::new();
        while let Some(record) = records.next() {
            let record = record.unwrap();
            assert_eq!((record.key, record.value), (Some(&b"k"[..]), Some(&b"v"[..])));
            found.push((record.offset, record.timestamp));
        }
        found
    }

    #[test]
    fn records_keep_their_offsets_and_timestamps() {
        assert_eq!(upgraded(&message(0, 0, 7, 0, b"v")), [(7, NO_TIMESTAMP)]);
        assert_eq!(upgraded(&message(1, 0, 7, 55, b"v")), [(7, 55)]);
        // Compaction has left a gap.
        let inner = [message(1, 0, 0, 50, b"v"), message(1, 0, 2, 60, b"v")].concat();
        let mut set = BytesMut::new();
        compress(Compression::of(CompressionType::Gzip), &inner, &mut Scratch::default(), &mut set);
        let gzip = CompressionType::Gzip.id();
        assert_eq!(upgraded(&message(1, gzip, 12, 60, &set)), [(10, 50), (12, 60)]);
        assert_eq!(upgraded(&message(1, gzip | LOG_APPEND_TIME, 12, 70, &set)), [(10, 70), (12, 70)]);
    }
}
