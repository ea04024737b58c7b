//! Writes dead records to the dead-letter topic of their group (KIP-1191; Kafka: `ShareGroupDLQStateManager`).
//!
//! A write that may succeed later is repeated without a limit, and its records stay unfinished meanwhile. If the settings
//! allow no write, the records are archived as in Kafka, and the log names them.

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::{ErrorCode, SortedMap, TopicIdPartition};
use klamm_coordinator::share::partition::DeadRange;
use klamm_records::{BatchBuilder, BatchHeader, BatchOptions, Header, Limits, Scratch};
use klamm_wire::create_topics::{CreatableTopic, CreatableTopicConfig};

use super::scan::each_record;
use super::spans::SpanRead;
use super::storage::resolve_doubt;
use super::{REMOTE_RETRY_MS, log_failure, on_reader, partition_of};
use crate::api::own_requests::{self, create_topic};
use crate::broker::{Common, ReplicaManager};
use crate::host::events::ShareEvent;
use crate::host::peers::Channel;
use crate::partitions::Partition;
use crate::partitions::shares::LedShare;

/// The topic setting that allows dead letters.
const ENABLE: &str = "errors.deadletterqueue.group.enable";
/// Maximum number of dead letters in one batch.
const LETTERS_MAX: usize = 500;
/// Maximum size of a record besides its key, value and headers; the same for a header.
const OVERHEAD: usize = 40;
const RETRY_MS: i64 = 500;

/// Why dead letters were not written.
enum Failure {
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

/// Writes dead letters until no record is dead. The letters of a refused batch are sent one by one, and a refused letter
/// once more without its key and value.
pub async fn run(replicas: Arc<ReplicaManager>, share: Arc<LedShare>) {
    let mut singles = 0;
    let mut refusal = None;
    loop {
        let dead: Vec<DeadRange> = {
            let mut led = share.state.lock();
            let single = |range: DeadRange| {
                (range.first..=range.last).map(move |it| DeadRange { first: it, last: it, ..range })
            };
            let most = if singles > 0 { 1 } else { LETTERS_MAX };
            let dead: Vec<_> =
                led.active().map(|it| it.dead().flat_map(single).take(most).collect()).unwrap_or_default();
            led.writes_dead_letters = !dead.is_empty();
            dead
        };
        let Some(first) = dead.first().map(|record| record.first) else { return };
        let cause = refusal.filter(|(offset, _)| *offset == first).map(|(_, error)| error);
        let written = match write(&replicas, &share, &dead, cause).await {
            Ok(count) => Ok(count),
            Err(Failure::Temporary(ErrorCode::OffsetMovedToTieredStorage)) => {
                replicas.common.sleep(REMOTE_RETRY_MS).await;
                continue;
            }
            Err(Failure::Temporary(error)) => {
                log_failure(&replicas, &share, "write dead letters", error.into());
                replicas.common.sleep(RETRY_MS).await;
                resolve_doubt(&replicas, &share).await;
                if share.state.lock().active().err() == Some(ErrorCode::FencedStateEpoch) {
                    let why = "the group was reset while its dead-letter topic was not available".to_owned();
                    report(&replicas.common, &share, (first, dead[dead.len() - 1].last), why);
                }
                continue;
            }
            Err(Failure::Refused(error)) if cause.is_none() => {
                singles = singles.max(dead.len());
                refusal = (dead.len() == 1).then_some((first, error));
                continue;
            }
            Err(Failure::Refused(error)) => {
                Err(format!("the dead-letter topic responds with {}", error.name()))
            }
            Err(Failure::Permanent(why)) => Err(why),
        };
        let count = written.unwrap_or_else(|why| {
            report(&replicas.common, &share, (first, dead[dead.len() - 1].last), why);
            dead.len()
        });
        singles = singles.saturating_sub(count);
        replicas.shares.change(&share, replicas.common.now(), |led| {
            let Ok(partition) = led.active() else { return };
            dead[..count].iter().for_each(|record| partition.archive_dead(record.first, record.last));
        });
    }
}

fn report(common: &Common, share: &LedShare, offsets: (i64, i64), why: String) {
    common.log(ShareEvent::NoDeadLetters {
        group_id: share.key.group_id.to_string(),
        partition: share.name(),
        offsets,
        why,
    });
}

/// Writes one batch, and returns the number of its letters. After a `refusal`, they have only headers.
async fn write(
    replicas: &ReplicaManager,
    share: &Arc<LedShare>,
    dead: &[DeadRange],
    refusal: Option<ErrorCode>,
) -> Result<usize, Failure> {
    let common = &replicas.common;
    let config = common.share_group_config(&share.key.group_id);
    let name = config
        .dead_letter_topic
        .as_deref()
        .ok_or(Failure::Permanent("the group has no dead-letter topic".to_owned()))?;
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
        on_reader(&partition, move |partition, scratch| letters.build(partition, scratch)).await?;
    own_requests::produce(replicas, (name, id), bytes, Channel::DeadLetters).await?;
    let refused = refusal
        .filter(|_| config.copies_dead_records)
        .map(|error| format!("is refused with {}", error.name()));
    let causes = without_record.into_iter().map(|(offset, why)| (offset, why.to_owned()));
    for (offset, why) in causes.chain(refused.map(|why| (dead[0].first, why))) {
        let why = format!("the record {why}, so its dead letter in {name} has only headers");
        report(common, share, (offset, offset), why);
    }
    Ok(count)
}

/// The partition for the dead letters of a partition. Creates the topic if that is allowed.
async fn target(common: &Common, name: &str, partition: i32) -> Result<TopicIdPartition, Failure> {
    let settings = common.settings();
    let image = common.image.get();
    let share = &settings.groups.share;
    let is_enabled =
        image.configs.topic(name).get(ENABLE).is_some_and(|value| value.trim().eq_ignore_ascii_case("true"));
    let why = match image.topic(name) {
        _ if name.starts_with("__") || !name.starts_with(&*share.dead_letter_topic_prefix) => &format!(
            "does not begin with \"{}\" (errors.deadletterqueue.topic.name.prefix)",
            share.dead_letter_topic_prefix
        ),
        Some(topic) if is_enabled => {
            return Ok(TopicIdPartition {
                topic_id: topic.id,
                partition: partition % (topic.num_partitions() as i32).max(1),
            });
        }
        Some(_) => "needs errors.deadletterqueue.group.enable=true",
        None if !share.creates_dead_letter_topics => {
            "does not exist, and errors.deadletterqueue.auto.create.topics.enable is false"
        }
        None => {
            let configs =
                [(ENABLE, "true"), ("message.timestamp.type", "CreateTime")].map(|(name, value)| {
                    CreatableTopicConfig { name: name.to_owned(), value: Some(value.to_owned()) }
                });
            let topic = CreatableTopic {
                name: name.to_owned(),
                num_partitions: -1,
                replication_factor: -1,
                configs: configs.into(),
                ..Default::default()
            };
            // The next attempt finds the topic. Brokers that are missing for its replicas may come back.
            return Err(match create_topic(common, topic).await.map_err(|refusal| refusal.error) {
                Ok(()) => Failure::Temporary(ErrorCode::None),
                Err(error @ (ErrorCode::InvalidTopicException | ErrorCode::PolicyViolation)) => {
                    Failure::Permanent(format!(
                        "the dead-letter topic {name} cannot be created: {}",
                        error.name()
                    ))
                }
                Err(error) => Failure::Temporary(error),
            });
        }
    };
    Err(Failure::Permanent(format!("the dead-letter topic {name} {why}")))
}

/// Dead records, one in each range.
struct Letters {
    share: Arc<LedShare>,
    dead: Vec<DeadRange>,
    /// Whether letters have the key and the value of their record.
    copies: bool,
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
type Content = [Option<Vec<u8>>; 2];

impl Letters {
    fn build(&self, partition: &Partition, scratch: &mut Scratch) -> Result<Batch, ErrorCode> {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        let mut size = BatchHeader::SIZE;
        let mut without_record = Vec::new();
        let mut contents = SortedMap::new();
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
            let own = OVERHEAD
                + values.iter().map(|(key, value)| OVERHEAD + key.len() + value.len()).sum::<usize>();
            let content_bytes: usize = content.iter().flatten().map(Vec::len).sum();
            size += own + content_bytes;
            match (size > self.bytes_max, builder.count()) {
                (true, 1..) => break,
                // The size is an upper bound, so the topic decides on a single letter that may fit.
                (true, _) if content_bytes > self.bytes_max => {
                    content = Content::default();
                    without_record.push((dead.first, "is too large for max.message.bytes"));
                }
                _ if is_missing => without_record.push((dead.first, "is deleted or damaged")),
                _ => {}
            }
            let appended =
                builder.append(self.now_ms, content[0].as_deref(), content[1].as_deref(), &headers);
            appended.map_err(|_| ErrorCode::MessageTooLarge)?;
        }
        Ok(Batch { count: builder.count() as usize, bytes: builder.build(scratch), without_record })
    }

    /// The contents of the dead records in the batch with `offset`, and the end of that batch. A record that retention has
    /// removed or that cannot be read has none.
    fn read_batch(
        &self,
        partition: &Partition,
        offset: i64,
        scratch: &mut Scratch,
    ) -> Result<(SortedMap<i64, Content>, i64), ErrorCode> {
        let mut contents = SortedMap::new();
        let read = SpanRead {
            first: offset,
            last: offset,
            max_bytes: 1,
            min_one_batch: true,
            reads_committed: false,
        };
        let spans = match read.run(partition) {
            Err(ErrorCode::OffsetOutOfRange | ErrorCode::CorruptMessage) => {
                return Ok((contents, offset + 1));
            }
            spans => spans?,
        };
        for span in spans.all.iter().filter(|span| !span.is_control) {
            let _ = each_record(span, &spans.bytes()?, &self.limits, scratch, &mut |record| {
                if self.dead.binary_search_by_key(&record.offset, |dead| dead.first).is_ok() {
                    contents.insert(
                        record.offset,
                        [record.key, record.value].map(|bytes| bytes.map(<[u8]>::to_vec)),
                    );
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
