//! Decides what happens to each topic of a store and its backup.

use klamm_base::{SortedMap, SortedSet, Uuid};
use klamm_log::Retention;

use super::choice::{Conflict, LeftOut, Selection};
use super::describe::NO_BROKER;
use super::inventory::{Inventory, TopicKey};
use super::log::StoredLog;
use crate::backup::{SavedCluster, SavedTopic};
use crate::catalogue::{Catalogue, RemoteSegments};
use crate::segment::{RemoteSegment, SegmentState};

/// The old cluster may have gone beyond the last epoch and the last producer id that the store knows. Its clients would ignore
/// a leader with a lower epoch, and a producer that got a used id would have its records taken for duplicates.
const EPOCH_MARGIN: i32 = 1_000;
const PRODUCER_ID_MARGIN: i64 = 1_000_000_000;
/// Clients have made up larger ids, and no controller will reach them.
const ASSIGNED_ID_MAX: i64 = 1 << 60;

const SCHEMAS_TOPIC: &str = "_schemas";
/// Settings that name brokers of the old cluster.
const THROTTLES: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// The cluster that is filled.
#[derive(Debug, Default)]
pub struct Target {
    /// Id and number of partitions.
    pub topics: SortedMap<String, (Uuid, i32)>,
    /// All partitions of `__remote_log_metadata`.
    pub catalogue: Catalogue,
    /// The default of its brokers; `None` if it is unknown or they differ.
    pub retention: Option<Retention>,
}

impl Target {
    pub fn has(&self, topic: &TopicKey) -> bool {
        self.topics.get(&topic.name).is_some_and(|(id, _)| *id == topic.id)
    }

    fn segments_of(&self, topic_id: Uuid, partition: i32) -> Option<&RemoteSegments> {
        self.catalogue.of(klamm_base::TopicIdPartition { topic_id, partition }).map(|it| &**it)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Creates it with its id and its segments.
    Restore,
    /// It exists with its id, so only the steps after the creation remain.
    Resume,
    /// It was not tiered. It gets a new id, which tells clients that its offsets begin again.
    CreateEmpty,
    /// It was not tiered, and its name exists.
    Keep,
}

#[derive(Clone, Debug)]
pub struct PlannedTopic {
    pub key: TopicKey,
    pub action: Action,
    pub partitions: i32,
    /// -1 for the cluster's default.
    pub replication_factor: i16,
    pub leader_epoch: i32,
    pub settings: SortedMap<String, String>,
    pub retention: Retention,
    pub has_backup: bool,
    /// The partitions that have objects. For [`Action::Resume`], only the offsets that an earlier run has restored.
    pub logs: Vec<StoredLog>,
    /// For [`Action::Resume`]: the number of segments in the store that no record names.
    pub unnamed_segments: usize,
}

impl PlannedTopic {
    pub fn log(&self, partition: i32) -> Option<&StoredLog> {
        let place = self.logs.binary_search_by_key(&partition, |log| log.partition.id.partition);
        place.ok().map(|place| &self.logs[place])
    }

    /// The offset after the restored records of a partition.
    pub fn end(&self, partition: i32) -> i64 {
        self.log(partition).map_or(0, |log| log.offsets.end)
    }
}

#[derive(Debug, Default)]
pub struct Plan {
    pub topics: Vec<PlannedTopic>,
    pub left_out: Vec<(TopicKey, LeftOut)>,
    /// The cluster must assign no smaller one.
    pub next_producer_id: i64,
}

/// All that a plan depends on.
pub struct Planner<'a> {
    pub selection: &'a Selection,
    pub target: &'a Target,
    pub inventory: &'a Inventory,
    /// With its time.
    pub backup: Option<(&'a SavedCluster, i64)>,
    /// For the selected topics of the inventory that the target lacks, ascending by partition.
    pub logs: SortedMap<TopicKey, Vec<StoredLog>>,
}

impl Planner<'_> {
    /// # Errors
    /// All conflicts.
    pub fn plan(mut self) -> Result<Plan, Vec<Conflict>> {
        let saved = self.backup.into_iter().flat_map(|(cluster, _)| &cluster.topics);
        let saved: SortedMap<Uuid, &SavedTopic> = saved.map(|topic| (topic.id, topic)).collect();
        let keys = self.inventory.topics.keys().map(|key| (&key.name, key.id));
        let mut names = SortedMap::<&String, SortedSet<Uuid>>::new();
        for (name, id) in keys.chain(saved.values().map(|topic| (&topic.name, topic.id))) {
            names.entry(name).or_default().insert(id);
        }
        let unknown = self.selection.topics.iter().filter(|name| !names.contains_key(name));
        let mut conflicts = Vec::from_iter(unknown.cloned().map(Conflict::UnknownTopic));
        names.retain(|name, _| self.selection.includes(name));
        let unknown = self.selection.ids.iter().filter(|id| !names.values().any(|ids| ids.contains(id)));
        conflicts.extend(unknown.copied().map(Conflict::UnknownId));
        let mut plan = Plan { next_producer_id: self.next_producer_id(), ..Plan::default() };
        for (name, ids) in names {
            let saved = |key: &TopicKey| saved.get(&key.id).copied().filter(|topic| topic.name == key.name);
            let keys = ids.into_iter().map(|id| TopicKey { name: name.clone(), id });
            let candidates = keys.map(|key| (self.reason_against(&key, saved(&key)), key)).collect();
            let chosen = self.choose(name, candidates, &mut plan.left_out);
            match chosen.and_then(|key| key.map(|key| self.topic(saved(&key), key)).transpose()) {
                Ok(topic) => plan.topics.extend(topic),
                Err(conflict) => conflicts.push(conflict),
            }
        }
        if conflicts.is_empty() { Ok(plan) } else { Err(conflicts) }
    }

    fn next_producer_id(&self) -> i64 {
        let known = self.logs.values().flatten().flat_map(|log| &log.producers).map(|it| it.producer_id);
        let known = known.chain(self.backup.map(|(cluster, _)| cluster.next_producer_id));
        known.filter(|id| *id < ASSIGNED_ID_MAX).fold(0, i64::max) + PRODUCER_ID_MARGIN
    }

    fn logs_of(&self, key: &TopicKey) -> &[StoredLog] {
        self.logs.get(key).map_or(&[], Vec::as_slice)
    }

    fn has_segments(&self, key: &TopicKey) -> bool {
        self.logs_of(key).iter().any(|log| !log.segments.is_empty() || log.is_encrypted())
    }

    fn predates_backup(&self, key: &TopicKey) -> bool {
        let upload_ms = self.logs_of(key).iter().filter_map(StoredLog::upload_ms).max();
        upload_ms.zip(self.backup).is_some_and(|(upload_ms, (_, backup_ms))| upload_ms < backup_ms)
    }

    fn reason_against(&self, key: &TopicKey, saved: Option<&SavedTopic>) -> Option<LeftOut> {
        let schemas = self.backup.map_or(SCHEMAS_TOPIC, |(cluster, _)| &cluster.schemas_topic);
        match saved {
            _ if key.name == schemas || key.name == SCHEMAS_TOPIC => Some(LeftOut::Schemas),
            None if self.target.has(key) => None,
            None if !self.has_segments(key) => Some(LeftOut::NoSegments),
            None if self.predates_backup(key) && !self.selection.ids.contains(&key.id) => {
                Some(LeftOut::Deleted)
            }
            _ => None,
        }
    }

    /// The id for a name: the user's, else the one that the cluster has, else the only one.
    fn choose(
        &self,
        name: &String,
        candidates: Vec<(Option<LeftOut>, TopicKey)>,
        left_out: &mut Vec<(TopicKey, LeftOut)>,
    ) -> Result<Option<TopicKey>, Conflict> {
        let is_asked_for = |key: &TopicKey| self.selection.ids.contains(&key.id);
        let mut chosen = Vec::from_iter(candidates.iter().filter(|it| it.0.is_none()).map(|it| it.1.clone()));
        if candidates.iter().any(|(_, key)| is_asked_for(key)) {
            chosen.retain(is_asked_for);
        } else if chosen.iter().any(|key| self.target.has(key)) {
            chosen.retain(|key| self.target.has(key));
        }
        if chosen.len() > 1 {
            return Err(Conflict::SeveralIds(name.clone(), chosen.iter().map(|key| key.id).collect()));
        }
        for (reason, key) in candidates.into_iter().filter(|(_, key)| !chosen.contains(key)) {
            let is_wanted = is_asked_for(&key) || self.selection.topics.contains(name);
            if let Some(reason) = reason.filter(|_| is_wanted && chosen.is_empty()) {
                return Err(Conflict::LeftOut(key.name, reason));
            }
            left_out.push((key, reason.unwrap_or(LeftOut::OtherId)));
        }
        Ok(chosen.pop())
    }

    fn topic(&mut self, saved: Option<&SavedTopic>, key: TopicKey) -> Result<PlannedTopic, Conflict> {
        // Segments that are older than a backup without tiering remain from before it was switched off.
        let is_tiered = saved.is_none_or(|topic| topic.is_tiered)
            || (self.has_segments(&key) && !self.predates_backup(&key));
        let existing = self.target.topics.get(&key.name);
        let (action, logs) = match existing {
            Some((_, partitions)) if self.target.has(&key) => {
                (Action::Resume, self.restored(&key, *partitions))
            }
            Some(_) if is_tiered => return Err(Conflict::NameInUse(key.name)),
            Some(_) => (Action::Keep, Vec::new()),
            None if is_tiered => (Action::Restore, self.logs.remove(&key).unwrap_or_default()),
            None => (Action::CreateEmpty, Vec::new()),
        };
        let known = logs.last().map_or(1, |log| log.partition.id.partition + 1);
        let epochs = logs.iter().flat_map(|log| &log.segments).flat_map(|it| &it.epochs).map(|it| it.epoch);
        let retention = match saved {
            Some(topic) if !(is_tiered && self.selection.has_unlimited_retention) => topic.retention,
            _ => Retention::UNLIMITED,
        };
        let topic = PlannedTopic {
            partitions: existing.map_or(known.max(saved.map_or(1, |it| it.partitions)), |(_, count)| *count),
            replication_factor: self
                .selection
                .replication_factor
                .or(saved.map(|it| it.replication_factor))
                .unwrap_or(-1),
            leader_epoch: epochs
                .fold(saved.map_or(0, |it| it.leader_epoch), i32::max)
                .saturating_add(EPOCH_MARGIN),
            settings: self.settings(saved, retention, is_tiered),
            has_backup: saved.is_some(),
            unnamed_segments: if action == Action::Resume { self.count_unnamed(&key) } else { 0 },
            key,
            action,
            retention,
            logs,
        };
        match action {
            Action::Restore => self.check(&topic).map(|()| topic),
            _ => Ok(topic),
        }
    }

    fn settings(
        &self,
        saved: Option<&SavedTopic>,
        retention: Retention,
        is_tiered: bool,
    ) -> SortedMap<String, String> {
        let mut settings = saved.map(|topic| topic.settings.clone()).unwrap_or_default();
        settings.retain(|name, _| !THROTTLES.contains(&name.as_str()));
        if is_tiered {
            settings.insert("remote.storage.enable".to_owned(), "true".to_owned());
        }
        // Without a backup, a later change of the default must not delete records either.
        let default =
            self.target.retention.filter(|_| saved.is_some_and(|topic| topic.retention == retention));
        let limits = [
            ("retention.ms", retention.ms, default.map(|it| it.ms)),
            ("retention.bytes", retention.bytes, default.map(|it| it.bytes)),
        ];
        for (name, value, _) in limits.into_iter().filter(|(_, value, default)| *default != Some(*value)) {
            settings.insert(name.to_owned(), value.to_string());
        }
        settings
    }

    /// Checks that the leaders will find in the catalogue what the plan expects.
    fn check(&self, topic: &PlannedTopic) -> Result<(), Conflict> {
        let name = || topic.key.name.clone();
        if topic.logs.iter().any(StoredLog::is_encrypted) {
            return Err(Conflict::Encrypted(name()));
        }
        for known in self.target.catalogue.of_topic(topic.key.id) {
            if known.is_claimed || known.iter().any(|segment| segment.state == SegmentState::Deleting) {
                return Err(Conflict::Claimed(name()));
            }
            let usable = topic.log(known.partition.id.partition).into_iter().flat_map(|log| &log.segments);
            let usable: SortedSet<Uuid> = usable.map(|segment| segment.id).collect();
            if known.iter().any(|segment| !usable.contains(&segment.id)) {
                return Err(Conflict::StoreChanged(name()));
            }
        }
        Ok(())
    }

    /// Where an earlier run has let each partition continue, unless retention has deleted those segments since.
    fn restored(&self, key: &TopicKey, partitions: i32) -> Vec<StoredLog> {
        let log = |index| {
            let found = self.target.segments_of(key.id, index)?.readable_after(0);
            let order = |segment: &&RemoteSegment| (segment.last_epoch(), segment.end);
            let end = found.filter(|segment| segment.broker_id == NO_BROKER).max_by_key(order)?.end;
            Some(StoredLog { offsets: end..end, ..StoredLog::empty(key.partition(index)) })
        };
        (0..partitions).filter_map(log).collect()
    }

    fn count_unnamed(&self, key: &TopicKey) -> usize {
        let mut count = 0;
        for (index, segments) in self.inventory.topics.get(key).into_iter().flatten() {
            let named = self.target.segments_of(key.id, *index).into_iter().flat_map(RemoteSegments::iter);
            let named: SortedSet<Uuid> = named.map(|segment| segment.id).collect();
            count += segments.iter().filter(|segment| !named.contains(&segment.id)).count();
        }
        count
    }
}
