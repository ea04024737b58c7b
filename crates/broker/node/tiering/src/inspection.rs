//! Finds out whether tiered storage or the backup was asked for, but makes no progress.

use std::sync::Arc;

use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::Partition;
use klamm_node_data::partitions::remote::failure_of;
use klamm_node_data::partitions::tiered::TieredRole;
use klamm_node_host::Common;
use klamm_node_host::health::{Failure, GRACE_MS, Level, sentence};
use klamm_remote::METADATA_TOPIC;
use klamm_settings::remote::{BackupTopics, RemoteSettings};
use klamm_wire::describe_log_dirs::BackupState;

use crate::copy::is_delayed;

const BACKUP: &str = "the backup";
/// Maximum time for which a closed segment waits for its upload. Transactions may take 15 minutes by default.
const UPLOAD_MINUTES_MAX: i64 = 20;

pub fn uploads(replicas: &LocalReplicas, partitions: &[Arc<Partition>]) -> Vec<Failure> {
    let Some(storage) = replicas.remote() else {
        let found = klamm_metadata::tiered_topics(&replicas.common.image.get(), replicas.common.node_id);
        let failure = found.map(|it| Failure::new("the store", &it, sentence(&it.advice())).already_logged());
        return Vec::from_iter(failure);
    };
    if storage.settings().is_read_only {
        return Vec::new();
    }
    partitions.iter().filter_map(|partition| not_copied(partition)).collect()
}

/// A segment can wait for its upload without any error. Each has its own subject, so progress ends the failure.
fn not_copied(partition: &Partition) -> Option<Failure> {
    let tiering = partition.config().tiering;
    if !tiering.is_enabled || !tiering.copies || is_delayed(tiering) {
        return None;
    }
    let replica = partition.tiered().filter(|replica| matches!(replica.role, TieredRole::Leader(_)))?;
    let next = replica.view.closed_segments().find(|segment| segment.end > replica.copied_end)?;
    let subject = format!("the segment of {} at offset {}", partition.name(), next.start);
    let cause = format!("{subject} has not been copied for more than {UPLOAD_MINUTES_MAX} minutes");
    let remedy = if replica.last_stable < next.end.min(replica.high_watermark) {
        "It waits for an open transaction, which `klamm transaction hanging` finds."
    } else {
        "Check that the store responds, and that the network and remote.log.manager.copy.max.bytes.per.second allow the \
         rate at which records arrive."
    };
    Some(Failure::new(subject, cause, remedy).after_ms(UPLOAD_MINUTES_MAX * 60_000))
}

pub fn backup(replicas: &LocalReplicas) -> Vec<Failure> {
    lack_of_progress(replicas).into_iter().chain(unsaved_topics(replicas)).collect()
}

fn unsaved_topics(replicas: &LocalReplicas) -> Option<Failure> {
    let names = replicas.remote()?.backup.lock().unsaved_topics.clone()?;
    let cause = format!(
        "the backup lacks the records of {names}, because it saves only tiered and compacted topics by default"
    );
    let failure = Failure::new(
        "ordinary topics",
        cause,
        "To save them, set klamm.remote.backup.topics=all on the brokers.",
    );
    Some(failure.at_level(Level::Notice))
}

fn lack_of_progress(replicas: &LocalReplicas) -> Option<Failure> {
    let Some(storage) = replicas.remote() else { return without_store(&replicas.common) };
    let settings = storage.settings();
    let interval_ms = settings.backup_interval_ms;
    if interval_ms <= 0 || settings.is_read_only {
        return None;
    }
    if let Some(failure) = not_begun(&replicas.common, &settings) {
        return Some(failure.after_ms(GRACE_MS));
    }
    if let Some(event) = storage.backup.lock().failure() {
        // The rounds have waited for usual faults to pass already.
        return Some(failure_of(BACKUP, event).after_ms(0).already_logged());
    }
    let age_ms = storage.backup_report().age_ms?;
    BackupState { interval_ms, age_ms, failure: None }.is_behind().then(|| {
        let cause = format!("the backup is {} s old, although klamm.remote.backup.interval.ms is {interval_ms}", age_ms / 1000);
        let remedy = "Check that the store responds, and that the network and remote.log.manager.copy.max.bytes.per.second \
                      allow the rate at which records arrive.";
        Failure::new(BACKUP, cause, remedy)
    })
}

fn without_store(common: &Common) -> Option<Failure> {
    let settings = &common.settings().remote;
    let is_wanted = settings.backup_topics == BackupTopics::All || settings.backup_secret.is_some();
    (is_wanted && settings.backup_interval_ms > 0 && common.static_settings.identity.is_broker).then(|| {
        let cause = "this broker saves nothing, because it has settings for a backup, but no store";
        let remedy =
            "Set klamm.remote.storage.url, or remove the settings that begin with klamm.remote.backup.";
        Failure::new(BACKUP, cause, remedy)
    })
}

/// The backup begins when the catalogue's topic exists.
fn not_begun(common: &Common, settings: &RemoteSettings) -> Option<Failure> {
    let image = common.image.get();
    if image.topic(METADATA_TOPIC).is_some() {
        return None;
    }
    if settings.backup_topics != BackupTopics::All {
        // A secret shows that the operator wants a backup, and not only the option to tier topics.
        let level = if settings.backup_secret.is_some() { Level::Warning } else { Level::Notice };
        let cause = "nothing is saved, because the backup begins with the first tiered topic";
        let remedy =
            "Set klamm.remote.backup.topics=all on the brokers, or remote.storage.enable=true on a topic.";
        return Some(Failure::new(BACKUP, cause, remedy).at_level(level));
    }
    let topic = &common.static_settings.internal_topics.remote_log_metadata;
    let setting = topic.replication_factor_setting;
    let factor = topic.replication_factor;
    let brokers = image.brokers_for_replicas();
    (i64::from(factor) > brokers as i64).then(|| {
        let cause = format!(
            "nothing is saved, because {METADATA_TOPIC} cannot be created: {setting} is {factor}, but the number of usable brokers is {brokers}"
        );
        Failure::new(BACKUP, cause, "Start more brokers, or lower this setting.")
    })
}
