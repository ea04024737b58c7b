//! Checkpoints never skip a record, in a model with gaps, filtered and repeated records, lost syncs and restarts.

use klamm_base::rng::{Rng, SeededRng};
use klamm_client_core::group::Committed;
use klamm_connect_api::{Batch, Connector, Receipt, TopicPartition};

use super::{consumed, settings};
use crate::checkpoint::history::History;
use crate::checkpoint::sync_store::SyncStore;
use crate::formats::{Checkpoint, OffsetPair, OffsetSync};
use crate::policy::Policy;
use crate::source::MirrorSource;
use crate::source::copier::{Copier, Shared};

fn partition() -> TopicPartition {
    TopicPartition::new("t", 0)
}

/// The offsets of records that a transform drops.
fn is_filtered(upstream: i64) -> bool {
    upstream % 37 < 4
}

/// A checkpoint task.
struct Translator {
    syncs: SyncStore,
    history: History,
    /// Number of syncs that it has read.
    read: usize,
}

impl Translator {
    fn start(checkpoints: &[Checkpoint]) -> Translator {
        let mut history = History::new(&["g".to_owned()]);
        checkpoints.iter().for_each(|checkpoint| history.load(checkpoint.clone()));
        Translator { syncs: SyncStore::default(), history, read: 0 }
    }
}

struct Model {
    rng: SeededRng,
    policy: Policy,
    lag_max: i64,
    /// The offsets of the original's records.
    original: Vec<i64>,
    /// The upstream offset of the record at each offset of the copy; `None` for markers and other producers' records.
    copy: Vec<Option<i64>>,
    task: (Copier, Shared),
    receipts: Vec<Receipt>,
    /// Numbers of the original's records that the task has copied, and that its stored offset covers.
    copied: usize,
    stored: usize,
    syncs: Vec<OffsetSync>,
    position: i64,
    translator: Translator,
    checkpoints: Vec<Checkpoint>,
}

impl Model {
    fn new(seed: u64) -> Model {
        let (mut rng, policy) = (SeededRng::new(seed), Policy::new(&settings(MirrorSource::SETTINGS, &[])));
        let lag_max = [0, 3, 100][rng.below(3) as usize];
        Model {
            task: (Copier::new(&policy, &partition()), Shared::new(Some(lag_max))),
            original: vec![rng.below(1000) as i64],
            copy: vec![None; rng.below(20) as usize],
            receipts: Vec::new(),
            copied: 0,
            stored: 0,
            syncs: Vec::new(),
            position: 0,
            translator: Translator::start(&[]),
            checkpoints: Vec::new(),
            rng,
            policy,
            lag_max,
        }
    }

    fn below(&mut self, bound: usize) -> usize {
        self.rng.below(bound as u64) as usize
    }

    fn end(&self) -> i64 {
        self.original[self.original.len() - 1] + 1
    }

    fn step(&mut self) {
        match self.below(100) {
            0..15 => self.append(),
            15..40 => self.copy_batch(),
            40..55 => self.write_syncs(),
            55..62 => self.stored = self.stored.max(self.copied.saturating_sub(self.below(60))),
            62 => self.restart_source_task(),
            63..75 => self.position = self.end().min(self.position + self.below(600) as i64),
            75 => self.position = self.below(self.end() as usize) as i64,
            76..78 => self.restart_translator(),
            78 => drop(self.task.1.syncs.take()),
            _ => self.translate(),
        }
    }

    fn append(&mut self) {
        for _ in 0..self.below(100) {
            let gap = if self.below(10) == 0 { self.below(30) as i64 } else { 0 };
            self.original.push(self.end() + gap);
        }
    }

    fn copy_batch(&mut self) {
        let end = self.original.len().min(self.copied + 1 + self.below(120));
        let (upstream, mut batch) = (self.original[self.copied..end].to_vec(), Batch::default());
        self.task.0.copy(upstream.iter().copied().map(consumed), &mut self.task.1, &mut batch);
        self.copied = end;
        for (place, upstream) in
            upstream.into_iter().enumerate().filter(|(_, upstream)| !is_filtered(*upstream))
        {
            if self.below(20) == 0 {
                self.copy.push(None);
            }
            let (token, offset) = (batch.tracked.iter().find(|it| it.0 == place), self.copy.len() as i64);
            self.receipts.extend(token.map(|&(_, token)| Receipt { token, partition: 0, offset }));
            self.copy.push(Some(upstream));
        }
    }

    fn write_syncs(&mut self) {
        let count = self.below(self.receipts.len() * 2 + 1).min(self.receipts.len());
        self.task.1.syncs.delivered(&Vec::from_iter(self.receipts.drain(..count)));
        self.syncs.extend(self.task.1.syncs.take());
    }

    fn restart_source_task(&mut self) {
        self.task = (Copier::new(&self.policy, &partition()), Shared::new(Some(self.lag_max)));
        self.receipts.clear();
        self.copied = self.stored;
    }

    /// Compaction may have removed the older syncs.
    fn restart_translator(&mut self) {
        self.translator = Translator::start(&self.checkpoints);
        self.translator.read = self.below(self.syncs.len().max(1));
    }

    fn translate(&mut self) {
        let Translator { syncs, history, read } = &mut self.translator;
        self.syncs[*read..].iter().for_each(|sync| syncs.add(sync.clone()));
        *read = self.syncs.len();
        let offsets = vec![(
            partition(),
            Committed { offset: self.position, leader_epoch: -1, metadata: String::new() },
        )];
        for new in history.translate("g", offsets, syncs, &self.policy) {
            assert!(new.offsets.downstream <= self.copy.len() as i64, "{new:?} is after the end");
            if let Some(last) = self.checkpoints.last().filter(|last| last.offsets.upstream <= self.position)
            {
                assert!(last.offsets.downstream < new.offsets.downstream, "{new:?} follows {last:?}");
            }
            self.checkpoints.push(new);
        }
    }

    /// Copies the rest, and a last record that is not filtered. The group reads all records.
    fn finish(&mut self) {
        self.original.push(self.end() / 37 * 37 + 37 + 10);
        while self.copied < self.original.len() {
            self.copy_batch();
        }
        self.task.1.syncs.delivered(&std::mem::take(&mut self.receipts));
        self.write_syncs();
        self.position = self.end();
        self.translate();
    }
}

#[test]
fn a_checkpoint_never_skips_a_record_randomized() {
    // Number of checkpoints that would skip a record if they were greater by one.
    let mut exact = 0;
    for seed in klamm_testing::random::seeds(0..40) {
        let mut model = Model::new(seed);
        (0..400).for_each(|_| model.step());
        model.finish();
        let mut last_copy = vec![-1; model.end() as usize];
        for (downstream, upstream) in model.copy.iter().enumerate() {
            upstream.inspect(|upstream| last_copy[*upstream as usize] = downstream as i64);
        }
        for checkpoint in &model.checkpoints {
            let OffsetPair { upstream, downstream } = checkpoint.offsets;
            let unread =
                model.original.iter().filter(|offset| **offset >= upstream && !is_filtered(**offset));
            let first_copy = unread.map(|offset| last_copy[*offset as usize]).min();
            assert!(
                first_copy.is_none_or(|first| downstream <= first),
                "{checkpoint:?} skips {first_copy:?}"
            );
            exact += usize::from(first_copy == Some(downstream));
        }
        assert_eq!(
            model.checkpoints.last().map(|last| last.offsets.downstream),
            Some(model.copy.len() as i64)
        );
    }
    assert!(exact > 50, "only {exact} checkpoints are exact");
}

#[test]
fn a_checkpoint_goes_back_if_the_copy_was_created_again() {
    let mut model = Model::new(0);
    for (upstream, downstream) in [(1000, 1000), (1001, 0)] {
        model.syncs.push(OffsetSync { partition: partition(), offsets: OffsetPair { upstream, downstream } });
        (model.position, model.copy) = (upstream + 1, vec![None; downstream as usize + 1]);
        model.checkpoints.clear();
        model.translate();
        assert_eq!(
            model.checkpoints[0].offsets,
            OffsetPair { upstream: upstream + 1, downstream: downstream + 1 }
        );
    }
}

#[test]
fn the_checkpoint_of_a_group_before_a_new_copy_becomes_zero() {
    let mut model = Model::new(0);
    (model.position, model.copy) = (1000, vec![None; 5000]);
    for syncs in [&[(1000, 1000)][..], &[(2000, 0), (6000, 4000)], &[]] {
        for &(upstream, downstream) in syncs {
            model
                .syncs
                .push(OffsetSync { partition: partition(), offsets: OffsetPair { upstream, downstream } });
        }
        model.checkpoints.clear();
        model.translate();
        let new = model.checkpoints.first().map(|new| new.offsets.downstream);
        assert_eq!(new, syncs.first().map(|first| first.1));
    }
}
