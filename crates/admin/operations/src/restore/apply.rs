//! Carries out the plan of a restore.

use std::collections::BTreeMap;

use klamm_base::Uuid;
use klamm_client_core::admin::records::delete_records;
use klamm_client_core::{Cluster, ErrorCode};
use klamm_link::selection::SCHEMAS_TOPIC;
use klamm_remote::backup::hold::Hold;
use klamm_remote::restore::{Action, Inventory, Plan};

use super::journal::Stage;
use super::outcome::Restored;
use super::store::Reader;
use super::survey::Survey;
use super::{acls, catalogue, groups, schemas, topics};
use crate::brokers::leaders::{self, Ends};
use crate::brokers::offsets;
use crate::brokers::permission::refusal;
use crate::brokers::workers::{self, Progress};
use crate::{Fault, FaultKind, LocalBoxFuture, Mode, Result};

impl Survey {
    /// Whether the cluster takes the place of another one as the owner of topics.
    pub fn takes_topics(&self) -> bool {
        !self.transfer.topics.is_empty()
    }

    /// # Errors
    /// A step has failed on which the others depend. Other faults are in [`Restored::failures`].
    pub fn run<'a>(
        &'a self,
        cluster: &'a Cluster,
        mode: Mode,
        progress: Progress<'a>,
    ) -> LocalBoxFuture<'a, Result<Restored>> {
        Box::pin(async move {
            let mut outcome = self.expected.clone();
            if mode.is_dry_run() {
                groups::restore(cluster, &self.groups, mode, &mut outcome, progress).await?;
                return Ok(outcome);
            }
            let own = self.take_topics(cluster, progress).await?;
            self.write_journal(own, Stage::Begun).await?;
            outcome.failures.extend(self.settings.apply_settings(cluster).await);
            self.write_catalogue(cluster, progress).await?;
            topics::create(cluster, &self.plan, mode, progress).await?;
            self.hold_existing(cluster, mode).await?;
            self.fill_partitions(cluster, &mut outcome, progress).await?;
            self.keep_after_cut(cluster, progress).await?;
            groups::restore(cluster, &self.groups, mode, &mut outcome, progress).await?;
            self.write_journal(own, Stage::Filled).await?;
            outcome.failures.extend(self.settings.apply_users_and_quotas(cluster).await);
            acls::create(cluster, &self.acls).await?;
            if outcome.failures.is_empty() {
                self.release_hold(own, &mut outcome).await?;
                self.write_journal(own, Stage::Finished).await?;
            }
            Ok(outcome)
        })
    }

    /// Lets a cluster on restored disks replace its backup, which then loses what this run has left out.
    async fn release_hold(&self, own: Uuid, outcome: &mut Restored) -> Result<()> {
        let may_be_held = self.uses_own_backup() && self.is_behind_backup() && !self.brokers.are_read_only();
        let Some(backup) = self.backup.as_ref().filter(|_| may_be_held) else { return Ok(()) };
        if self.is_complete || self.discards_rest {
            let released = Hold { time_ms: backup.time_ms, is_released: true };
            return self.store.write(released.put(&self.store.layout, own)).await;
        }
        let text = "the cluster saves no topics, users or ACLs until a run leaves nothing out, or has --discard-rest";
        outcome.warnings.extend(backup.is_held.then(|| text.to_owned()));
        Ok(())
    }

    /// Makes the cluster the owner of the topics. Returns the id of its own backup.
    async fn take_topics(&self, cluster: &Cluster, progress: Progress<'_>) -> Result<Uuid> {
        if !self.takes_over && !self.brokers.are_read_only() {
            self.transfer.check_stopped(&self.store, progress).await?;
            check_store(&self.store, &self.inventory, &self.plan, progress).await?;
        }
        let (own, _) = catalogue::create(cluster).await?;
        self.transfer.carry_out(&self.store, own, &self.brokers.cluster_id, progress).await?;
        Ok(own)
    }

    async fn write_catalogue(&self, cluster: &Cluster, progress: Progress<'_>) -> Result<()> {
        let logs = self.partitions.iter().map(|partition| &partition.listed);
        let now_ms = crate::now_ms();
        let mut events = logs
            .flat_map(|log| log.events(self.target.catalogue.of(log.partition.id).map(|it| &**it), now_ms))
            .peekable();
        match events.peek() {
            Some(_) => catalogue::write(cluster, events, progress).await,
            None => Ok(()),
        }
    }

    /// Whether a new cluster gets records, and the store has no schemas that a later run could add. Without a backup, only
    /// the topic in the new cluster shows that a registry is used.
    fn loses_schemas(&self, topic: &str) -> bool {
        let is_unsaved = match &self.backup {
            Some(backup) => backup.cluster.topics.iter().any(|it| it.name == topic && !it.has_records),
            None => self.target.topics.contains_key(topic),
        };
        is_unsaved && self.in_use.is_empty() && !self.uses_own_backup()
    }

    async fn skip_unknown_ids(&self, cluster: &Cluster, topic: &str) -> Result<()> {
        if !self.target.topics.contains_key(topic) {
            let factors = self.plan.topics.iter().map(|topic| topic.replication_factor);
            schemas::create_topic(cluster, topic, factors.max().unwrap_or(-1)).await?;
        }
        schemas::skip_ids(cluster, topic, schemas::UNKNOWN_IDS).await
    }

    /// Appends the records of the backup, sets the log starts, and ends the open transactions.
    async fn fill_partitions(
        &self,
        cluster: &Cluster,
        outcome: &mut Restored,
        progress: Progress<'_>,
    ) -> Result<()> {
        let mut changed = Vec::from_iter(self.partitions.iter().filter(|partition| self.changes(partition)));
        let ends = changed.iter().map(|it| (it.id.clone(), it.appends_from)).collect();
        let ranges = leaders::wait(cluster, ends, progress).await?;
        changed.retain(|partition| ranges[&partition.id].is_ok());
        outcome.failures.extend(offsets::missing(&ranges).into_iter().map(|missing| {
            let failure = missing.what.replacen("offsets of", "the brokers have not started", 1);
            missing
                .fault
                .context(failure)
                .with_remedy("Their logs have the cause. They need the same store as this command.")
        }));

        // At a gap, the markers of an interrupted run may have replaced records, which this one must name.
        let behind = Vec::from_iter(changed.iter().filter(|it| it.gets_records() || !it.gaps.is_empty()));
        let at_gaps = workers::map_large(&behind, progress, "appending records", async |it| {
            Ok((&it.id, self.records(cluster, it).append().await?))
        });
        let at_gaps = BTreeMap::from_iter(at_gaps.await?);
        for (id, offsets) in
            at_gaps.iter().flat_map(|(id, it)| it.replaced.iter().map(move |offsets| (id, offsets)))
        {
            let first = offsets.start;
            let last = offsets.end - 1;
            outcome.partition_mut(id).into_iter().for_each(|partition| partition.gaps.push((first, last)));
            outcome.warnings.push(format!(
                "the offsets {first} to {last} of {id} are left out, because the transactions that were open at the gap \
                 before them had to be aborted there"
            ));
        }
        let starts = changed
            .iter()
            .filter(|it| ranges[&it.id].as_ref().is_ok_and(|range| range.start < it.offsets.start));
        raise_log_starts(cluster, starts.map(|it| (it.id.clone(), it.offsets.start)).collect(), outcome)
            .await;
        let ends: Ends = changed.iter().map(|it| (it.id.clone(), it.offsets.end)).collect();
        for (id, range) in leaders::wait(cluster, ends, progress).await? {
            if let Some(partition) = outcome.partition_mut(&id) {
                partition.serves(range?);
                partition.aborted_transactions = at_gaps.get(&id).map_or(0, |it| it.aborted);
            }
        }
        let started =
            self.partitions.iter().filter(|it| ranges.get(&it.id).is_none_or(|range| range.is_ok()));
        let restored = started.map(|it| (it.id.clone(), self.restored_offsets(it)));
        for id in leaders::abort_transactions(cluster, &restored.collect(), progress).await? {
            outcome.partition_mut(&id).into_iter().for_each(|partition| partition.aborted_transactions += 1);
        }
        let schemas = self.backup.as_ref().map_or(SCHEMAS_TOPIC, |backup| &backup.cluster.schemas_topic);
        if changed.iter().any(|it| &*it.id.topic == schemas) {
            outcome.failures.extend(schemas::skip_ids(cluster, schemas, schemas::SKIPPED_IDS).await.err());
        } else if self.loses_schemas(schemas) {
            outcome.failures.extend(self.skip_unknown_ids(cluster, schemas).await.err());
        }
        Ok(())
    }
}

async fn raise_log_starts(cluster: &Cluster, starts: Ends, outcome: &mut Restored) {
    for (id, raised) in delete_records(cluster, &starts).await {
        match raised {
            // A topic that is only compacted keeps its start, and has got no batch before the saved one.
            Err(fault) if fault.error_code() != Some(ErrorCode::PolicyViolation) => {
                let failure = format!("cannot remove the deleted records of {id}");
                outcome.failures.push(refusal(fault, failure, "Delete on the topic"));
            }
            _ => {}
        }
    }
}

/// Fails if the segments of a topic have changed since the plan, which would leave out the new ones.
async fn check_store(store: &Reader, before: &Inventory, plan: &Plan, progress: Progress<'_>) -> Result<()> {
    let before = &before.topics;
    let now = store.inventory(progress).await?.topics;
    let mut new =
        plan.topics.iter().filter(|topic| topic.action != Action::Resume && !topic.is_copy).map(|it| &it.key);
    let Some(key) = new.find(|key| before.get(key) != now.get(key)) else { return Ok(()) };
    let text =
        format!("nothing has changed: another cluster has just written or deleted segments of {}", key.name);
    Err(Fault::new(FaultKind::Conflict, text)
        .with_remedy("Stop the old cluster, then run the command again."))
}

#[cfg(test)]
mod tests {
    use klamm_config::Properties;
    use klamm_remote::Retention;
    use klamm_remote::restore::{PlannedTopic, TopicKey};
    use klamm_settings::remote::store_of_properties;

    use super::*;

    fn planned(name: &str, action: Action) -> PlannedTopic {
        PlannedTopic {
            key: TopicKey { name: name.to_owned(), id: Uuid([1; 16]) },
            target: TopicKey { name: name.to_owned(), id: Uuid([1; 16]) },
            is_copy: false,
            journal_id: Uuid([1; 16]),
            action,
            partitions: 1,
            replication_factor: 1,
            leader_epoch: 0,
            settings: Default::default(),
            retention: Retention::UNLIMITED,
            has_backup: false,
            is_tiered: true,
            was_linked: false,
            logs: Vec::new(),
            unnamed_segments: 0,
        }
    }

    #[tokio::test]
    async fn a_segment_after_the_plan_is_a_conflict_unless_its_topic_is_restored_already() {
        let (home, id) = (tempfile::TempDir::new().unwrap(), Uuid([1; 16]));
        let upload = |topic: &str, start: i64| {
            let folder = home.path().join(format!("{topic}-{id}/0"));
            std::fs::create_dir_all(&folder).unwrap();
            std::fs::write(folder.join(format!("{start:020}-{id}.log")), "records").unwrap();
        };
        let progress: Progress<'_> = &|_, _, _| {};
        let url = ("klamm.remote.storage.url".to_owned(), home.path().display().to_string());
        let store = store_of_properties(&Properties::from([url])).unwrap();
        upload("new", 0);
        let topics = vec![planned("new", Action::Restore), planned("resumed", Action::Resume)];
        let (store, plan) = (Reader::new(&store).unwrap(), Plan { topics, ..Plan::default() });
        let before = store.inventory(progress).await.unwrap();
        upload("resumed", 0);
        upload("other", 0);
        check_store(&store, &before, &plan, progress).await.unwrap();
        upload("new", 5);
        assert_eq!(
            check_store(&store, &before, &plan, progress).await.unwrap_err().kind,
            FaultKind::Conflict
        );
    }
}
