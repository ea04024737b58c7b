//! The records of a broker being fenced, unfenced, shut down, found dead or forgotten. Kafka: the `handleBroker*`
//! methods of `ReplicationControlManager`.

use std::collections::BTreeSet;

use klamm_base::Uuid;
use klamm_wire::broker_heartbeat::LogReport;

use super::leadership::{self, BrokerChange};
use super::view::View;
use crate::image::BrokerRegistration;
use crate::record::VersionedRecord;
use crate::records::{BrokerRegistrationChangeRecord, UnregisterBrokerRecord};

/// First everything it leads or is in sync with, then the broker itself.
pub(super) fn fence(view: &View<'_>, broker: &BrokerRegistration) -> Vec<VersionedRecord> {
    let mut records = Vec::new();
    leave_isrs(view, broker.id, &mut records);
    let change = BrokerRegistrationChangeRecord { fenced: 1, ..of(broker) };
    records.push(VersionedRecord::new(change, 0));
    records
}

/// First everything it is in sync with or eligible for, then the broker itself. Its replicas stay
/// assigned to it.
pub(super) fn unregister(view: &View<'_>, broker: &BrokerRegistration) -> Vec<VersionedRecord> {
    let mut records = Vec::new();
    leave_isrs(view, broker.id, &mut records);
    let in_elr = |partition: &crate::image::PartitionRegistration| partition.elr.contains(&broker.id);
    leadership::update(view, BrokerChange::Leaves(broker.id), in_elr, &mut records);
    let record = UnregisterBrokerRecord { broker_id: broker.id, broker_epoch: broker.epoch };
    records.push(VersionedRecord::new(record, 0));
    records
}

/// First the broker itself, then the partitions that waited for a leader. `offline` are the directories that have failed
/// according to the same heartbeat, which the image does not show yet.
pub(super) fn unfence(
    view: &View<'_>,
    broker: &BrokerRegistration,
    offline: &[Uuid],
) -> Vec<VersionedRecord> {
    let change = BrokerRegistrationChangeRecord { fenced: -1, ..of(broker) };
    let mut records = vec![VersionedRecord::new(change, 0)];
    let has_just_failed =
        |directory: Uuid| offline.contains(&directory) && broker.directories.contains(&directory);
    let leaderless = |partition: &crate::image::PartitionRegistration| {
        !partition.has_leader() && !partition.directory(broker.id).is_some_and(has_just_failed)
    };
    leadership::update(view, BrokerChange::Comes(broker.id), leaderless, &mut records);
    records
}

/// The elections that may have waited for a heartbeat of an active broker: of the partitions in its reports, or of all.
pub(super) fn reported(view: &View<'_>, broker: i32, logs: Option<&[LogReport]>) -> Vec<VersionedRecord> {
    let mut records = Vec::new();
    let Some(logs) = logs else {
        leadership::update(view, BrokerChange::Comes(broker), |it| !it.has_leader(), &mut records);
        return records;
    };
    let named: BTreeSet<(Uuid, i32)> = logs.iter().map(|log| (log.topic_id, log.partition)).collect();
    let topics: BTreeSet<Uuid> = logs.iter().map(|log| log.topic_id).collect();
    for topic in topics.iter().filter_map(|id| view.image.topics.by_id(*id)) {
        let is_due = |index, it: &crate::image::PartitionRegistration| {
            !it.has_leader() && named.contains(&(topic.id, index))
        };
        leadership::update_topic(view, BrokerChange::Comes(broker), topic, is_due, &mut records);
    }
    records
}

/// The broker hands over its leaderships, and runs until the other brokers have applied the change.
pub(super) fn enter_controlled_shutdown(
    view: &View<'_>,
    broker: &BrokerRegistration,
) -> Vec<VersionedRecord> {
    let mut records = Vec::new();
    if !broker.in_controlled_shutdown {
        let change = BrokerRegistrationChangeRecord { in_controlled_shutdown: 1, ..of(broker) };
        records.push(VersionedRecord::new(change, 1));
    }
    leadership::update(
        view,
        BrokerChange::ShutsDown(broker.id),
        |it| it.isr.contains(&broker.id),
        &mut records,
    );
    records
}

/// A new incarnation of `broker` registers: what the old one left behind. After a clean shutdown
/// that is as good as nothing; after a crash the broker may have lost records that it acknowledged,
/// and with ELR on nothing may rely on it any more (KIP-966). It stays eligible for the `durable` topics, because
/// it has synced what it acknowledged.
pub(super) fn clean_up_incarnation(
    view: &View<'_>,
    broker: i32,
    clean: bool,
    durable: &[Uuid],
) -> Vec<VersionedRecord> {
    let mut records = Vec::new();
    if clean || !view.options().elr_enabled {
        leave_isrs(view, broker, &mut records);
        return records;
    }
    let durable: BTreeSet<Uuid> = durable.iter().copied().collect();
    for topic in view.image.topics.iter() {
        let change =
            if durable.contains(&topic.id) { BrokerChange::Leaves } else { BrokerChange::LostUnsynced };
        leadership::update_topic(view, change(broker), topic, |_, it| it.isr.contains(&broker), &mut records);
    }
    for topic in view.image.topics.iter().filter(|topic| !durable.contains(&topic.id)) {
        let lost = BrokerChange::LostUnsynced(broker);
        leadership::update_topic(view, lost, topic, |_, it| it.elr.contains(&broker), &mut records);
    }
    records
}

/// Log directories that failed: their partitions lose this replica, the rest of the broker continues.
pub(super) fn directories_offline(
    view: &View<'_>,
    broker: &BrokerRegistration,
    offline: &[Uuid],
) -> Vec<VersionedRecord> {
    let (newly_offline, online): (Vec<Uuid>, Vec<Uuid>) =
        broker.directories.iter().partition(|directory| offline.contains(directory));
    let mut records = Vec::new();
    for directory in &newly_offline {
        let on_it = |partition: &crate::image::PartitionRegistration| {
            partition.directory(broker.id) == Some(*directory)
        };
        leadership::update(view, BrokerChange::LostDirectory(broker.id), on_it, &mut records);
    }
    if !newly_offline.is_empty() {
        let change = BrokerRegistrationChangeRecord { log_dirs: online, ..of(broker) };
        records.push(VersionedRecord::new(change, 2));
    }
    records
}

/// The cordoned directories; `None` from a broker that has not reported them yet.
pub(super) fn directories_cordoned(
    broker: &BrokerRegistration,
    cordoned: Option<&[Uuid]>,
) -> Option<VersionedRecord> {
    let cordoned = cordoned?;
    let same = broker.cordoned_directories.as_deref().is_some_and(|known| {
        known.iter().all(|directory| cordoned.contains(directory))
            && cordoned.iter().all(|directory| known.contains(directory))
    });
    let change = BrokerRegistrationChangeRecord { cordoned_log_dirs: Some(cordoned.to_vec()), ..of(broker) };
    (!same).then(|| VersionedRecord::new(change, 3))
}

fn leave_isrs(view: &View<'_>, broker: i32, records: &mut Vec<VersionedRecord>) {
    let in_isr = |partition: &crate::image::PartitionRegistration| partition.isr.contains(&broker);
    leadership::update(view, BrokerChange::Leaves(broker), in_isr, records);
}

fn of(broker: &BrokerRegistration) -> BrokerRegistrationChangeRecord {
    BrokerRegistrationChangeRecord {
        broker_id: broker.id,
        broker_epoch: broker.epoch,
        ..BrokerRegistrationChangeRecord::default()
    }
}
