//! Metrics of a shard.

use std::collections::BTreeMap;

use super::shard::TransactionShard;
use super::transitions::status;

/// The transactional ids of one shard, or of several.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TransactionMetrics {
    /// Number of ids by state, named as in ListTransactions.
    pub ids: BTreeMap<&'static str, u64>,
    /// Transactions with partitions that have refused the marker.
    pub refused_markers: u64,
    /// Transactions whose markers are written, while the log has no record of it yet.
    pub incomplete: u64,
}

impl TransactionShard {
    /// Adds the metrics of this shard.
    pub fn count(&self, metrics: &mut TransactionMetrics) {
        for transaction in self.all() {
            *metrics.ids.entry(status::name(transaction.value.transaction_status)).or_default() += 1;
            metrics.refused_markers += u64::from(transaction.has_refused_markers());
            metrics.incomplete += u64::from(transaction.is_incomplete());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::record::TransactionRecord;
    use super::super::records::{PartitionsSchema, TransactionLogValue};
    use super::*;
    use crate::shard::CoordinatorShard;

    #[test]
    fn ids_are_counted_by_state() {
        let mut shard = TransactionShard::default();
        let open = TransactionLogValue::first(1, 60_000, 0).add(
            &[PartitionsSchema { topic: "t".to_owned(), partition_ids: vec![0] }],
            2,
            0,
        );
        let values = [open.clone(), open.prepare_end(true, 2, None, 0), open.prepare_abort(2, 0).complete(0)];
        for (number, value) in values.into_iter().enumerate() {
            let record = TransactionRecord { transactional_id: number.to_string(), value: Some(value) };
            shard.replay(0, None, record, 0);
        }
        let mut metrics = TransactionMetrics::default();
        shard.count(&mut metrics);
        assert_eq!(metrics.ids, BTreeMap::from([("CompleteAbort", 1), ("Ongoing", 1), ("PrepareCommit", 1)]));
        assert_eq!((metrics.refused_markers, metrics.incomplete), (0, 0));
    }
}
