//! One partition, its copy, and the source tasks that copy it. Each request of a task is a step of its own,
//! so any other event can happen between two of them.

use std::collections::VecDeque;

use klamm_base::Uuid;
use klamm_base::rng::{Rng, SeededRng};
use klamm_connect_api::{Batch, Metrics, Receipt, TopicPartition};

use super::consumed;
use crate::described::DescribedTopics;
use crate::formats::OffsetSync;
use crate::policy::Policy;
use crate::source::copier::{Copier, Shared};
use crate::source::deliveries::{Deliveries, Ends, RecordHandling, Survey, SurveyScope};
use crate::source::syncs::OtherWriters;

pub fn partition() -> TopicPartition {
    TopicPartition::new("t", 0)
}

pub fn below(rng: &mut SeededRng, bound: usize) -> usize {
    rng.below(bound as u64) as usize
}

/// The id of a record's topic, and its offset there.
pub type Original = (Uuid, i64);

pub struct Clusters {
    pub original_id: Uuid,
    /// The offsets of the original's records.
    pub original: Vec<i64>,
    /// It is after the last record if markers follow.
    pub end: i64,
    pub copy_id: Uuid,
    /// `None` is a marker, or another producer's record.
    pub copy: Vec<Option<Original>>,
    pub syncs: Vec<OffsetSync>,
    /// Where the next task begins.
    pub stored: Original,
}

impl Clusters {
    pub fn new() -> Clusters {
        let (original_id, copy_id) = (Uuid::from_halves(1, 0), Uuid::from_halves(2, 0));
        let (original, copy, syncs) = Default::default();
        Clusters { original_id, original, end: 0, copy_id, copy, syncs, stored: (original_id, 0) }
    }

    pub fn append(&mut self, rng: &mut SeededRng) {
        for _ in 0..below(rng, 40) {
            self.original.push(self.end);
            self.end += 1 + if below(rng, 10) == 0 { below(rng, 5) as i64 } else { 0 };
        }
    }

    pub fn copies(&self) -> DescribedTopics {
        let mut described = DescribedTopics::default();
        described.ids.insert("A.t".to_owned(), self.copy_id);
        described
    }

    /// A record from `position` on that a group would miss if it began at `downstream` in the copy.
    pub fn skipped(&self, position: i64, downstream: i64) -> Option<i64> {
        assert!(downstream <= self.copy.len() as i64, "{downstream} is after the end of the copy");
        let mut is_skipped = vec![false; self.end as usize];
        for (offset, record) in self.copy.iter().enumerate() {
            if let Some((_, upstream)) = record.filter(|(id, at)| *id == self.original_id && *at >= position)
            {
                is_skipped[upstream as usize] = (offset as i64) < downstream;
            }
        }
        is_skipped.iter().position(|is_skipped| *is_skipped).map(|upstream| upstream as i64)
    }
}

/// A source task with its worker.
pub struct Task {
    /// It reads no more records, and sends what it has.
    pub is_closing: bool,
    others: OtherWriters,
    copier: Copier,
    shared: Shared,
    deliveries: Deliveries,
    /// The next record to read, and the one after those that are written.
    position: Original,
    written: Original,
    /// The records in the producer, with their tokens.
    unsent: VecDeque<(Original, Option<u64>)>,
    receipts: Vec<Receipt>,
    /// The running survey, and its answers so far.
    survey: Option<(Survey, Option<DescribedTopics>, Option<Ends>)>,
    unsent_syncs: Vec<OffsetSync>,
}

impl Task {
    pub fn open(clusters: &Clusters, policy: &Policy, others: OtherWriters, lag_max: i64) -> Task {
        let handling = RecordHandling { others, is_routed: false, has_syncs: true };
        let mut deliveries = Deliveries::new(&[partition()], policy, handling, &Metrics::default());
        let survey = deliveries.survey(SurveyScope::AllCopies);
        deliveries.complete(survey, Some(&clusters.copies()), &Ends::new());
        let mut copier = Copier::new(policy, &partition(), 0);
        copier.is_created_again(clusters.stored.0);
        let (unsent, receipts, survey, unsent_syncs) = Default::default();
        let (shared, position, written) = (Shared::new(lag_max), clusters.stored, clusters.stored);
        Task {
            is_closing: false,
            others,
            copier,
            shared,
            deliveries,
            position,
            written,
            unsent,
            receipts,
            survey,
            unsent_syncs,
        }
    }

    pub fn step(&mut self, clusters: &mut Clusters, rng: &mut SeededRng) {
        match below(rng, 20) {
            0..4 if self.is_closing => {}
            0..4 => self.poll(clusters, 1 + below(rng, 100)),
            4..7 => self.write(clusters, 1 + below(rng, 150)),
            7..11 => self.deliver(below(rng, 150)),
            11..17 => self.survey(clusters, below(rng, 10) == 0),
            17..19 => clusters.syncs.append(&mut self.unsent_syncs),
            _ if below(rng, 3) == 0 => self.unsent_syncs.clear(),
            _ => clusters.stored = self.written,
        }
    }

    /// Does all its work without a fault.
    pub fn finish(&mut self, clusters: &mut Clusters) {
        self.poll(clusters, usize::MAX);
        self.write(clusters, usize::MAX);
        self.deliver(usize::MAX);
        self.poll(clusters, usize::MAX);
        (0..8).for_each(|_| self.survey(clusters, false));
        clusters.syncs.append(&mut self.unsent_syncs);
    }

    fn poll(&mut self, clusters: &Clusters, max: usize) {
        if self.copier.is_created_again(clusters.original_id) {
            self.position = (clusters.original_id, 0);
        }
        let (id, mut batch) = (self.position.0, Batch::default());
        let rest =
            &clusters.original[clusters.original.partition_point(|offset| *offset < self.position.1)..];
        let read = &rest[..rest.len().min(max)];
        self.copier.copy(
            read.iter().copied().map(consumed),
            &mut self.shared,
            &mut self.deliveries,
            &mut batch,
        );
        let mut tracked = batch.tracked.into_iter().peekable();
        for (place, offset) in read.iter().enumerate() {
            self.unsent.push_back(((id, *offset), tracked.next_if(|it| it.0 == place).map(|it| it.1)));
        }
        self.position.1 = rest.get(read.len()).copied().unwrap_or(clusters.end);
        self.deliveries.read_up_to(0, self.copier.stretch(), self.position.1);
    }

    fn write(&mut self, clusters: &mut Clusters, max: usize) {
        for ((id, upstream), token) in self.unsent.drain(..self.unsent.len().min(max)) {
            self.written = (id, upstream + 1);
            if self.others == OtherWriters::Counted || !is_filtered(upstream) {
                let offset = clusters.copy.len() as i64;
                self.receipts.extend(token.map(|token| Receipt { token, partition: 0, offset }));
                clusters.copy.push(Some((id, upstream)));
            }
        }
        if self.others == OtherWriters::Fenced {
            clusters.copy.push(None);
            clusters.stored = self.written;
        }
    }

    fn deliver(&mut self, max: usize) {
        self.deliveries.delivered(&Vec::from_iter(self.receipts.drain(..self.receipts.len().min(max))), 0);
    }

    fn survey(&mut self, clusters: &Clusters, fails: bool) {
        match self.survey.take() {
            None => self.survey = Some((self.deliveries.survey(SurveyScope::AllCopies), None, None)),
            Some((survey, None, _)) if !fails => self.survey = Some((survey, Some(clusters.copies()), None)),
            Some((survey, copies, None)) if !fails => {
                let end =
                    |partition: &TopicPartition| (partition.clone(), (clusters.original_id, clusters.end));
                let ends = survey.originals.iter().map(end).collect();
                self.survey = Some((survey, copies, Some(ends)));
            }
            Some((survey, copies, ends)) => {
                self.deliveries.complete(survey, copies.as_ref(), &ends.unwrap_or_default());
                self.unsent_syncs.extend(self.deliveries.take_syncs());
            }
        }
    }
}

/// The offsets of records that a transform drops.
pub fn is_filtered(upstream: i64) -> bool {
    upstream % 17 < 4
}
