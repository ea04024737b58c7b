//! Metrics of the coordinators.

use std::sync::atomic::Ordering;

use klamm_coordinator::group::shard::GroupMetrics;
pub use klamm_coordinator::group::shard::GroupOffset;
use klamm_coordinator::txn::metrics::TransactionMetrics;

use super::groups::GroupCoordinators;
use super::runtime::RuntimeMetrics;
use super::transactions::TransactionCoordinators;

/// All coordinators of groups.
#[derive(Clone, Debug, Default)]
pub struct GroupsMetrics {
    pub all: GroupMetrics,
    pub runtime: RuntimeMetrics,
    /// Sorted; cut at the number that was asked for.
    pub offsets: Vec<GroupOffset>,
    pub members: Vec<(String, usize)>,
}

/// All coordinators of transactions.
#[derive(Clone, Debug, Default)]
pub struct TransactionsMetrics {
    pub all: TransactionMetrics,
    pub runtime: RuntimeMetrics,
    /// Partitions that a coordinator has not confirmed or added when their leader asked.
    pub verification_failures: u64,
}

impl GroupCoordinators {
    /// Number of partitions whose logs could not be loaded.
    pub fn failed(&self) -> usize {
        self.runtime.metrics().failed
    }

    /// The metrics of all shards, with at most `max` offsets and `max` members.
    pub fn metrics(&self, max: usize) -> GroupsMetrics {
        let mut metrics = GroupsMetrics { runtime: self.runtime.metrics(), ..GroupsMetrics::default() };
        for hosted in self.runtime.all() {
            // What is loading or failed has no metrics.
            let _ = hosted.read(|shard| {
                metrics.all.add(shard.metrics());
                metrics.offsets.extend(shard.group_offsets(max - metrics.offsets.len()));
                metrics.members.extend(shard.group_members(max - metrics.members.len()));
            });
        }
        metrics.offsets.sort();
        metrics.members.sort();
        metrics
    }
}

impl TransactionCoordinators {
    /// Number of partitions whose logs could not be loaded.
    pub fn failed(&self) -> usize {
        self.runtime.metrics().failed
    }

    pub fn metrics(&self) -> TransactionsMetrics {
        let mut all = TransactionMetrics::default();
        for hosted in self.runtime.all() {
            let _ = hosted.read(|shard| shard.count(&mut all));
        }
        TransactionsMetrics {
            all,
            runtime: self.runtime.metrics(),
            verification_failures: self.verification_failures.load(Ordering::Relaxed),
        }
    }
}
