//! The periodic requests of a checkpoint task: it translates offsets, and commits them in the target cluster.
//!
//! A round reads the new offset syncs and the ids of the copies, and then starts a read of each group's
//! offsets. These are translated as they arrive. Commits have an interval of their own.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_connect_api::{Failure, Settings, TopicPartition, Warnings};
use tokio::time::Instant;

use super::commit::{GroupState, commit};
use super::history::{History, TranslationInputs};
use super::per_group::PerGroup;
use super::plan::{GroupOffsets, SourceGroups};
use super::reader::Reader;
use super::sync_store::SyncStore;
use crate::clients::{self, Side};
use crate::described::DescribedTopics;
use crate::formats::{Checkpoint, OffsetSync};
use crate::planning::{Periodic, wait_for_any};
use crate::policy::Policy;
use crate::requests::{failure, is_error};
use crate::settings::checkpoint::{
    ASSIGNED_GROUPS, CHECKPOINTS_INTERVAL, EMITS_CHECKPOINTS, OFFSETS_INTERVAL, SYNCS_OFFSETS,
};

/// Time for which the offsets of further groups are awaited, so that their checkpoints share a batch.
const BATCHING_TIME: Duration = Duration::from_millis(100);

/// The state of a checkpoint task.
pub struct Rounds {
    policy: Policy,
    groups: Vec<String>,
    source: SourceGroups,
    target: Cluster,
    syncs: SyncStore,
    syncs_reader: Reader,
    copies: DescribedTopics,
    history: History,
    /// Reads the checkpoints of earlier tasks, before the first round.
    history_reader: Option<Reader>,
    translations: Periodic,
    commits: Periodic,
    /// The running requests for the groups' offsets in the source cluster.
    reads: PerGroup<GroupOffsets>,
    /// The running commits in the target cluster.
    writes: PerGroup<Result<(), ClientFault>>,
    /// The groups whose first read has not ended. Their first commit follows it.
    unread: BTreeSet<String>,
    /// The groups whose last read has failed.
    failing: BTreeSet<String>,
    states: BTreeMap<String, GroupState>,
    warnings: Warnings,
}

impl Rounds {
    /// # Errors
    /// A setting is invalid.
    pub fn new(settings: &Settings, warnings: Warnings) -> Result<Rounds, Failure> {
        let policy = Policy::new(settings);
        let side = Side::with_syncs_topic(settings);
        let groups: Vec<String> = settings.list(&ASSIGNED_GROUPS).into_iter().map(str::to_owned).collect();
        let syncs_consumer =
            clients::internal_consumer(settings, side, &format!("offset-syncs-{}-consumer", side.name()))?;
        let history_consumer =
            clients::internal_consumer(settings, Side::Target, "checkpoints-target-consumer")?;
        Ok(Rounds {
            source: SourceGroups::new(settings)?,
            target: clients::admin(settings, Side::Target, "checkpoint-target-admin")?,
            syncs: SyncStore::default(),
            syncs_reader: Reader::new(syncs_consumer, &side.syncs_topic(&policy)),
            copies: DescribedTopics::default(),
            history: History::new(&groups),
            history_reader: Some(Reader::new(history_consumer, &policy.checkpoints_topic())),
            translations: Periodic::new(settings, &EMITS_CHECKPOINTS, &CHECKPOINTS_INTERVAL),
            commits: Periodic::new(settings, &SYNCS_OFFSETS, &OFFSETS_INTERVAL),
            reads: PerGroup::new(),
            writes: PerGroup::new(),
            unread: groups.iter().cloned().collect(),
            failing: BTreeSet::default(),
            states: BTreeMap::new(),
            warnings,
            policy,
            groups,
        })
    }

    /// Works until there are new checkpoints: at most one for each group and partition.
    ///
    /// # Errors
    /// An internal topic, the copies or the offsets of all groups cannot be read.
    pub async fn next(&mut self) -> Result<Vec<Checkpoint>, Failure> {
        if let Some(reader) = self.history_reader.take() {
            self.load(reader).await?;
        }
        if !self.translations.is_enabled() {
            return std::future::pending().await;
        }
        loop {
            match self.step().await {
                Ok(checkpoints) if checkpoints.is_empty() => {}
                Ok(checkpoints) => return Ok(checkpoints),
                Err(failure) => {
                    self.commit_last().await;
                    return Err(failure);
                }
            }
        }
    }

    /// Reads the checkpoints that earlier tasks have written.
    async fn load(&mut self, mut reader: Reader) -> Result<(), Failure> {
        let history = &mut self.history;
        let mut load = |key: &[u8], value: &[u8]| {
            let Some(checkpoint) = Checkpoint::decode(key, value) else { return false };
            history.load(checkpoint);
            true
        };
        let Err(fault) = reader.read_to_end(&mut load).await else { return Ok(()) };
        let failure = failure(format_args!("cannot read the topic {}", reader.topic()), &fault);
        if !is_error(&fault, ErrorCode::TopicAuthorizationFailed) {
            return Err(failure);
        }
        tracing::warn!(
            "{}",
            failure.remedy("without the right to read it, groups that are behind get no checkpoints")
        );
        // The earlier checkpoints are unknown, and a translation with an older sync could go back behind
        // them.
        self.read_syncs().await?;
        self.syncs.forget_older();
        Ok(())
    }

    /// Handles the next response or timer. Returns the new checkpoints, which are often none.
    async fn step(&mut self) -> Result<Vec<Checkpoint>, Failure> {
        let timers = [&self.translations, &self.commits];
        tokio::select! {
            biased;
            Some(first) = self.reads.next() => return self.translate(first).await,
            Some((group, result)) = self.writes.next() => warn_of_commit(&group, result),
            _ = wait_for_any(&timers) => {}
        }
        if self.commits.take_if_due() {
            self.start_commits();
        }
        if self.translations.take_if_due() { self.begin_round().await } else { Ok(Vec::new()) }
    }

    async fn read_syncs(&mut self) -> Result<(), Failure> {
        let syncs = &mut self.syncs;
        let mut add = |key: &[u8], value: &[u8]| {
            let Some(sync) = OffsetSync::decode(key, value) else { return false };
            syncs.add(sync);
            true
        };
        let result = self.syncs_reader.read_to_end(&mut add).await;
        result.map_err(|fault| {
            failure(format_args!("cannot read the topic {}", self.syncs_reader.topic()), &fault)
        })
    }

    /// Returns the checkpoints that replace those of copies which no longer exist.
    async fn begin_round(&mut self) -> Result<Vec<Checkpoint>, Failure> {
        self.read_syncs().await?;
        let mut topics: BTreeSet<String> =
            self.syncs.topics().map(|original| self.policy.remote_topic(original)).collect();
        topics.extend(self.history.topics().map(str::to_owned));
        let copies = DescribedTopics::describe(&self.target, &topics).await;
        self.copies =
            copies.map_err(|fault| failure("cannot describe the copies in the target cluster", &fault))?;
        for group in &self.groups {
            self.reads.start(group, self.source.read(group));
        }
        Ok(self.history.reset_stale(&self.copies))
    }

    /// Translates the offsets of the group that has responded first, and of those that follow within
    /// [`BATCHING_TIME`].
    async fn translate(&mut self, first: (String, GroupOffsets)) -> Result<Vec<Checkpoint>, Failure> {
        let mut checkpoints = Vec::new();
        let mut next = Some(first);
        let deadline = Instant::now() + BATCHING_TIME;
        while let Some((group, offsets)) = next {
            match self.source.select(&group, offsets) {
                Ok(offsets) => {
                    let copies = offsets.iter().map(|(original, _)| {
                        TopicPartition::new(self.policy.remote_topic(&original.topic), original.partition)
                    });
                    self.states.entry(group.clone()).or_default().partitions = copies.collect();
                    let inputs =
                        TranslationInputs { syncs: &self.syncs, copies: &self.copies, policy: &self.policy };
                    checkpoints.extend(self.history.translate(&group, offsets, &inputs));
                    self.failing.remove(&group);
                    self.warn_of_unverified(&group);
                }
                Err(failure) => {
                    self.failing.insert(group.clone());
                    // The task fails only if all groups do, so that its status shows an outage of the whole
                    // cluster.
                    if self.failing.len() == self.groups.len() {
                        return Err(failure);
                    }
                    tracing::warn!("{}", failure.remedy("its checkpoints stay as they are"));
                }
            }
            let was_first_read = self.unread.remove(&group);
            if was_first_read {
                self.start_commit(&group);
            }
            next = self.reads.next_before(deadline).await;
        }
        Ok(checkpoints)
    }

    /// Without the id of its copy, nothing shows whether a checkpoint still applies.
    fn warn_of_unverified(&self, group: &str) {
        let key = format!("group {group} is unverified");
        let mut checkpoints = self.history.checkpoints(group);
        let unverified = checkpoints.find(|last| last.copy_id.is_zero() && last.offsets.downstream > 0);
        let Some(Checkpoint { partition, .. }) = unverified else {
            self.warnings.clear(&key);
            return;
        };
        let warning = format!(
            "the checkpoint of the group {group} for {partition} comes from an offset sync without a topic id, such \
             as one of Kafka's MirrorMaker. It may skip records if the copy was created again, or that task has \
             ended while it repeated records; if so, reset the group to a time in the target before it reads there"
        );
        self.warnings.set(&key, warning);
    }

    fn start_commits(&mut self) {
        for group in self.groups.clone() {
            if !self.unread.contains(&group) {
                self.start_commit(&group);
            }
        }
    }

    fn start_commit(&mut self, group: &str) {
        let checkpoints = Vec::from_iter(self.history.checkpoints(group).cloned());
        let state = self.states.entry(group.to_owned()).or_default().clone();
        let has_offsets = !checkpoints.is_empty() || !state.partitions.is_empty();
        if self.commits.is_enabled() && has_offsets {
            let request =
                commit(self.target.clone(), group.to_owned(), checkpoints, state, self.warnings.clone());
            self.writes.start(group, Box::pin(request));
        }
    }

    /// Commits for all groups before the task fails. When the source cluster is down, groups need their last
    /// checkpoints in the target cluster.
    async fn commit_last(&mut self) {
        // This cancels the running commits, which would keep their groups from starting a newer one.
        self.writes = PerGroup::new();
        self.unread.clear();
        self.start_commits();
        while let Some((group, result)) = self.writes.next().await {
            warn_of_commit(&group, result);
        }
    }
}

fn warn_of_commit(group: &str, result: Result<(), ClientFault>) {
    if let Err(fault) = result {
        tracing::warn!("cannot commit the offsets of the group {group} in the target cluster: {fault}");
    }
}
