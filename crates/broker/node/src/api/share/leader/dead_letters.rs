//! Writes dead records to the dead-letter topic of their group (KIP-1191; Kafka:
//! `ShareGroupDLQStateManager`).
//!
//! A write that may succeed later is repeated without a limit, and its records stay unfinished meanwhile. If
//! the settings allow no write, the records are archived as in Kafka, and the log names them.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::{ErrorCode, TopicIdPartition};
use klamm_coordinator::share::partition::DeadRange;
use klamm_records::{BatchBuilder, BatchHeader, BatchOptions, Header, Limits, Scratch};
use klamm_wire::create_topics::{CreatableTopic, CreatableTopicConfig};

use super::scan::each_record;
use super::spans::SpanRead;
use super::storage::revalidate;
use super::{REMOTE_RETRY_MS, log_failure, on_reader_thread, partition_of};
use crate::api::own_requests::{self, create_topic};
use crate::broker::{Common, ReplicaManager};
use crate::host::events::ShareEvent;
use crate::host::peers::Channel;
use crate::partitions::Partition;
use crate::partitions::shares::LeaderShare;

/// The topic setting that allows dead letters.
const ENABLE: &str = "errors.deadletterqueue.group.enable";
/// Maximum number of dead letters in one batch.
const LETTERS_MAX: usize = 500;
/// Maximum size of a record besides its key, value and headers, and of a header besides its key and value.
const OVERHEAD: usize = 40;
/// Pause after a temporary failure.
const RETRY_MS: i64 = 500;

/// Why dead letters were not written.
enum Failure {
    /// The same write may succeed later.
    Temporary(ErrorCode),
    /// The topic does not accept one of the letters.
    Refused(ErrorCode),
    /// The settings allow no letters.
    Permanent(String),
}

impl From<ErrorCode> for Failure {
    fn from(error: ErrorCode) -> Failure {
        use ErrorCode as E;
        match error {
            E::MessageTooLarge
            | E::RecordListTooLarge
            | E::InvalidRecord
            | E::CorruptMessage
            | E::InvalidTimestamp => Failure::Refused(error),
            _ => Failure::Temporary(error),
        }
    }
}

/// Writes dead letters until no record is dead. The letters of a refused batch are sent one by one, and a
/// refused letter once more without its key and value.
pub async fn run(replicas: Arc<ReplicaManager>, share: Arc<LeaderShare>) {
    // Number of letters that are still to be sent one by one, because their batch was refused.
    let mut single_letters: usize = 0;
    // The offset of the last letter that was refused on its own, and the error.
    let mut refused_letter: Option<(i64, ErrorCode)> = None;
    loop {
        let letters_max = if single_letters > 0 { 1 } else { LETTERS_MAX };
        let dead = next_dead(&share, letters_max);
        if dead.is_empty() {
            return;
        }
        let first = dead[0].first;
        let last = dead[dead.len() - 1].last;
        let refusal = match refused_letter {
            Some((offset, error)) if offset == first => Some(error),
            _ => None,
        };
        // This is the number of records that have their letters now, or will never get them.
        let done = match write(&replicas, &share, &dead, refusal).await {
            Ok(count) => count,
            Err(Failure::Temporary(ErrorCode::OffsetMovedToTieredStorage)) => {
                replicas.common.sleep(REMOTE_RETRY_MS).await;
                continue;
            }
            Err(Failure::Temporary(error)) => {
                log_failure(&replicas, &share, "write dead letters", error.into());
                replicas.common.sleep(RETRY_MS).await;
                // Without this, the attempts would continue after an administrator has reset or deleted the
                // group.
                revalidate(&replicas, &share).await;
                let was_reset = share.state.lock().active().err() == Some(ErrorCode::FencedStateEpoch);
                if was_reset {
                    let why = "the group was reset while its dead-letter topic was not available".to_owned();
                    report(&replicas.common, &share, first, last, why);
                }
                continue;
            }
            Err(Failure::Refused(error)) if refusal.is_none() => {
                single_letters = single_letters.max(dead.len());
                refused_letter = if dead.len() == 1 { Some((first, error)) } else { None };
                continue;
            }
            // The letter is refused even without its key and value.
            Err(Failure::Refused(error)) => {
                let why = format!("the dead-letter topic responds with {}", error.name());
                report(&replicas.common, &share, first, last, why);
                dead.len()
            }
            Err(Failure::Permanent(why)) => {
                report(&replicas.common, &share, first, last, why);
                dead.len()
            }
        };
        single_letters = single_letters.saturating_sub(done);
        replicas.shares.change(&share, replicas.common.now(), |leader| {
            let Ok(partition) = leader.active() else { return };
            for record in &dead[..done] {
                partition.archive_dead(record.first, record.last);
            }
        });
    }
}

/// The next dead records, each in a range of its own. If there are none, it notes under the same lock that
/// the task ends, so that the next dead record gets a new task.
fn next_dead(share: &LeaderShare, records_max: usize) -> Vec<DeadRange> {
    let singly = |range: DeadRange| {
        (range.first..=range.last).map(move |offset| DeadRange { first: offset, last: offset, ..range })
    };
    let mut leader = share.state.lock();
    let dead: Vec<DeadRange> = match leader.active() {
        Ok(partition) => partition.dead().flat_map(singly).take(records_max).collect(),
        Err(_) => Vec::new(),
    };
    leader.writes_dead_letters = !dead.is_empty();
    dead
}

/// Logs that the records from `first` to `last` are not in the dead-letter topic.
fn report(common: &Common, share: &LeaderShare, first: i64, last: i64, why: String) {
    common.log(ShareEvent::NoDeadLetters {
        group_id: share.key.group_id.to_string(),
        partition: share.name(),
        offsets: (first, last),
        why,
    });
}

/// Writes one batch, and returns the number of its letters. After a `refusal`, they have only headers.
async fn write(
    replicas: &ReplicaManager,
    share: &Arc<LeaderShare>,
    dead: &[DeadRange],
    refusal: Option<ErrorCode>,
) -> Result<usize, Failure> {
    let common = &replicas.common;
    let config = common.share_group_config(&share.key.group_id);
    let Some(name) = config.dead_letter_topic.as_deref() else {
        return Err(Failure::Permanent("the group has no dead-letter topic".to_owned()));
    };
    let id = target(common, name, share.key.partition).await?;
    let letters = Letters {
        share: share.clone(),
        dead: dead.to_vec(),
        copies: config.copies_dead_records && refusal.is_none(),
        bytes_max: common.topic_config(&common.image.get(), name).max_message_bytes.max(0) as usize,
        limits: replicas.batch_limits.for_reading(),
        now_ms: common.host.clock.wall_ms(),
    };
    let partition = partition_of(replicas, share)?;
    let Batch { bytes, count, without_record } =
        on_reader_thread(&partition, move |partition, scratch| letters.build(partition, scratch)).await?;
    own_requests::produce(replicas, name, id, bytes, Channel::DeadLetters).await?;
    let report_only_headers = |offset: i64, cause: &str| {
        let why = format!("the record {cause}, so its dead letter in {name} has only headers");
        report(common, share, offset, offset, why);
    };
    for (offset, cause) in without_record {
        report_only_headers(offset, cause);
    }
    if let Some(error) = refusal
        && config.copies_dead_records
    {
        report_only_headers(dead[0].first, &format!("is refused with {}", error.name()));
    }
    Ok(count)
}

/// The partition for the dead letters of a partition. Creates the topic if that is allowed.
async fn target(common: &Common, name: &str, partition: i32) -> Result<TopicIdPartition, Failure> {
    let settings = common.settings();
    let image = common.image.get();
    let share = &settings.groups.share;
    let unusable = |why: &str| Failure::Permanent(format!("the dead-letter topic {name} {why}"));
    let prefix: &str = &share.dead_letter_topic_prefix;
    if name.starts_with("__") || !name.starts_with(prefix) {
        let why = format!("does not begin with \"{prefix}\" (errors.deadletterqueue.topic.name.prefix)");
        return Err(unusable(&why));
    }
    let Some(topic) = image.topic(name) else {
        if !share.creates_dead_letter_topics {
            return Err(unusable(
                "does not exist, and errors.deadletterqueue.auto.create.topics.enable is false",
            ));
        }
        return Err(create_target(common, name).await);
    };
    let is_enabled =
        image.configs.topic(name).get(ENABLE).is_some_and(|value| value.trim().eq_ignore_ascii_case("true"));
    if !is_enabled {
        return Err(unusable("needs errors.deadletterqueue.group.enable=true"));
    }
    let partition_count = (topic.num_partitions() as i32).max(1);
    Ok(TopicIdPartition { topic_id: topic.id, partition: partition % partition_count })
}

/// Creates the dead-letter topic. Even a success is returned as a temporary failure: the next attempt finds
/// the topic.
async fn create_target(common: &Common, name: &str) -> Failure {
    let configs = [(ENABLE, "true"), ("message.timestamp.type", "CreateTime")]
        .map(|(name, value)| CreatableTopicConfig { name: name.to_owned(), value: Some(value.to_owned()) });
    let topic = CreatableTopic {
        name: name.to_owned(),
        num_partitions: -1,
        replication_factor: -1,
        configs: configs.into(),
        ..Default::default()
    };
    match create_topic(common, topic).await.map_err(|refusal| refusal.error) {
        Ok(()) => Failure::Temporary(ErrorCode::None),
        Err(error @ (ErrorCode::InvalidTopicException | ErrorCode::PolicyViolation)) => {
            Failure::Permanent(format!("the dead-letter topic {name} cannot be created: {}", error.name()))
        }
        // Brokers that are missing for its replicas may come back.
        Err(error) => Failure::Temporary(error),
    }
}

/// What a reader thread needs to build a batch of dead letters.
struct Letters {
    share: Arc<LeaderShare>,
    /// The dead records, one in each range.
    dead: Vec<DeadRange>,
    /// Whether letters have the key and the value of their record.
    copies: bool,
    /// Maximum size of a batch in the dead-letter topic.
    bytes_max: usize,
    limits: Limits,
    now_ms: i64,
}

/// The letters of the first `count` records.
struct Batch {
    bytes: Bytes,
    count: usize,
    /// Offsets of records that were not copied, with the cause.
    without_record: Vec<(i64, &'static str)>,
}

/// Key and value of a record.
#[derive(Default)]
struct Content {
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
}

impl Content {
    fn size_in_bytes(&self) -> usize {
        self.key.as_ref().map_or(0, Vec::len) + self.value.as_ref().map_or(0, Vec::len)
    }
}

impl Letters {
    /// Builds a batch with as many letters as fit, but at least one. Blocks on the disk.
    fn build(&self, partition: &Partition, scratch: &mut Scratch) -> Result<Batch, ErrorCode> {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        let mut size = BatchHeader::SIZE;
        let mut without_record = Vec::new();
        // These are the dead records of the stored batch that was read last, and the end of that batch.
        let mut contents = BTreeMap::new();
        let mut read_end = 0;
        for dead in &self.dead {
            if self.copies && dead.first >= read_end {
                (contents, read_end) = self.read_batch(partition, dead.first, scratch)?;
            }
            let values = self.header_values(dead);
            let found = contents.remove(&dead.first);
            let is_missing = self.copies && found.is_none();
            let mut content = found.unwrap_or_default();
            let headers: Vec<_> = values
                .iter()
                .map(|(key, value)| Header { key: key.as_bytes(), value: Some(value.as_bytes()) })
                .collect();
            let header_bytes: usize =
                values.iter().map(|(key, value)| OVERHEAD + key.len() + value.len()).sum();
            size += OVERHEAD + header_bytes + content.size_in_bytes();
            if size > self.bytes_max && builder.count() > 0 {
                break;
            }
            // `size` is an upper bound, so the topic decides on a single letter that may fit.
            if content.size_in_bytes() > self.bytes_max {
                content = Content::default();
                without_record.push((dead.first, "is too large for max.message.bytes"));
            } else if is_missing {
                without_record.push((dead.first, "is deleted or damaged"));
            }
            let appended =
                builder.append(self.now_ms, content.key.as_deref(), content.value.as_deref(), &headers);
            appended.map_err(|_| ErrorCode::MessageTooLarge)?;
        }
        Ok(Batch { count: builder.count() as usize, bytes: builder.build(scratch), without_record })
    }

    /// The contents of the dead records in the batch with `offset`, and the end of that batch. A record that
    /// retention has removed or that cannot be read has none.
    fn read_batch(
        &self,
        partition: &Partition,
        offset: i64,
        scratch: &mut Scratch,
    ) -> Result<(BTreeMap<i64, Content>, i64), ErrorCode> {
        let mut contents = BTreeMap::new();
        let reads_committed = false;
        let spans = match SpanRead::one_batch(offset, reads_committed).run(partition) {
            Err(ErrorCode::OffsetOutOfRange | ErrorCode::CorruptMessage) => {
                return Ok((contents, offset + 1));
            }
            spans => spans?,
        };
        for span in spans.all.iter().filter(|span| !span.is_control) {
            // The records of a damaged batch get letters without content.
            let _ = each_record(span, &spans.bytes()?, &self.limits, scratch, &mut |record| {
                if self.dead.binary_search_by_key(&record.offset, |dead| dead.first).is_ok() {
                    let key = record.key.map(<[u8]>::to_vec);
                    let value = record.value.map(<[u8]>::to_vec);
                    contents.insert(record.offset, Content { key, value });
                }
            });
        }
        Ok((contents, spans.end))
    }

    fn header_values(&self, dead: &DeadRange) -> [(&'static str, String); 6] {
        let message = if dead.is_rejected {
            "Offset rejected by client."
        } else {
            "Offset delivery count exceeded the threshold."
        };
        [
            ("__dlq.errors.topic", self.share.topic.to_string()),
            ("__dlq.errors.partition", self.share.key.partition.to_string()),
            ("__dlq.errors.offset", dead.first.to_string()),
            ("__dlq.errors.group", self.share.key.group_id.to_string()),
            ("__dlq.errors.delivery.count", dead.count.to_string()),
            ("__dlq.errors.message", message.to_owned()),
        ]
    }
}
