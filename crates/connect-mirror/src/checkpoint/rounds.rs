//! The periodic requests of a checkpoint task: it translates offsets, and commits them in the target cluster.

use std::collections::BTreeMap;

use klamm_client_core::admin::describe_groups::describe_groups;
use klamm_client_core::admin::groups::{commit_offsets, committed_offsets};
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec, list_offsets};
use klamm_client_core::group::Committed;
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_connect_api::{Failure, Settings, TopicPartition};

use super::history::History;
use super::plan::SourceGroups;
use super::reader::Reader;
use super::sync_store::SyncStore;
use crate::clients::{self, Side};
use crate::formats::{Checkpoint, OffsetSync};
use crate::planning::{Periodic, wait_for_any};
use crate::policy::Policy;
use crate::requests::{failure, is_error};
use crate::settings::checkpoint::{
    ASSIGNED_GROUPS, CHECKPOINTS_INTERVAL, EMITS_CHECKPOINTS, OFFSETS_INTERVAL, SYNCS_OFFSETS,
};

/// The state of a checkpoint task.
pub struct Rounds {
    policy: Policy,
    groups: Vec<String>,
    source: SourceGroups,
    target: Cluster,
    syncs: SyncStore,
    syncs_reader: Reader,
    history: History,
    /// Reads the checkpoints of earlier tasks, before the first round.
    history_reader: Option<Reader>,
    translations: Periodic,
    commits: Periodic,
}

impl Rounds {
    /// # Errors
    /// A setting is invalid.
    pub fn new(settings: &Settings) -> Result<Rounds, Failure> {
        let (policy, side) = (Policy::new(settings), Side::of_syncs(settings));
        let groups: Vec<String> = settings.list(&ASSIGNED_GROUPS).into_iter().map(str::to_owned).collect();
        let of_syncs =
            clients::internal_consumer(settings, side, &format!("offset-syncs-{}-consumer", side.name()))?;
        let of_history = clients::internal_consumer(settings, Side::Target, "checkpoints-target-consumer")?;
        Ok(Rounds {
            source: SourceGroups::new(settings)?,
            target: clients::admin(settings, Side::Target, "checkpoint-target-admin")?,
            syncs: SyncStore::default(),
            syncs_reader: Reader::new(of_syncs, &side.syncs_topic(&policy)),
            history: History::new(&groups),
            history_reader: Some(Reader::new(of_history, &policy.checkpoints_topic())),
            translations: Periodic::new(settings, &EMITS_CHECKPOINTS, &CHECKPOINTS_INTERVAL),
            commits: Periodic::new(settings, &SYNCS_OFFSETS, &OFFSETS_INTERVAL),
            policy,
            groups,
        })
    }

    /// Waits for the next work, does it, and returns the new checkpoints.
    ///
    /// # Errors
    /// Offsets or an internal topic cannot be read.
    pub async fn next(&mut self) -> Result<Vec<Checkpoint>, Failure> {
        if let Some(reader) = self.history_reader.take() {
            self.load(reader).await?;
        }
        if self.translations.due().is_none() {
            return std::future::pending().await;
        }
        wait_for_any(&[&self.translations, &self.commits]).await;
        // The work that is due first comes first, so that slow translations do not prevent commits.
        if self.commits.due().is_some() && self.commits.due() < self.translations.due() && self.commits.take()
        {
            self.commit().await;
            return Ok(Vec::new());
        }
        self.translations.take();
        self.translate().await
    }

    async fn load(&mut self, mut reader: Reader) -> Result<(), Failure> {
        let history = &mut self.history;
        let mut load =
            |key: &[u8], value: &[u8]| Checkpoint::decode(key, value).map(|last| history.load(last));
        let Err(fault) = reader.read_to_end(&mut load).await else { return Ok(()) };
        let failure = failure(format_args!("cannot read the topic {}", reader.topic()), &fault);
        if !is_error(&fault, ErrorCode::TopicAuthorizationFailed) {
            return Err(failure);
        }
        tracing::warn!("{failure}. Without the right to read it, groups that are behind get no checkpoints");
        self.read_syncs().await?;
        self.syncs.forget_older();
        Ok(())
    }

    async fn read_syncs(&mut self) -> Result<(), Failure> {
        let syncs = &mut self.syncs;
        let mut add = |key: &[u8], value: &[u8]| OffsetSync::decode(key, value).map(|sync| syncs.add(sync));
        let result = self.syncs_reader.read_to_end(&mut add).await;
        result.map_err(|fault| {
            failure(format_args!("cannot read the topic {}", self.syncs_reader.topic()), &fault)
        })
    }

    async fn translate(&mut self) -> Result<Vec<Checkpoint>, Failure> {
        self.read_syncs().await?;
        let mut checkpoints = Vec::new();
        for group in &self.groups {
            let offsets = self.source.offsets(group).await?;
            checkpoints.extend(self.history.translate(group, offsets, &self.syncs, &self.policy));
        }
        Ok(checkpoints)
    }

    /// A group that gets members after the check is still safe: its coordinator refuses the commit.
    async fn commit(&self) {
        for (group, described) in describe_groups(&self.target, &self.groups).await {
            if described.is_ok_and(|described| !described.members.is_empty()) {
                continue;
            }
            let Err(fault) = self.commit_for(&group).await else { continue };
            tracing::warn!("cannot commit the offsets of the group {group} in the target cluster: {fault}");
            // The other groups would wait for the same cluster.
            if fault.error_code().is_none() {
                return;
            }
        }
    }

    /// Removes the offsets that are not known to be in the copy. One beyond its end belongs to an earlier copy, and would make
    /// the group skip records when this one has grown.
    async fn keep_existing(&self, group: &str, offsets: &mut BTreeMap<TopicPartition, Committed>) {
        let mut wanted = BTreeMap::new();
        for partition in offsets.keys() {
            // The request for a missing topic would be repeated until its deadline.
            if self.target.topic(&partition.topic, false).await.is_ok() {
                wanted.insert(partition.clone(), OffsetSpec::Latest);
            }
        }
        let ends = list_offsets(&self.target, &wanted, IsolationLevel::ReadUncommitted).await;
        offsets.retain(|partition, Committed { offset, .. }| {
            let reason = match ends.get(partition) {
                Some(Ok(end)) if *offset <= end.offset => return true,
                Some(Ok(end)) => format!("the copy ends at offset {}", end.offset),
                Some(Err(fault)) => fault.to_string(),
                None => "the copy was not found".to_owned(),
            };
            tracing::warn!("offset {offset} of {partition} is not committed for the group {group}: {reason}");
            false
        });
    }

    /// Only moves offsets forward, because the group may have read in the target cluster.
    async fn commit_for(&self, group: &str) -> Result<(), ClientFault> {
        if self.history.of(group).next().is_none() {
            return Ok(());
        }
        let (current, mut later) = (committed_offsets(&self.target, group).await?, BTreeMap::new());
        for Checkpoint { partition, offsets, metadata, .. } in self.history.of(group) {
            if current.get(partition).is_none_or(|current| current.offset < offsets.downstream) {
                let committed =
                    Committed { offset: offsets.downstream, leader_epoch: -1, metadata: metadata.clone() };
                later.insert(partition.clone(), committed);
            }
        }
        self.keep_existing(group, &mut later).await;
        if later.is_empty() {
            return Ok(());
        }
        let errors = commit_offsets(&self.target, group, &later).await?;
        match errors.into_iter().find(|(_, error)| *error != ErrorCode::None) {
            Some((partition, error)) => {
                Err(ClientFault::Refused { error, message: Some(partition.to_string()) })
            }
            None => Ok(()),
        }
    }
}
