//! Plans a restore, and carries out that plan.

use klamm_client_core::admin::acls::AclBinding;
use klamm_client_core::{Cluster, TopicPartition};
use klamm_remote::restore::{Action, Conflict, Inventory, Plan, Planner, Selection, Target, TopicKey};
use klamm_remote::{Catalogue, METADATA_TOPIC};
use klamm_settings::remote::StoreSettings;

use super::groups::{self, Group};
use super::leaders::{self, Ends};
use super::outcome::Restored;
use super::store::{Backup, BackupChoice, Reader};
use super::target::Brokers;
use super::workers::Progress;
use super::{acls, catalogue, topics, warnings};
use crate::brokers::layout::Layout;
use crate::brokers::offsets;
use crate::brokers::permission::{may_alter_cluster, refusal};
use crate::{Fault, FaultKind, LocalBoxFuture, Mode, Result};

/// What the user asks for.
pub struct Restore {
    pub store: StoreSettings,
    pub selection: Selection,
    pub backup: BackupChoice,
    pub skips_acls: bool,
    /// Whether the user sees a preview, or has accepted that retention deletes restored segments at once.
    pub accepts_expiry: bool,
}

/// A plan that the controller has validated. It is made only once, so a user confirms exactly what is done.
pub struct Survey {
    store: StoreSettings,
    inventory: Inventory,
    plan: Plan,
    catalogue: Catalogue,
    groups: Vec<Group>,
    acls: Vec<AclBinding>,
    expected: Restored,
}

impl Restore {
    /// Changes nothing.
    ///
    /// # Errors
    /// The store or the cluster cannot be read, the user must decide something, or the cluster would refuse a topic.
    pub fn survey<'a>(
        &'a self,
        cluster: &'a Cluster,
        progress: Progress<'a>,
    ) -> LocalBoxFuture<'a, Result<Survey>> {
        Box::pin(async move {
            may_alter_cluster(cluster)
                .await
                .map_err(|fault| refusal(fault, "cannot restore", "Alter on the cluster"))?;
            let layout = Layout::all(cluster).await?;
            let brokers = Brokers::read(cluster).await?;
            brokers.check_tiering()?;
            let store = Reader::open(&self.store, progress).await?;
            let target = target(cluster, &layout, &brokers, progress).await?;
            let own = layout.topics.get(METADATA_TOPIC).map(|topic| topic.id);
            let backup = store.backup(self.backup, own).await?;
            let plan = self.plan(&store, &target, backup.as_ref(), progress).await?;
            if let Some(expiry) = warnings::expiry(&plan, crate::now_ms()).filter(|_| !self.accepts_expiry) {
                return Err(Fault::new(FaultKind::Conflict, format!("nothing has changed: {expiry}")));
            }
            topics::create(cluster, &plan, Mode::DryRun, progress).await?;
            let other_objects = store.inventory.other_objects;
            let mut expected =
                Restored { store: store.location(), other_objects, ..Restored::of(&plan, backup.as_ref()) };
            let mut groups = Vec::new();
            let mut acls = Vec::new();
            let mut backup_ms = None;
            if let (Some(backup), Some(found)) = (&backup, &mut expected.backup) {
                let offsets;
                (offsets, found.offsets_time_ms) = store.offsets(backup.id, progress).await?;
                groups = groups::select(offsets, &plan);
                backup_ms = found.offsets_time_ms.max(Some(backup.time_ms));
                let saved = if self.skips_acls { &[][..] } else { &backup.cluster.acls };
                acls = acls::missing(cluster, saved, &mut expected.warnings).await?;
            }
            expected.acls = acls.len();
            expected.warnings.extend(warnings::of(&plan, &self.selection, backup_ms, crate::now_ms()));
            expected.warnings.extend(brokers.other_store(&store.layout));
            let inventory = store.inventory;
            let store = self.store.clone();
            let catalogue = target.catalogue;
            Ok(Survey { store, inventory, plan, catalogue, groups, acls, expected })
        })
    }

    async fn plan(
        &self,
        store: &Reader,
        target: &Target,
        backup: Option<&Backup>,
        progress: Progress<'_>,
    ) -> Result<Plan> {
        let selection = &self.selection;
        let inventory = &store.inventory;
        if inventory.topics.is_empty() && backup.is_none() {
            return Err(Fault::not_found(format!("{} has no segments and no backup", store.location()))
                .with_remedy("Name the store as the old brokers did, with its prefix."));
        }
        let logs =
            store.logs(&|key: &TopicKey| selection.includes(&key.name) && !target.has(key), progress).await?;
        let backup = backup.map(|backup| (&backup.cluster, backup.time_ms));
        Planner { selection, target, inventory, backup, logs }.plan().map_err(|conflicts| {
            let all = Vec::from_iter(conflicts.iter().map(Conflict::to_string)).join("; ");
            Fault::new(FaultKind::Conflict, format!("nothing has changed: {all}"))
                .with_remedy("--exclude leaves a topic out, and --topic selects some.")
        })
    }
}

async fn target(
    cluster: &Cluster,
    layout: &Layout,
    brokers: &Brokers,
    progress: Progress<'_>,
) -> Result<Target> {
    let topics = layout.topics.values().map(|it| (it.name.to_string(), (it.id, it.partitions.len() as i32)));
    let catalogue = match layout.topics.get(METADATA_TOPIC) {
        Some(topic) => catalogue::read(cluster, topic, progress).await?,
        None => Catalogue::default(),
    };
    Ok(Target { topics: topics.collect(), catalogue, retention: brokers.retention() })
}

impl Survey {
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
            if mode == Mode::Apply {
                self.check_store(progress).await?;
                self.write_catalogue(cluster, progress).await?;
                topics::create(cluster, &self.plan, mode, progress).await?;
                self.start_partitions(cluster, &mut outcome, progress).await?;
            }
            groups::restore(cluster, &self.groups, mode, &mut outcome, progress).await?;
            if mode == Mode::Apply {
                acls::create(cluster, &self.acls).await?;
            }
            Ok(outcome)
        })
    }

    /// Fails if the segments of a topic have changed since the plan, which would leave out the new ones.
    async fn check_store(&self, progress: Progress<'_>) -> Result<()> {
        let before = &self.inventory.topics;
        let now = Reader::open(&self.store, progress).await?.inventory.topics;
        let mut new =
            self.plan.topics.iter().filter(|topic| topic.action != Action::Resume).map(|it| &it.key);
        let Some(key) = new.find(|key| before.get(key) != now.get(key)) else { return Ok(()) };
        let text = format!(
            "nothing has changed: another cluster has just written or deleted segments of {}",
            key.name
        );
        Err(Fault::new(FaultKind::Conflict, text)
            .with_remedy("Stop the old cluster, then run the command again."))
    }

    async fn write_catalogue(&self, cluster: &Cluster, progress: Progress<'_>) -> Result<()> {
        let logs = self
            .plan
            .topics
            .iter()
            .filter(|topic| topic.action == Action::Restore)
            .flat_map(|topic| &topic.logs);
        let now_ms = crate::now_ms();
        let mut events = logs
            .flat_map(|log| log.events(self.catalogue.of(log.partition.id).map(|it| &**it), now_ms))
            .peekable();
        match events.peek() {
            Some(_) => catalogue::write(cluster, events, progress).await,
            None => Ok(()),
        }
    }

    async fn start_partitions(
        &self,
        cluster: &Cluster,
        outcome: &mut Restored,
        progress: Progress<'_>,
    ) -> Result<()> {
        let mut ends = Ends::new();
        for topic in &mut outcome.topics {
            for partition in &mut topic.partitions {
                partition.aborted_transactions = 0;
                ends.insert(
                    TopicPartition::new(topic.name.as_str(), partition.partition),
                    partition.end_offset,
                );
            }
        }
        let ranges = leaders::wait(cluster, ends.clone(), progress).await?;
        for (id, range) in &ranges {
            match (range, outcome.partition_mut(id)) {
                (Ok(range), Some(partition)) => partition.serves(*range),
                _ => drop(ends.remove(id)),
            }
        }
        outcome.failures.extend(offsets::missing(&ranges).into_iter().map(|missing| {
            let failure = missing.what.replacen("offsets of", "the brokers have not started", 1);
            missing
                .fault
                .context(failure)
                .with_remedy("Their logs have the cause. They need the same store as this command.")
        }));
        for id in leaders::abort_transactions(cluster, &ends, progress).await? {
            outcome.partition_mut(&id).into_iter().for_each(|partition| partition.aborted_transactions += 1);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::Uuid;
    use klamm_config::Properties;
    use klamm_remote::Retention;
    use klamm_remote::restore::PlannedTopic;
    use klamm_settings::remote::store_of_properties;

    use super::*;

    fn planned(name: &str, action: Action) -> PlannedTopic {
        PlannedTopic {
            key: TopicKey { name: name.to_owned(), id: Uuid([1; 16]) },
            action,
            partitions: 1,
            replication_factor: 1,
            leader_epoch: 0,
            settings: Default::default(),
            retention: Retention::UNLIMITED,
            has_backup: false,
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
        let inventory = Reader::open(&store, progress).await.unwrap().inventory;
        let (catalogue, groups, acls, expected) = Default::default();
        let plan = Plan { topics, ..Plan::default() };
        let survey = Survey { store, inventory, plan, catalogue, groups, acls, expected };
        upload("resumed", 0);
        survey.check_store(progress).await.unwrap();
        upload("new", 5);
        let fault = survey.check_store(progress).await.unwrap_err();
        assert!(fault.kind == FaultKind::Conflict && fault.message.ends_with("segments of new"), "{fault:?}");
    }
}
