//! Metrics of tiered storage. They are kept apart from those of partitions, which stay small on a broker without it.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::Partition;
use klamm_node_data::partitions::remote::{BackupReport, RemoteCounts};
use klamm_node_data::partitions::tiered::TieredRole;

use crate::copy::is_delayed;

/// The tiered storage of a broker.
#[derive(Clone, Debug, Default)]
pub struct TieringMetrics {
    /// Of all topics. The counters include partitions that the broker no longer has.
    pub total: RemoteSums,
    /// The tiered topics, and deleted ones whose segments this broker is deleting.
    pub topics: BTreeMap<Arc<str>, RemoteSums>,
    /// The tiered partitions that this broker leads.
    pub retention: BTreeMap<(Arc<str>, i32), RetentionUse>,
    pub cache_bytes: usize,
    pub cache_bytes_max: usize,
    /// Number of reads of the store that are running.
    pub cache_loads: usize,
    pub backup: BackupReport,
    pub backup_interval_ms: i64,
}

/// Sums over partitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RemoteSums {
    pub counts: RemoteCounts,
    /// The closed segments of led partitions that are not in the store.
    pub copy_lag_segments: u64,
    pub copy_lag_bytes: u64,
    /// The part of `copy_lag_bytes` in topics that do not delay their copies.
    pub copy_due_bytes: u64,
}

/// Sizes of a partition in percent of their limits; 0 without a limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RetentionUse {
    pub percent: u64,
    pub local_percent: u64,
}

impl RemoteSums {
    fn add(&mut self, other: &RemoteSums) {
        self.counts.add_counters(&other.counts);
        self.counts.segments += other.counts.segments;
        self.counts.bytes += other.counts.bytes;
        self.counts.delete_lag_segments += other.counts.delete_lag_segments;
        self.counts.delete_lag_bytes += other.counts.delete_lag_bytes;
        self.copy_lag_segments += other.copy_lag_segments;
        self.copy_lag_bytes += other.copy_lag_bytes;
        self.copy_due_bytes += other.copy_due_bytes;
    }
}

/// `None` without tiered storage.
pub fn collect(replicas: &LocalReplicas) -> Option<TieringMetrics> {
    let storage = replicas.remote()?;
    let mut metrics = {
        let cache = storage.cache.lock();
        let (cache_bytes, cache_loads) = cache.usage();
        TieringMetrics { cache_bytes, cache_loads, cache_bytes_max: cache.bytes_max(), ..Default::default() }
    };
    metrics.backup = storage.backup_report();
    metrics.backup_interval_ms = storage.settings().backup_interval_ms;
    let counted = {
        // Under this lock, the counters of a task that ends are in exactly one of the two places.
        let logs = replicas.remote_logs().running.lock();
        metrics.total.counts = *replicas.remote_logs().counts_of_ended.lock();
        Vec::from_iter(logs.values().map(|log| (log.partition.clone(), *log.counts.lock())))
    };
    for (name, counts) in counted {
        // Without a replica, the sizes of the last round are out of date.
        let mut sums = RemoteSums::default();
        sums.counts.add_counters(&counts);
        if let Some(partition) = replicas.by_id(name.id.topic_id, name.id.partition) {
            sums.counts = counts;
            set_copy_lag(&mut sums, &partition);
            let key = (name.topic.clone(), name.id.partition);
            metrics.retention.extend(retention_use(&partition, counts.bytes).map(|used| (key, used)));
        }
        metrics.total.add(&sums);
        metrics.topics.entry(name.topic).or_default().add(&sums);
    }
    Some(metrics)
}

fn set_copy_lag(sums: &mut RemoteSums, partition: &Partition) {
    let tiering = partition.config().tiering;
    (sums.copy_lag_segments, sums.copy_lag_bytes) = partition.copy_lag();
    if !is_delayed(tiering) {
        sums.copy_due_bytes = sums.copy_lag_bytes;
    }
}

/// `None` unless the partition is tiered and led here.
fn retention_use(partition: &Partition, remote_bytes: u64) -> Option<RetentionUse> {
    let replica =
        partition.tiered().filter(|it| it.config.is_tiered && matches!(it.role, TieredRole::Leader(_)))?;
    let percent = |bytes: u64, limit: i64| {
        u64::try_from(limit).ok().and_then(|limit| bytes.saturating_mul(100).checked_div(limit)).unwrap_or(0)
    };
    let view = &replica.view;
    let retention = replica.config.retention();
    Some(RetentionUse {
        percent: percent(remote_bytes + view.bytes_from(replica.copied_end), retention.bytes),
        local_percent: percent(
            view.bytes_from(view.log_start()),
            replica.config.local_retention.unwrap_or(retention).bytes,
        ),
    })
}
