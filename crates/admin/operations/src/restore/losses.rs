//! Finds what a restore does not bring back, and what may be incomplete.

use std::collections::{BTreeMap, BTreeSet};

use klamm_recovery::kinds::{self, Carrier, Kind};
use klamm_remote::backup::journal::Journal;
use klamm_remote::backup::point::Point;
use klamm_remote::restore::{Action, Inventory, LeftOut, Plan, PlannedTopic, Target, complete_until};
use klamm_remote::{RemoteSegments, StoreFaultKind, StoreRequest};

use super::backup::Backup;
use super::outcome::{LaterTransactions, LeftOutTopic, MissingSegment, RestoredPartition};
use super::partition::PlannedPartition;
use super::records::Records;
use super::store::{Reader, unreadable};
use super::target::Brokers;
use super::warnings::names;
use crate::Result;
use crate::brokers::workers::{self, Progress};
use crate::omitted::Omitted;

/// The offset up to which a partition is known to have had records that belong to the restored state.
pub fn known_end(backup: Option<&Backup>, partition: &PlannedPartition) -> i64 {
    let Some(backup) = backup else { return 0 };
    let id = partition.name.id;
    // The original of a copy may be in use.
    let until_ms = if partition.is_copy { backup.until_ms.min(backup.read_ms) } else { backup.until_ms };
    // The records of the last round before an earlier time may have been saved after it.
    let is_due =
        |point: &&Point| !backup.logs.contains_key(&id) || point.time_ms < until_ms - point.interval_ms;
    let mut points = backup.points.iter().filter(is_due);
    let known =
        points.find_map(|point| point.watermark(id).filter(|_| point.watermarks.contains_key(&id.topic_id)));
    known.unwrap_or(0)
}

/// Describes a partition, and finds its transactions after the recovery point.
pub async fn of_partition(
    records: &Records<'_>,
    point: Option<&Point>,
    complete_end: i64,
) -> Result<(RestoredPartition, Vec<LaterTransactions>)> {
    let planned = records.partition;
    let id = planned.name.id;
    let points = records.backup.map_or(&[][..], |backup| &backup.points);
    let mut described = RestoredPartition::of(planned);
    described.complete_until_ms =
        complete_until(points, id, planned.stable_end).filter(|_| planned.gaps.is_empty());
    described.lost_offsets =
        (known_end(records.backup, planned) - planned.offsets.end.max(planned.appends_from)).max(0);
    let head = records.backup.and_then(|backup| backup.logs.get(&id)).map(|log| &log.head);
    described.is_final = head.is_some_and(|head| head.is_final && head.end == planned.offsets.end);
    if records.is_original && !planned.gets_records() {
        return Ok((described, Vec::new()));
    }

    let from_offset = complete_end.min(planned.stable_end);
    // For each producer, whether its last transaction is open.
    let mut later = BTreeMap::new();
    for producer in planned.listed.producers.iter().filter(|_| planned.listed.offsets.end > from_offset) {
        let is_open = producer.current_txn_first_offset >= 0;
        // A marker with a new epoch makes the snapshot forget the producer's offsets.
        let is_recent =
            producer.last_offset >= from_offset || point.is_none_or(|it| producer.timestamp >= it.time_ms);
        if is_open || (producer.coordinator_epoch >= 0 && is_recent) {
            later.insert(producer.producer_id, is_open);
        }
    }
    let mut supply = records.supply(from_offset.max(planned.listed.offsets.end));
    while let Some((header, _)) = supply.next().await?.filter(|(it, _)| it.base_offset < planned.offsets.end)
    {
        if header.attributes.is_transactional() {
            later.insert(header.producer_id, !header.attributes.is_control());
        }
    }
    described.aborted_transactions = later.values().filter(|is_open| **is_open).count();
    let of = |producer_id| LaterTransactions {
        producer_id,
        topic: planned.id.topic.to_string(),
        partition: id.partition,
        from_offset,
    };
    Ok((described, later.into_keys().map(of).collect()))
}

/// The segments of existing topics whose objects are gone.
pub async fn missing_segments(
    store: &Reader,
    inventory: &Inventory,
    (plan, target): (&Plan, &Target),
    progress: Progress<'_>,
) -> Result<Vec<MissingSegment>> {
    let mut suspects = Vec::new();
    for topic in plan.topics.iter().filter(|topic| topic.action == Action::Resume) {
        for known in target.catalogue.of_topic(topic.key.id) {
            let RemoteSegments { partition, .. } = &**known;
            let found = inventory.topics.get(&topic.key).and_then(|all| all.get(&partition.id.partition));
            let complete = found.into_iter().flatten().filter(|objects| objects.is_complete(&store.layout));
            let complete = BTreeSet::from_iter(complete.map(|objects| objects.id));
            suspects.extend(
                known.readable_after(0).filter(|it| !complete.contains(&it.id)).map(|it| (partition, it)),
            );
        }
    }
    // A segment may have been copied after the listing, or have stored other names.
    let checked = workers::map(&suspects, progress, "checking segments", async |(partition, segment)| {
        for suffix in store.layout.required_suffixes() {
            let key = store.layout.key(partition, segment, suffix);
            match store.store.execute(StoreRequest::Get { key, range: Some(0..1) }).await {
                Err(fault) if fault.kind == StoreFaultKind::NotFound => {
                    return Ok(Some(MissingSegment {
                        topic: partition.topic.to_string(),
                        partition: partition.id.partition,
                        first_offset: segment.start,
                        last_offset: segment.end - 1,
                        location: fault.location,
                    }));
                }
                response => drop(response.map_err(unreadable)?),
            }
        }
        Ok(None)
    });
    Ok(checked.await?.into_iter().flatten().collect())
}

/// The deleted topics of which only the backup has records. The plan lists those with segments.
pub fn deleted_topics(backup: &Backup, inventory: &Inventory) -> Vec<LeftOutTopic> {
    let mut names =
        BTreeMap::from_iter(backup.logs.iter().map(|(id, log)| (id.topic_id, &log.head.topic.name)));
    for id in
        backup.cluster.topics.iter().map(|topic| topic.id).chain(inventory.topics.keys().map(|key| key.id))
    {
        names.remove(&id);
    }
    let reason = LeftOut::Deleted.to_string();
    names
        .into_iter()
        .map(|(id, name)| LeftOutTopic { name: name.clone(), id: id.to_string(), reason: reason.clone() })
        .collect()
}

/// What a cluster lacks whose logs were behind the store.
pub fn of_restored_disks() -> Omitted {
    Omitted {
        what: "group offsets, added partitions and changed settings since the disks were copied".to_owned(),
        consequence: "groups repeat their work since then; in newer topics, auto.offset.reset applies"
            .to_owned(),
    }
}

/// What a new cluster lacks besides single users and settings.
pub fn not_restored(plan: &Plan, backup: Option<&Backup>, journal: &Journal) -> Vec<Omitted> {
    let mut queues = backup.into_iter().flat_map(|it| &it.points).flat_map(|it| it.share_offsets.values());
    let has_queues = queues.any(|groups| !groups.0.is_empty());
    let is_lacking = |kind| match kind {
        Kind::Records => plan.topics.iter().any(|topic| topic.action == Action::CreateEmpty),
        Kind::Topics | Kind::GroupOffsets | Kind::Acls | Kind::ClusterAcls => backup.is_none(),
        Kind::QueueProgress => !backup.is_some_and(has_share_groups),
        Kind::Deliveries => has_queues,
        Kind::GroupSettings | Kind::ClusterSettings => backup.is_none_or(|backup| backup.settings.is_none()),
        Kind::Schemas => lacks_schemas(plan, backup, journal),
        // They are named together with their number, if the backup has counted any.
        Kind::DelegationTokens => false,
        Kind::Sessions => true,
    };
    let mut all =
        Vec::from_iter(kinds::omissions(Carrier::Restore, &is_lacking).into_iter().map(Omitted::from));
    all.extend(backup.map(|_| Omitted {
        what: "groups that had no offsets at the recovery point".to_owned(),
        consequence: "they skip the restored records unless auto.offset.reset or share.auto.offset.reset is earliest".to_owned(),
    }));
    let withheld =
        backup.into_iter().flat_map(|backup| backup.logs.values()).filter(|log| log.head.is_withheld);
    all.extend(withheld.map(|log| Omitted {
        what: format!("the connectors in {}", log.head.topic.name),
        consequence:
            "create them again with their names; klamm.remote.backup.secret would have saved them".to_owned(),
    }));
    all
}

/// The defaults in the old brokers' files that new topics have depended on, and that the new brokers lack.
pub fn lacking_defaults(plan: &Plan, backup: &Backup, brokers: &Brokers) -> Vec<Omitted> {
    let mut lacking = Vec::new();
    // The plan gives a topic its own retention where the default differs.
    for (setting, [name, value]) in
        backup.cluster.defaults.iter().filter(|(it, _)| !it.starts_with("retention."))
    {
        let Some((broker, own)) = brokers.with_other_value(name, value) else { continue };
        let is_new = |topic: &&PlannedTopic| matches!(topic.action, Action::Restore | Action::CreateEmpty);
        let topics = plan.topics.iter().filter(is_new).filter(|topic| !topic.settings.contains_key(setting));
        lacking.extend(names(topics).map(|topics| Omitted {
            what: format!("{name}={value} in server.properties"),
            consequence: format!(
                "it was the {setting} of {topics}, and broker {broker} has {}; set it on the brokers or the topics",
                own.unwrap_or("no value")
            ),
        }));
    }
    lacking
}

fn lacks_schemas(plan: &Plan, backup: Option<&Backup>, journal: &Journal) -> bool {
    let is_restored =
        |id| journal.finished.contains(&id) || plan.topics.iter().any(|topic| topic.key.id == id);
    let has_other = |it: &Backup| {
        it.cluster.topics.iter().any(|topic| topic.name == it.cluster.schemas_topic && !is_restored(topic.id))
    };
    backup.is_none_or(has_other) || plan.left_out.iter().any(|(_, reason)| *reason == LeftOut::Schemas)
}

/// Whether the newest point for each partition of `__consumer_offsets` has its share groups too.
fn has_share_groups(backup: &Backup) -> bool {
    let points = &backup.points;
    let is_saved = |index| {
        let newest = points.iter().find(|point| point.offsets.contains_key(index));
        newest.is_some_and(|point| point.share_offsets.contains_key(index))
    };
    !points.is_empty() && points.iter().flat_map(|point| point.offsets.keys()).all(is_saved)
}
