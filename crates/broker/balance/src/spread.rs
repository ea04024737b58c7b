//! How many replicas of a partition survive the loss of racks.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::{BrokerState, Cluster, Partition};

/// The number of replicas in each rack, the highest first. Which rack has them does not matter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Spread(Vec<usize>);

impl Spread {
    /// As in Kafka, the brokers without a rack count as one rack. The rack of a broker that is no longer registered is
    /// unknown, and its replica does not count.
    pub fn of(cluster: &Cluster, replicas: impl IntoIterator<Item = i32>) -> Spread {
        let mut racks = BTreeMap::<Option<&str>, usize>::new();
        for broker in replicas.into_iter().filter_map(|id| cluster.broker(id)) {
            if broker.state != BrokerState::Unregistered {
                *racks.entry(broker.rack.as_deref()).or_default() += 1;
            }
        }
        let mut counts = Vec::from_iter(racks.into_values());
        counts.sort_by_key(|count| Reverse(*count));
        Spread(counts)
    }

    /// Whether the loss of the fullest racks, of any number of them, leaves fewer replicas than it did `before`. So 3+1 is
    /// weaker than 2+2, although both are in two racks.
    pub fn is_weaker_than(&self, before: &Spread) -> bool {
        (0..before.0.len()).any(|lost_racks| self.survivors(lost_racks) < before.survivors(lost_racks))
    }

    fn survivors(&self, lost_racks: usize) -> usize {
        self.0.iter().skip(lost_racks).sum()
    }

    pub fn into_counts(self) -> Vec<usize> {
        self.0
    }
}

/// Whether a move to these replicas would leave the in-sync replicas with a weaker spread. That can happen although the
/// spread of all replicas stays: a move ends when the new replicas are in sync, and does not wait for the others.
pub(crate) fn weakens_isr(cluster: &Cluster, partition: &Partition, to: &[i32]) -> bool {
    let will_be_in_sync = |id: &i32| partition.isr.contains(id) || !partition.replicas.contains(id);
    let before = Spread::of(cluster, partition.isr.iter().copied());
    let after = Spread::of(cluster, to.iter().copied().filter(will_be_in_sync));
    after.is_weaker_than(&before)
}
