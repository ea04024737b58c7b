//! The time from the creation of a checkpoint to its acknowledgement (Kafka: `MirrorCheckpointMetrics`).

use std::collections::{BTreeMap, VecDeque};

use klamm_connect_api::{Metrics, Receipt, TopicPartition};

use crate::formats::Checkpoint;
use crate::planning::Periodic;
use crate::policy::Policy;
use crate::statistics::{Durations, WINDOW};

const NAME: &str = "kafka_connect_mirror_mirrorcheckpointconnector_checkpoint_latency_ms";
/// Maximum number of checkpoints that wait for a receipt.
const WAITING_MAX: usize = 1 << 16;

/// A checkpoint whose receipt has not arrived.
#[derive(Clone, Copy)]
struct Waiting {
    token: u64,
    slot: usize,
    created_ms: i64,
}

/// The series of each group and partition that has had a checkpoint.
pub struct Latencies {
    metrics: Metrics,
    policy: Policy,
    /// The index in `series` of each group and partition.
    slots: BTreeMap<(String, TopicPartition), usize>,
    series: Vec<Durations>,
    /// Their tokens ascend.
    waiting: VecDeque<Waiting>,
    last_token: u64,
    windows: Periodic,
}

impl Latencies {
    pub fn new(metrics: Metrics, policy: Policy) -> Latencies {
        Latencies {
            metrics,
            policy,
            slots: BTreeMap::new(),
            series: Vec::new(),
            waiting: VecDeque::new(),
            last_token: 0,
            windows: Periodic::every(WINDOW),
        }
    }

    /// Returns the token for the checkpoint's receipt.
    pub fn track(&mut self, checkpoint: Checkpoint, now_ms: i64) -> u64 {
        let slot = self.slot(checkpoint.group, checkpoint.partition);
        if self.waiting.len() == WAITING_MAX {
            self.waiting.pop_front();
        }
        self.last_token += 1;
        self.waiting.push_back(Waiting { token: self.last_token, slot, created_ms: now_ms });
        self.last_token
    }

    /// Creates the series of a group and partition at its first checkpoint.
    fn slot(&mut self, group: String, partition: TopicPartition) -> usize {
        let key = (group, partition);
        if let Some(slot) = self.slots.get(&key) {
            return *slot;
        }
        let (group, partition) = &key;
        let index = partition.partition.to_string();
        let labels: [(&str, &str); 5] = [
            ("source", &self.policy.source),
            ("target", &self.policy.target),
            ("group", group),
            ("topic", &partition.topic),
            ("partition", &index),
        ];
        let durations = Durations::new(&self.metrics, NAME, &labels);
        let slot = self.series.len();
        self.series.push(durations);
        self.slots.insert(key, slot);
        slot
    }

    pub fn awaits_receipts(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Receipts arrive in order. So an earlier checkpoint that still waits gets none, and is not measured.
    pub fn delivered(&mut self, receipts: &[Receipt], now_ms: i64) {
        for receipt in receipts {
            while let Some(&Waiting { token, slot, created_ms }) = self.waiting.front()
                && token <= receipt.token
            {
                self.waiting.pop_front();
                if token == receipt.token {
                    self.series[slot].current.add(now_ms - created_ms);
                    self.series[slot].publish();
                }
            }
        }
    }

    /// Forgets old values if it is time.
    pub fn expire(&mut self) {
        if self.windows.take_if_due() {
            for series in &mut self.series {
                series.publish();
                series.end_window();
                series.publish();
            }
        }
    }
}
