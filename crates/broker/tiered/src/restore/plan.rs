//! Decides what happens to each topic of a store and its backup.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::Uuid;
use klamm_log::Retention;
use klamm_recovery::topic_settings::RETENTION_HOLD;

use super::choice::{Conflict, LeftOut, Selection};
use super::forks::EPOCH_MARGIN;
use super::inventory::{Inventory, TopicKey};
use super::log::StoredLog;
use crate::backup::{SavedCluster, SavedTopic};
use crate::catalogue::{Catalogue, RemoteSegments};
use crate::segment::SegmentState;

/// The old cluster may have gone beyond the last producer id that the store knows. A producer that got a used id would have
/// its records taken for duplicates.
const PRODUCER_ID_MARGIN: i64 = 1_000_000_000;
/// Producer ids from here on are ignored: links have tagged them or clients have made them up, and no controller will
/// reach them.
const ASSIGNED_ID_MAX: i64 = 1 << 60;

const SCHEMAS_TOPIC: &str = "_schemas";
/// Settings that name brokers of the old cluster.
const THROTTLES: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// Settings that name a link of the old cluster. The first means that the topic was not writable.
const LINKS: [&str; 2] = ["klamm.link", "klamm.link.ended"];

/// The cluster that is filled.
#[derive(Debug, Default)]
pub struct Target {
    /// The id and the number of partitions of each topic, by name.
    pub topics: BTreeMap<String, (Uuid, i32)>,
    /// All partitions of `__remote_log_metadata`.
    pub catalogue: Catalogue,
    /// The default of its brokers; `None` if it is unknown or they differ.
    pub retention: Option<Retention>,
}

impl Target {
    pub fn has(&self, topic: &TopicKey) -> bool {
        self.topics.get(&topic.name).is_some_and(|(id, _)| *id == topic.id)
    }

    pub fn segments_of(&self, topic_id: Uuid, partition: i32) -> Option<&RemoteSegments> {
        self.catalogue.of(klamm_base::TopicIdPartition { topic_id, partition }).map(|it| &**it)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Creates it with its id and its segments.
    Restore,
    /// It exists with its id, so only the steps after the creation remain.
    Resume,
    /// It was not tiered, and its name exists with another id, such as that of a running Schema Registry. It gets the
    /// records if it has no others.
    Fill,
    /// The store lacks its records. It gets a new id, which tells clients that its offsets begin again.
    CreateEmpty,
    /// The store lacks its records, and its name exists.
    Keep,
}

impl Action {
    pub fn has_records(self) -> bool {
        matches!(self, Action::Restore | Action::Resume | Action::Fill)
    }
}

#[derive(Clone, Debug)]
pub struct PlannedTopic {
    /// Its name and id in the store.
    pub key: TopicKey,
    /// The same in the cluster. The id is that of the store for a topic without records.
    pub target: TopicKey,
    /// It has another id and shares no segments with the original, which may live on. All its records are appended.
    pub is_copy: bool,
    /// Its id in the journal. That of a copy also depends on the new id and on the time, because there may be several.
    pub journal_id: Uuid,
    pub action: Action,
    pub partitions: i32,
    /// -1 for the cluster's default.
    pub replication_factor: i16,
    pub leader_epoch: i32,
    pub settings: BTreeMap<String, String>,
    pub retention: Retention,
    pub has_backup: bool,
    pub is_tiered: bool,
    /// A link has copied it from another cluster until the backup. It is restored as an ordinary topic.
    pub was_linked: bool,
    /// The partitions that have segments. For [`Action::Resume`], only the segments that no record names.
    pub logs: Vec<StoredLog>,
    /// For [`Action::Resume`]: the number of segments in the store that no record names.
    pub unnamed_segments: usize,
}

impl PlannedTopic {
    pub fn log(&self, partition: i32) -> Option<&StoredLog> {
        let place = self.logs.binary_search_by_key(&partition, |log| log.partition.id.partition);
        place.ok().map(|place| &self.logs[place])
    }
}

#[derive(Debug, Default)]
pub struct Plan {
    pub topics: Vec<PlannedTopic>,
    pub left_out: Vec<(TopicKey, LeftOut)>,
    /// The new cluster must assign no smaller producer id.
    pub next_producer_id: i64,
}

/// All that a plan depends on.
pub struct Planner<'a> {
    pub selection: &'a Selection,
    pub target: &'a Target,
    pub inventory: &'a Inventory,
    /// The backup of the old cluster, and the time at which it was written.
    pub backup: Option<(&'a SavedCluster, i64)>,
    /// Whether the target has written that backup.
    pub is_own_backup: bool,
    /// The topics of which that backup has records, but which its list no longer has.
    pub deleted: BTreeSet<Uuid>,
    /// The target only reads the store, so it can share any segments.
    pub is_read_only: bool,
    /// Makes the id of a copy.
    pub new_id: &'a dyn Fn() -> Uuid,
    /// The logs of the selected topics of the inventory, sorted by partition; see [`PlannedTopic::logs`].
    pub logs: BTreeMap<TopicKey, Vec<StoredLog>>,
}

/// One of the ids that a name has in the store or in the backup.
struct Candidate {
    key: TopicKey,
    /// `None` if the topic can be restored.
    reason_against: Option<LeftOut>,
}

impl Planner<'_> {
    /// # Errors
    /// All conflicts.
    pub fn plan(mut self) -> Result<Plan, Vec<Conflict>> {
        let saved = self.backup.into_iter().flat_map(|(cluster, _)| &cluster.topics);
        let saved_by_id: BTreeMap<Uuid, &SavedTopic> = saved.map(|topic| (topic.id, topic)).collect();
        let mut ids_by_name = BTreeMap::<&String, BTreeSet<Uuid>>::new();
        for key in self.inventory.topics.keys() {
            ids_by_name.entry(&key.name).or_default().insert(key.id);
        }
        for topic in saved_by_id.values() {
            ids_by_name.entry(&topic.name).or_default().insert(topic.id);
        }

        let mut conflicts = Vec::new();
        for name in &self.selection.topics {
            if !ids_by_name.contains_key(&name) {
                conflicts.push(Conflict::UnknownTopic(name.clone()));
            }
        }
        ids_by_name.retain(|name, _| self.selection.includes(name));
        for id in &self.selection.ids {
            if !ids_by_name.values().any(|ids| ids.contains(id)) {
                conflicts.push(Conflict::UnknownId(*id));
            }
        }

        let mut plan = Plan { next_producer_id: self.next_producer_id(), ..Plan::default() };
        for (name, ids) in ids_by_name {
            match self.plan_name(name, ids, &saved_by_id, &mut plan.left_out) {
                Ok(Some(topic)) => plan.topics.push(topic),
                Ok(None) => {}
                Err(conflict) => conflicts.push(conflict),
            }
        }
        if conflicts.is_empty() { Ok(plan) } else { Err(conflicts) }
    }

    /// Plans at most one of the topics that have had this name, and adds the others to `left_out`.
    fn plan_name(
        &mut self,
        name: &String,
        ids: BTreeSet<Uuid>,
        saved_by_id: &BTreeMap<Uuid, &SavedTopic>,
        left_out: &mut Vec<(TopicKey, LeftOut)>,
    ) -> Result<Option<PlannedTopic>, Conflict> {
        let saved_topic = |id: Uuid| saved_by_id.get(&id).copied().filter(|topic| topic.name == *name);
        let mut candidates = Vec::new();
        for id in ids {
            let key = TopicKey { name: name.clone(), id };
            let reason_against = self.reason_against(&key, saved_topic(id));
            candidates.push(Candidate { key, reason_against });
        }
        let Some(key) = self.choose(name, candidates, left_out)? else { return Ok(None) };
        let saved = saved_topic(key.id);
        self.plan_topic(saved, key).map(Some)
    }

    fn next_producer_id(&self) -> i64 {
        let producers = self.logs.values().flatten().flat_map(|log| &log.producers);
        let in_logs = producers.map(|producer| producer.producer_id);
        let in_backup = self.backup.map(|(cluster, _)| cluster.next_producer_id);
        let highest = in_logs.chain(in_backup).filter(|id| *id < ASSIGNED_ID_MAX).fold(0, i64::max);
        highest + PRODUCER_ID_MARGIN
    }

    fn logs_of(&self, key: &TopicKey) -> &[StoredLog] {
        self.logs.get(key).map_or(&[], Vec::as_slice)
    }

    fn has_segments(&self, key: &TopicKey) -> bool {
        self.logs_of(key).iter().any(|log| !log.segments.is_empty() || log.is_encrypted())
    }

    /// Whether the last upload of a topic is known to have begun before the backup was written.
    fn predates_backup(&self, key: &TopicKey) -> bool {
        let Some((_, backup_ms)) = self.backup else { return false };
        let last_upload_ms = self.logs_of(key).iter().filter_map(StoredLog::upload_ms).max();
        last_upload_ms.is_some_and(|upload_ms| upload_ms < backup_ms)
    }

    /// What the cluster has now says nothing about an earlier time.
    fn is_in_target(&self, key: &TopicKey) -> bool {
        self.selection.at_ms.is_none() && self.target.has(key)
    }

    /// The states of a topic's segments in the cluster's catalogue.
    fn states_of(&self, key: &TopicKey) -> impl Iterator<Item = SegmentState> + use<'_> {
        self.target.catalogue.of_topic(key.id).flat_map(|known| known.iter()).map(|segment| segment.state)
    }

    fn is_copy(&self, key: &TopicKey) -> bool {
        // The deletion of a segment cannot be taken back.
        let is_being_deleted =
            !self.target.has(key) && self.states_of(key).any(|it| it == SegmentState::Deleting);
        self.selection.new_name.is_some()
            || (self.selection.at_ms.is_some() && !self.is_read_only)
            || is_being_deleted
            || (!self.is_read_only
                && !self.target.has(key)
                && self.logs_of(key).iter().any(|log| !log.torn_gaps.is_empty()))
    }

    /// Why a topic is not restored, whatever other ids its name has.
    fn reason_against(&self, key: &TopicKey, saved: Option<&SavedTopic>) -> Option<LeftOut> {
        let schemas = self.backup.map_or(SCHEMAS_TOPIC, |(cluster, _)| &cluster.schemas_topic);
        if (key.name == schemas || key.name == SCHEMAS_TOPIC) && saved.is_none_or(|topic| !topic.has_records)
        {
            return Some(LeftOut::Schemas);
        }
        if saved.is_some() || self.is_in_target(key) {
            return None;
        }
        if !self.has_segments(key) {
            return Some(LeftOut::NoSegments);
        }
        // The topic existed before the backup and is not in it, so it was deleted in between.
        // The target's own backup says that only about topics that the target has had.
        let is_known = !self.is_own_backup || self.target.catalogue.of_topic(key.id).any(|it| it.is_claimed);
        let is_given_up = self.states_of(key).next().is_some()
            && self.states_of(key).all(|it| it == SegmentState::Deleting);
        let is_deleted =
            (is_known && self.predates_backup(key)) || is_given_up || self.deleted.contains(&key.id);
        if is_deleted && !self.selection.ids.contains(&key.id) {
            return Some(LeftOut::Deleted);
        }
        None
    }

    /// The id for a name: the user's, else the one that the cluster has, else the only one.
    fn choose(
        &self,
        name: &String,
        candidates: Vec<Candidate>,
        left_out: &mut Vec<(TopicKey, LeftOut)>,
    ) -> Result<Option<TopicKey>, Conflict> {
        let is_requested = |key: &TopicKey| self.selection.ids.contains(&key.id);
        let usable = candidates.iter().filter(|candidate| candidate.reason_against.is_none());
        let mut chosen = Vec::from_iter(usable.map(|candidate| candidate.key.clone()));
        if candidates.iter().any(|candidate| is_requested(&candidate.key)) {
            chosen.retain(is_requested);
        } else if chosen.iter().any(|key| self.is_in_target(key)) {
            chosen.retain(|key| self.is_in_target(key));
        }
        if chosen.len() > 1 {
            return Err(Conflict::SeveralIds(name.clone(), chosen.iter().map(|key| key.id).collect()));
        }
        for Candidate { key, reason_against } in candidates {
            if chosen.contains(&key) {
                continue;
            }
            // A topic that the user has named is not left out silently, unless another id takes its place.
            let is_named = is_requested(&key) || self.selection.topics.contains(name);
            if is_named
                && chosen.is_empty()
                && let Some(reason) = reason_against
            {
                return Err(Conflict::LeftOut(key.name, reason));
            }
            left_out.push((key, reason_against.unwrap_or(LeftOut::OtherId)));
        }
        Ok(chosen.pop())
    }

    fn plan_topic(&mut self, saved: Option<&SavedTopic>, key: TopicKey) -> Result<PlannedTopic, Conflict> {
        // Segments that are older than a backup without tiering remain from before it was switched off.
        let has_recent_segments = self.has_segments(&key) && !self.predates_backup(&key);
        let is_tiered = saved.is_none_or(|topic| topic.is_tiered) || has_recent_segments;
        let name = self.selection.new_name.clone().unwrap_or_else(|| key.name.clone());
        let existing = self.target.topics.get(&name);
        let has_records = is_tiered || saved.is_some_and(|topic| topic.has_records);
        let is_copy = has_records && self.is_copy(&key);
        let in_store =
            self.logs_of(&key).last().filter(|_| is_tiered).map_or(1, |log| log.partition.id.partition + 1);
        let needed_partitions = in_store.max(saved.map_or(1, |topic| topic.partitions));
        let action = match existing {
            _ if !has_records && self.selection.new_name.is_some() => {
                return Err(Conflict::NoRecords(key.name));
            }
            Some(_) if !has_records => Action::Keep,
            Some((id, _)) if *id == key.id && is_copy => return Err(Conflict::Living(name)),
            Some((id, _)) if *id == key.id => Action::Resume,
            Some((_, count)) if (is_copy || !is_tiered) && needed_partitions == *count => Action::Fill,
            Some(_) => return Err(Conflict::NameInUse(name)),
            None if has_records => Action::Restore,
            None => Action::CreateEmpty,
        };
        let id = match existing {
            Some((id, _)) if has_records => *id,
            _ if is_copy => (self.new_id)(),
            _ => key.id,
        };
        let logs = self.logs.remove(&key).filter(|_| is_tiered).unwrap_or_default();
        let partitions = existing.map_or(needed_partitions, |(_, partitions)| *partitions);
        let saved_factor = saved.map(|topic| topic.replication_factor);
        let replication_factor = self.selection.replication_factor.or(saved_factor).unwrap_or(-1);
        let must_be_unlimited = has_records && self.selection.has_unlimited_retention;
        let retention = match saved {
            Some(topic) if !must_be_unlimited => topic.retention,
            _ => Retention::UNLIMITED,
        };
        let mut settings = self.settings(saved, retention, is_tiered);
        let deletes = settings.get("cleanup.policy").is_none_or(|policies| policies.contains("delete"));
        // A topic that exists keeps its own retention, which only for a copy must be the planned one.
        let is_limited = retention != Retention::UNLIMITED || (action == Action::Fill && !is_copy);
        if self.selection.holds_retention && has_records && deletes && is_limited {
            settings.insert(RETENTION_HOLD.to_owned(), "true".to_owned());
        }
        let topic = PlannedTopic {
            partitions,
            replication_factor,
            leader_epoch: highest_epoch(saved, &logs).saturating_add(EPOCH_MARGIN),
            settings,
            has_backup: saved.is_some(),
            was_linked: saved.is_some_and(|topic| topic.settings.contains_key(LINKS[0])),
            unnamed_segments: if action == Action::Resume { self.count_unnamed(&key) } else { 0 },
            journal_id: if is_copy { journal_id(key.id, id, self.selection.at_ms) } else { key.id },
            target: TopicKey { name, id },
            is_copy,
            key,
            action,
            is_tiered,
            retention,
            logs,
        };
        if action == Action::Restore || is_copy {
            self.check(&topic)?;
        }
        Ok(topic)
    }

    fn settings(
        &self,
        saved: Option<&SavedTopic>,
        retention: Retention,
        is_tiered: bool,
    ) -> BTreeMap<String, String> {
        let mut settings = saved.map(|topic| topic.settings.clone()).unwrap_or_default();
        settings.retain(|name, _| !THROTTLES.contains(&name.as_str()) && !LINKS.contains(&name.as_str()));
        settings.remove(RETENTION_HOLD);
        if is_tiered {
            settings.insert("remote.storage.enable".to_owned(), "true".to_owned());
        }
        // A limit is left to the default of the new cluster only if that equals the limit in the backup.
        // Without a backup, a later change of the default must not delete records either.
        let is_as_saved = saved.is_some_and(|topic| topic.retention == retention);
        let default = if is_as_saved { self.target.retention } else { None };
        if default.is_none_or(|default| default.ms != retention.ms) {
            settings.insert("retention.ms".to_owned(), retention.ms.to_string());
        }
        if default.is_none_or(|default| default.bytes != retention.bytes) {
            settings.insert("retention.bytes".to_owned(), retention.bytes.to_string());
        }
        settings
    }

    /// Checks that the leaders will find in the catalogue what the plan expects.
    fn check(&self, topic: &PlannedTopic) -> Result<(), Conflict> {
        let name = || topic.key.name.clone();
        if topic.logs.iter().any(StoredLog::is_encrypted) {
            return Err(Conflict::Encrypted(name()));
        }
        for known in self.target.catalogue.of_topic(topic.key.id).filter(|_| !topic.is_copy) {
            let usable = topic.log(known.partition.id.partition).into_iter().flat_map(|log| &log.segments);
            let usable: BTreeSet<Uuid> = usable.map(|segment| segment.id).collect();
            if known.iter().any(|segment| !usable.contains(&segment.id)) {
                return Err(Conflict::StoreChanged(name()));
            }
        }
        Ok(())
    }

    /// Number of segments of a topic that are in the store, but not in the catalogue of the new cluster.
    fn count_unnamed(&self, key: &TopicKey) -> usize {
        let mut count = 0;
        for (index, segments) in self.inventory.topics.get(key).into_iter().flatten() {
            let named = self.target.segments_of(key.id, *index).into_iter().flat_map(RemoteSegments::iter);
            let named: BTreeSet<Uuid> = named.map(|segment| segment.id).collect();
            count += segments.iter().filter(|segment| !named.contains(&segment.id)).count();
        }
        count
    }
}

/// The highest leader epoch of a topic that its backup or its segments have.
fn highest_epoch(saved: Option<&SavedTopic>, logs: &[StoredLog]) -> i32 {
    logs.iter().map(|log| log.highest_epoch).fold(saved.map_or(0, |topic| topic.leader_epoch), i32::max)
}

/// Both ids are random, so mixing them gives an id that nothing else has.
fn journal_id(original: Uuid, copy: Uuid, at_ms: Option<i64>) -> Uuid {
    let original = original.halves();
    let copy = copy.halves();
    Uuid::from_halves(original.0 ^ copy.1, original.1 ^ copy.0 ^ at_ms.unwrap_or(0).cast_unsigned())
}
