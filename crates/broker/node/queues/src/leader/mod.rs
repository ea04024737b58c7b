//! The work of a leader for share groups that takes time.
//!
//! * [`member`] – the sender of a request, and its acknowledgements
//! * [`fetch`] – goes through the partitions of a fetch, and waits until they have records
//! * `acquire` – acquires the records of one partition; `locks` – stores or undoes their locks
//! * [`reading`] – reads the bytes of acquired records; `copying` – takes them out of their batches
//! * `spans` – finds the batches in a part of the log
//! * `scan` – reads the log ahead for an index
//! * `storage` – reads and writes the state at the share coordinator
//! * `dead_letters` – writes dead records to the dead-letter topic; `letters` – builds their batches
//! * [`actions`] – changes of single jobs without a session
//! * [`upkeep`] – what happens without a request; `rounds` – what it does once a second
//! * [`announcements`] – how leaders learn of groups without consumers

mod acquire;
pub(crate) mod actions;
pub(crate) mod announcements;
mod copying;
mod dead_letters;
pub mod fetch;
mod letters;
mod locks;
pub(crate) mod member;
pub(crate) mod reading;
mod rounds;
mod scan;
mod spans;
mod storage;
pub mod upkeep;

use std::net::Ipv4Addr;
use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_config::Properties;
use klamm_coordinator::share::partition::SharePartition;
use klamm_coordinator::share::shard::contract::StateRefusal;
use klamm_node_data::partitions::Partition;
use klamm_node_host::events::ShareEvent;
use klamm_records::Scratch;
use klamm_wire::ApiKey;

use crate::Queues;
use crate::shares::LeaderShare;

/// Pause while records are on their way from remote storage.
const REMOTE_RETRY_MS: i64 = 10;
/// The topic setting that allows dead letters.
const TAKES_LETTERS: &str = "errors.deadletterqueue.group.enable";

/// The partition of a share partition, while the leadership lasts.
fn partition_of(queues: &Queues, share: &LeaderShare) -> Result<Arc<Partition>, ErrorCode> {
    let partition = queues.replicas.by_id(share.key.topic_id, share.key.partition);
    partition
        .filter(|partition| partition.led_since() == Some(share.led_since))
        .ok_or(ErrorCode::NotLeaderOrFollower)
}

/// `None` if the topic of a partition does not delete records by their age.
fn retention_ms(partition: &Partition) -> Option<i64> {
    let topic = partition.config();
    (topic.cleanup_delete && topic.retention_ms >= 0 && !topic.is_retention_held)
        .then_some(topic.retention_ms)
}

/// Whether a topic with these settings allows dead letters.
fn takes_letters(settings: &Properties) -> bool {
    settings.get(TAKES_LETTERS).is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

/// Runs `change` under the lock of a share partition. Returns `None` if it is not loaded yet, or was dropped.
fn change_active<T>(
    queues: &Queues,
    share: &LeaderShare,
    change: &mut dyn FnMut(&mut SharePartition) -> T,
) -> Option<T> {
    queues.shares.change(share, queues.common.now(), |leader| leader.active().ok().map(change))
}

/// Runs work that reads or decompresses records on a thread of the partition's log directory.
async fn on_reader_thread<T: Send + 'static>(
    partition: &Arc<Partition>,
    work: impl FnOnce(&Partition, &mut Scratch) -> T + Send + 'static,
) -> T {
    let owned = partition.clone();
    partition
        .directory
        .reads
        .run(ApiKey::ShareFetch, 1, Ipv4Addr::UNSPECIFIED.into(), move |scratch| work(&owned, scratch))
        .await
}

/// Logs a failure, unless another leader or an administrator has taken over.
fn log_failure(queues: &Queues, share: &LeaderShare, work: &'static str, refusal: StateRefusal) {
    let StateRefusal { error, message } = refusal;
    let is_expected = matches!(
        error,
        ErrorCode::None
            | ErrorCode::NotLeaderOrFollower
            | ErrorCode::FencedLeaderEpoch
            | ErrorCode::FencedStateEpoch
    );
    if !is_expected {
        let group_id = share.key.group_id.to_string();
        let partition = share.name();
        queues.common.log(ShareEvent::Failed { group_id, partition, work, error, message });
    }
}
