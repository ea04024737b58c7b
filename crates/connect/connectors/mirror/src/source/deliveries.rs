//! Turns the receipts of a task's records into offset syncs and metrics. Only a few records get a receipt.

use std::collections::VecDeque;

use klamm_base::{SortedMap, SortedSet, Uuid};
use klamm_connect_api::{Metrics, Receipt, TopicPartition};

use super::meter::Meter;
use super::syncs::{Others, Question, Sent, Stretch, Syncs};
use crate::described::{Described, may_be_same};
use crate::formats::OffsetSync;
use crate::policy::Policy;
use crate::statistics::Spread;

/// Maximum number of records that wait for a receipt, and about that of the syncs that wait.
const WAITING_MAX: usize = 1 << 16;

/// The id of its topic and the end of each partition of the source cluster.
pub type Ends = SortedMap<TopicPartition, (Uuid, i64)>;

/// What the worker does with the records of a task.
#[derive(Clone, Copy)]
pub struct Handling {
    pub others: Others,
    /// Whether a transform chooses their topics, so that the ids of the copies say nothing.
    pub is_routed: bool,
    pub has_syncs: bool,
}

/// The records of one partition after the last one with a receipt, up to the next.
#[derive(Default)]
pub struct Part {
    pub count: u32,
    pub bytes: u64,
    /// Their ages when they were read.
    pub ages: Spread,
}

struct Tracked {
    slot: usize,
    sent: Sent,
    copy_id: Option<Uuid>,
    ages: Spread,
    read_ms: i64,
}

/// One partition of the source cluster.
pub struct Lane {
    pub partition: TopicPartition,
    pub meter: Meter,
    /// The name of the copy, unless the records are routed.
    copy: Option<String>,
    /// The id that the copy had when it was last seen.
    copy_id: Option<Uuid>,
    syncs: Syncs,
    /// The token after that of its last record.
    end_token: u64,
}

/// What the clusters must be asked before new syncs are safe.
#[derive(Default)]
pub struct Survey {
    questions: Vec<(usize, Question)>,
    /// The topics of the target cluster whose ids are needed.
    pub copies: SortedSet<String>,
    /// The partitions of the source cluster whose ends are needed.
    pub originals: Vec<TopicPartition>,
}

/// The state of all partitions of a task. A partition's slot is its place in the list that [`Deliveries::new`] has got.
pub struct Deliveries {
    pub lanes: Vec<Lane>,
    /// Whether the task has set the ends in the meters since this was cleared.
    pub has_ends: bool,
    has_syncs: bool,
    /// They have consecutive tokens.
    tracked: VecDeque<Tracked>,
    first_token: u64,
    /// All records with a lower token are acknowledged. It is before `first_token` if too many have waited.
    open_token: u64,
}

impl Deliveries {
    pub fn new(
        partitions: &[TopicPartition],
        policy: &Policy,
        handling: Handling,
        metrics: &Metrics,
    ) -> Deliveries {
        let lane = |partition: &TopicPartition| Lane {
            partition: partition.clone(),
            meter: Meter::new(metrics, policy, partition),
            copy: (!handling.is_routed).then(|| policy.remote_topic(&partition.topic)),
            copy_id: handling.is_routed.then_some(Uuid::ZERO),
            syncs: Syncs::new(handling.others, (WAITING_MAX / partitions.len()).max(64)),
            end_token: 0,
        };
        let lanes = partitions.iter().map(lane).collect();
        let has_syncs = handling.has_syncs;
        Deliveries {
            lanes,
            has_ends: false,
            has_syncs,
            tracked: VecDeque::new(),
            first_token: 0,
            open_token: 0,
        }
    }

    /// Returns the token for the receipt of a part's last record.
    pub fn track(&mut self, slot: usize, sent: Sent, part: &Part, read_ms: i64) -> u64 {
        if self.tracked.len() == WAITING_MAX {
            self.pop(read_ms);
        }
        let lane = &mut self.lanes[slot];
        let token = self.first_token + self.tracked.len() as u64;
        lane.end_token = token + 1;
        lane.meter.bytes.total += part.bytes;
        lane.meter.age.current.merge(&part.ages, 0);
        lane.meter.position.get_or_insert(sent.upstream);
        self.tracked.push_back(Tracked { slot, sent, copy_id: lane.copy_id, ages: part.ages, read_ms });
        token
    }

    pub fn awaits_receipts(&self) -> bool {
        !self.tracked.is_empty()
    }

    /// Applies receipts. Earlier records without one were filtered or skipped.
    pub fn delivered(&mut self, receipts: &[Receipt], now_ms: i64) {
        for receipt in receipts {
            self.open_token = receipt.token + 1;
            while self.first_token <= receipt.token
                && let Some(Tracked { slot, sent, copy_id, .. }) = self.pop(now_ms)
            {
                let syncs = &mut self.lanes[slot].syncs;
                if self.first_token > receipt.token && receipt.offset >= 0 && self.has_syncs {
                    syncs.written(&sent, copy_id, receipt.offset);
                } else {
                    syncs.advance(sent.stretch, sent.upstream.saturating_add(1));
                }
            }
        }
    }

    /// The worker has stored an offset. If it is that of the last record, no receipt follows: the rest was filtered.
    pub fn stored(&mut self, slot: usize, upstream: i64, now_ms: i64) {
        if self.tracked.back().is_some_and(|last| last.slot == slot && last.sent.upstream == upstream) {
            let token = self.first_token + self.tracked.len() as u64 - 1;
            self.delivered(&[Receipt { token, partition: 0, offset: -1 }], now_ms);
        }
    }

    /// The task has returned all records before `position`, which also passes the markers of transactions.
    pub fn read_up_to(&mut self, slot: usize, stretch: Stretch, position: i64) {
        let lane = &mut self.lanes[slot];
        if lane.end_token <= self.open_token {
            lane.syncs.advance(stretch, position);
            lane.meter.position = Some(position);
        }
    }

    /// Begins a survey for the new syncs. With `of_all_copies`, it also has the copies without any.
    pub fn survey(&mut self, of_all_copies: bool) -> Survey {
        let mut survey = Survey::default();
        for (slot, lane) in self.lanes.iter_mut().enumerate() {
            let question = lane.syncs.ask();
            if of_all_copies || question.is_some() || lane.copy_id.is_none() {
                survey.copies.extend(lane.copy.clone());
            }
            if let Some(question) = question {
                survey.originals.extend(question.needs_end.then(|| lane.partition.clone()));
                survey.questions.push((slot, question));
            }
        }
        survey
    }

    /// Ends a survey. `copies` is `None` if the target cluster has not answered.
    pub fn complete(&mut self, survey: Survey, copies: Option<&Described>, ends: &Ends) {
        for (slot, question) in survey.questions {
            let lane = &mut self.lanes[slot];
            let original = ends.get(&lane.partition).copied();
            match (&lane.copy, copies) {
                (None, _) => lane.syncs.answer(question, lane.copy_id, original),
                (Some(copy), Some(copies)) => {
                    lane.syncs.answer(question, copies.ids.get(copy).copied(), original)
                }
                (Some(_), None) => lane.syncs.put_back(question),
            }
        }
        for lane in &mut self.lanes {
            let Some(&id) = lane.copy.as_ref().and_then(|copy| copies?.ids.get(copy)) else { continue };
            if lane.copy_id.replace(id).is_some_and(|old| !may_be_same(old, id)) {
                tracing::error!(
                    "the copy of {} was deleted and created again, so it lacks the records that were copied before. To \
                     copy them again, remove the connector's offset for this partition",
                    lane.partition
                );
            }
        }
    }

    /// The syncs that have become safe. Those of a partition follow each other, in the order of their records.
    pub fn take_syncs(&mut self) -> Vec<OffsetSync> {
        let mut syncs = Vec::new();
        for Lane { partition, syncs: own, .. } in &mut self.lanes {
            let sync = |(offsets, copy_id)| OffsetSync { partition: partition.clone(), offsets, copy_id };
            syncs.extend(own.release().map(sync));
        }
        syncs
    }

    fn pop(&mut self, now_ms: i64) -> Option<Tracked> {
        let tracked = self.tracked.pop_front()?;
        self.first_token += 1;
        let lane = &mut self.lanes[tracked.slot];
        lane.meter.records.total += u64::from(tracked.sent.count);
        lane.meter.latency.current.merge(&tracked.ages, now_ms - tracked.read_ms);
        lane.meter.position = Some(tracked.sent.upstream.saturating_add(1));
        Some(tracked)
    }
}
