//! A group that fails over at any moment skips no record: with gaps, filtered records, lost and compacted
//! syncs, restarts, zombies, rewinds, and topics that are created again.

use klamm_base::Uuid;
use klamm_base::rng::SeededRng;
use klamm_client_core::group::Committed;
use klamm_connect_api::Connector;

use super::model::{Clusters, Task, below, is_filtered, partition};
use super::settings;
use crate::checkpoint::history::{History, TranslationInputs};
use crate::checkpoint::sync_store::SyncStore;
use crate::formats::{Checkpoint, OffsetPair, OffsetSync};
use crate::policy::Policy;
use crate::source::MirrorSource;
use crate::source::syncs::OtherWriters;

struct Simulation {
    rng: SeededRng,
    policy: Policy,
    others: OtherWriters,
    lag_max: i64,
    /// One in this number of faults happens. With frequent ones, few tasks get past their first held sync.
    calm: usize,
    clusters: Clusters,
    /// The last one is the current task, and the others are zombies.
    tasks: Vec<Task>,
    are_zombies_frozen: bool,
    /// The group's offset in the source cluster.
    position: i64,
    /// Maximum distance between two of its commits.
    speed: usize,
    /// The state of the checkpoint task, and the number of syncs that it has read.
    syncs: SyncStore,
    history: History,
    read: usize,
    /// The last checkpoint in the topic.
    checkpoint: Option<Checkpoint>,
    /// Number of rounds after which a checkpoint would skip a record if it were greater by one.
    exact: usize,
}

impl Simulation {
    fn new(seed: u64) -> Simulation {
        let (mut rng, policy) = (SeededRng::new(seed), Policy::new(&settings(MirrorSource::SETTINGS, &[])));
        let mut simulation = Simulation {
            others: [
                OtherWriters::Counted,
                OtherWriters::Counted,
                OtherWriters::Hidden,
                OtherWriters::Fenced,
            ][below(&mut rng, 4)],
            lag_max: [0, 3, 100][below(&mut rng, 3)],
            calm: [1, 4, 8][below(&mut rng, 3)],
            clusters: Clusters::new(),
            tasks: Vec::new(),
            are_zombies_frozen: false,
            position: 0,
            speed: [15, 60][below(&mut rng, 2)],
            syncs: SyncStore::default(),
            history: History::new(&["g".to_owned()]),
            read: 0,
            checkpoint: None,
            exact: 0,
            rng,
            policy,
        };
        simulation.start_task(false);
        simulation
    }

    fn below(&mut self, bound: usize) -> usize {
        below(&mut self.rng, bound)
    }

    fn step(&mut self) {
        let (last, end) = (self.tasks.len() - 1, self.clusters.end);
        let event = self.below(1000);
        match event {
            0..45 => self.clusters.append(&mut self.rng),
            45..50 => (0..10).for_each(|_| self.clusters.append(&mut self.rng)),
            50..550 => self.tasks[last].step(&mut self.clusters, &mut self.rng),
            550..840 if self.are_zombies_frozen => {}
            550..840 => self.tasks[below(&mut self.rng, last + 1)].step(&mut self.clusters, &mut self.rng),
            840..850 => self.are_zombies_frozen = false,
            850..890 => self.position = end.min(self.position + self.below(self.speed) as i64),
            890..893 => self.position = self.below(end as usize + 1) as i64,
            893..916 if self.below(self.calm) > 0 => {}
            893..901 => self.start_task(true),
            901..903 => self.start_task(false),
            903 => {
                self.clusters.stored.1 = self.below(self.clusters.stored.1 as usize + 1) as i64;
                self.start_task(false);
            }
            904..907 => self.create_copy_again(),
            907..909 => self.create_original_again(),
            909..916 => self.restart_checkpoint_task(),
            _ => self.check_round(),
        }
    }

    fn start_task(&mut self, leaves_zombies: bool) {
        let count = if leaves_zombies && self.others != OtherWriters::Fenced { 2 } else { 0 };
        self.tasks.drain(..self.tasks.len().saturating_sub(count));
        self.are_zombies_frozen = true;
        for zombie in &mut self.tasks {
            zombie.is_closing |= below(&mut self.rng, 2) == 0;
        }
        self.tasks.push(Task::open(&self.clusters, &self.policy, self.others, self.lag_max));
    }

    /// The new copy may have records of its own.
    fn create_copy_again(&mut self) {
        self.clusters.copy_id = Uuid::from_halves(2, self.clusters.copy_id.halves().1 + 1);
        self.clusters.copy = vec![None; self.below(2) * self.below(300)];
    }

    fn create_original_again(&mut self) {
        self.clusters.original_id = Uuid::from_halves(1, self.clusters.original_id.halves().1 + 1);
        (self.clusters.original, self.clusters.end, self.position) = (Vec::new(), 0, 0);
    }

    /// Compaction may have removed the older syncs.
    fn restart_checkpoint_task(&mut self) {
        (self.syncs, self.history) = (SyncStore::default(), History::new(&["g".to_owned()]));
        self.checkpoint.iter().for_each(|checkpoint| self.history.load(checkpoint.clone()));
        self.read =
            self.below(self.clusters.syncs.len() * 2 + 1).min(self.clusters.syncs.len().saturating_sub(1));
    }

    /// Returns the group's offset in the copy. Syncs and checkpoints pass through their formats.
    fn round(&mut self) -> Option<i64> {
        for sync in &self.clusters.syncs[self.read..] {
            let (mut key, mut value) = (Vec::new(), Vec::new());
            sync.append_key(&mut key).expect("a short name");
            sync.append_value(&mut value);
            self.syncs.add(OffsetSync::decode(&key, &value).expect("a sync"));
        }
        self.read = self.clusters.syncs.len();
        let copies = self.clusters.copies();
        let mut new = self.history.reset_stale(&copies);
        let committed = Committed { offset: self.position, leader_epoch: -1, metadata: String::new() };
        let inputs = TranslationInputs { syncs: &self.syncs, copies: &copies, policy: &self.policy };
        new.extend(self.history.translate("g", vec![(partition(), committed)], &inputs));
        if let Some(encoded) = new.pop().map(|checkpoint| checkpoint.encode().expect("short names")) {
            self.checkpoint = Checkpoint::decode(&encoded.key, &encoded.value);
        }
        self.checkpoint.as_ref().map(|checkpoint| checkpoint.offsets.downstream)
    }

    fn check_round(&mut self) {
        let (read, checkpoint) = (self.read, self.round());
        let (position, clusters) = (self.position, &self.clusters);
        // Another group may be at any sync.
        if let Some(sync) = clusters.syncs[read..].iter().rfind(|sync| sync.copy_id == clusters.copy_id) {
            assert_eq!(clusters.skipped(sync.offsets.upstream, sync.offsets.downstream), None, "{sync:?}");
        }
        let Some(downstream) = checkpoint else { return };
        assert_eq!(clusters.skipped(position, downstream), None, "at {position} with {:?}", self.checkpoint);
        let has_next = downstream < clusters.copy.len() as i64;
        self.exact +=
            usize::from(downstream > 0 && has_next && clusters.skipped(position, downstream + 1).is_some());
    }

    /// Without further faults, a group that has read everything repeats nothing.
    fn finish(&mut self) {
        self.tasks.drain(..self.tasks.len() - 1);
        for _ in 0..2 {
            let last = (self.clusters.end..).find(|offset| !is_filtered(*offset)).expect("an offset");
            self.clusters.original.push(last);
            self.clusters.end = last + 2;
            self.tasks[0].finish(&mut self.clusters);
        }
        self.position = self.clusters.end;
        let last = self.clusters.copy.iter().rposition(Option::is_some);
        assert_eq!(self.round(), last.map(|last| last as i64 + 1));
    }

    /// Adds syncs without an id, as Java writes them, and returns the translation of `position`.
    fn with_syncs(&mut self, syncs: &[(i64, i64)], position: i64) -> Option<i64> {
        for &(upstream, downstream) in syncs {
            let offsets = OffsetPair { upstream, downstream };
            self.clusters.syncs.push(OffsetSync { partition: partition(), offsets, copy_id: Uuid::ZERO });
        }
        self.position = position;
        self.round()
    }
}

#[test]
fn a_checkpoint_never_skips_a_record_randomized() {
    let mut exact = 0;
    for seed in klamm_testing::random::seeds(0..150) {
        let mut simulation = Simulation::new(seed);
        (0..1500).for_each(|_| simulation.step());
        simulation.finish();
        exact += simulation.exact;
    }
    assert!(exact > 100, "only {exact} checkpoints are exact");
}

#[test]
fn syncs_without_an_id_show_a_new_copy_by_going_back() {
    let mut simulation = Simulation::new(0);
    assert_eq!(simulation.with_syncs(&[(1000, 1000)], 1001), Some(1001));
    assert_eq!(simulation.with_syncs(&[(1001, 0)], 1002), Some(1));
    let mut behind = Simulation::new(0);
    assert_eq!(behind.with_syncs(&[(1000, 1000)], 1000), Some(1000));
    assert_eq!(behind.with_syncs(&[(2000, 0), (6000, 4000)], 1000), Some(0));
}

#[test]
fn a_checkpoint_goes_back_with_its_group_and_not_after_a_compaction() {
    let mut simulation = Simulation::new(0);
    assert_eq!(simulation.with_syncs(&[(100, 100), (200, 200), (300, 300)], 250), Some(201));
    simulation.restart_checkpoint_task();
    simulation.read = 2;
    assert_eq!([260, 240].map(|position| simulation.with_syncs(&[], position)), [Some(201), Some(0)]);
}
