//! Records of `__transaction_state` as values (Kafka: `TransactionLog`).

use std::mem;

use bytes::Bytes;
use klamm_base::codec::{DecodeError, Message, Reader};

use super::partitions::sorted;
use super::records::{TransactionLogKey, TransactionLogValue};
use crate::prefixed::{self, Written};

/// The only record type.
const TRANSACTION_LOG: i16 = 0;

/// State of a transactional id; a record without a value deletes it.
#[derive(Clone, Debug, PartialEq)]
pub struct TransactionRecord {
    pub transactional_id: String,
    pub value: Option<TransactionLogValue>,
}

impl TransactionRecord {
    /// Key and value; the version of the value follows the finalized feature `transaction.version`.
    pub fn encode(&self, transaction_version: i16) -> (Bytes, Option<Bytes>) {
        self.written(transaction_version)
    }

    /// Number of bytes that [`TransactionRecord::encode`] returns.
    pub fn encoded_size(&self, transaction_version: i16) -> usize {
        let (key, value): (usize, Option<usize>) = self.written(transaction_version);
        key + value.unwrap_or(0)
    }

    fn written<W: Written>(&self, transaction_version: i16) -> (W, Option<W>) {
        let key = TransactionLogKey { transactional_id: self.transactional_id.clone() };
        let version = transaction_version.clamp(0, 1);
        let value = self.value.clone().map(|value| match version {
            // Version 0 lacks these fields.
            0 => TransactionLogValue {
                previous_producer_id: -1,
                next_producer_id: -1,
                next_producer_epoch: -1,
                client_transaction_version: 0,
                ..value
            },
            _ => value,
        });
        (W::of(TRANSACTION_LOG, &key, 0), value.map(|value| W::of(version, &value, version)))
    }

    /// `None` for a record of another type, which Kafka ignores too.
    ///
    /// # Errors
    /// The bytes are not a record of a transaction.
    pub fn decode(key: &Bytes, value: Option<&Bytes>) -> Result<Option<TransactionRecord>, DecodeError> {
        let mut reader = Reader::new(key.clone());
        if reader.i16()? != TRANSACTION_LOG {
            return Ok(None);
        }
        let TransactionLogKey { transactional_id } = Message::decode(&mut reader, 0)?;
        let mut value: Option<TransactionLogValue> = value.map(prefixed::decode).transpose()?;
        if let Some(partitions) = value.as_mut().and_then(|value| value.transaction_partitions.as_mut()) {
            *partitions = sorted(mem::take(partitions));
        }
        Ok(Some(TransactionRecord { transactional_id, value }))
    }
}

#[cfg(test)]
mod tests {
    use super::super::partitions::missing;
    use super::super::records::PartitionsSchema;
    use super::*;

    fn topic(name: &str, partition_ids: &[i32]) -> PartitionsSchema {
        PartitionsSchema { topic: name.to_owned(), partition_ids: partition_ids.to_vec() }
    }

    #[test]
    fn partitions_are_known_in_the_order_in_which_kafka_stores_them() {
        let stored = vec![topic("open", &[4, 3, 0]), topic("__consumer_offsets", &[2]), topic("open", &[1])];
        let value = TransactionLogValue {
            transaction_partitions: Some(stored.clone()),
            ..TransactionLogValue::first(1, 60_000, 0)
        };
        let record = TransactionRecord { transactional_id: "id".to_owned(), value: Some(value) };
        let (key, value) = record.encode(2);
        let read =
            TransactionRecord::decode(&key, value.as_ref()).expect("a record").expect("of a transaction");
        let read = read.value.expect("a value");
        assert_eq!(read.partitions(), [topic("__consumer_offsets", &[2]), topic("open", &[0, 1, 3, 4])]);
        assert_eq!(missing(read.partitions(), &stored), []);
    }
}
