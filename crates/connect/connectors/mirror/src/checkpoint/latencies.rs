//! The time from the creation of a checkpoint to its acknowledgement (Kafka: `MirrorCheckpointMetrics`).

use std::collections::VecDeque;

use klamm_base::SortedMap;
use klamm_connect_api::{Metrics, Receipt, TopicPartition};

use crate::formats::Checkpoint;
use crate::planning::Periodic;
use crate::policy::Policy;
use crate::statistics::{Durations, WINDOW};

const NAME: &str = "kafka_connect_mirror_mirrorcheckpointconnector_checkpoint_latency_ms";
/// Maximum number of checkpoints that wait for a receipt.
const WAITING_MAX: usize = 1 << 16;

/// The series of each group and partition that has had a checkpoint.
pub struct Latencies {
    metrics: Metrics,
    policy: Policy,
    slots: SortedMap<(String, TopicPartition), usize>,
    series: Vec<Durations>,
    /// The token, the slot and the time of each checkpoint without a receipt.
    waiting: VecDeque<(u64, usize, i64)>,
    next_token: u64,
    windows: Periodic,
}

impl Latencies {
    pub fn new(metrics: Metrics, policy: Policy) -> Latencies {
        let (slots, series, waiting) = Default::default();
        Latencies { metrics, policy, slots, series, waiting, next_token: 0, windows: Periodic::every(WINDOW) }
    }

    /// Returns the token for the checkpoint's receipt.
    pub fn track(&mut self, Checkpoint { group, partition, .. }: Checkpoint, now_ms: i64) -> u64 {
        let slot = *self.slots.entry((group.clone(), partition.clone())).or_insert(self.series.len());
        if slot == self.series.len() {
            let Policy { source, target, .. } = &self.policy;
            let index = partition.partition.to_string();
            let labels: [(&str, &str); 5] = [
                ("source", source),
                ("target", target),
                ("group", &group),
                ("topic", &partition.topic),
                ("partition", &index),
            ];
            self.series.push(Durations::new(&self.metrics, NAME, &labels));
        }
        if self.waiting.len() == WAITING_MAX {
            self.waiting.pop_front();
        }
        self.next_token += 1;
        self.waiting.push_back((self.next_token, slot, now_ms));
        self.next_token
    }

    pub fn awaits_receipts(&self) -> bool {
        !self.waiting.is_empty()
    }

    pub fn delivered(&mut self, receipts: &[Receipt], now_ms: i64) {
        for receipt in receipts {
            while let Some(&(token, slot, created_ms)) = self.waiting.front()
                && token <= receipt.token
            {
                self.waiting.pop_front();
                if token == receipt.token {
                    self.series[slot].current.add(now_ms - created_ms);
                    self.series[slot].publish(false);
                }
            }
        }
    }

    /// Forgets old values if it is time.
    pub fn expire(&mut self) {
        if self.windows.take() {
            for series in &mut self.series {
                series.publish(true);
                series.publish(false);
            }
        }
    }
}
