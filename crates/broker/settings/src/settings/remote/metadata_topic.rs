//! How `__remote_log_metadata` is created. Kafka: `TopicBasedRemoteLogMetadataManagerConfig`.

use klamm_config::definition::Refusal;

use super::options::{METADATA_PREFIX, Options, setting};
use crate::fault::RemoteFault;

const CLASS: &str = "remote.log.metadata.manager.class.name";
const TOPIC_BASED: &str =
    "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager";
const REPLICATION_FACTOR: &str = "remote.log.metadata.topic.replication.factor";
const USUAL_REPLICATION_FACTOR: &str = "rlmm.config.remote.log.metadata.topic.replication.factor";
const RETENTION: &str = "remote.log.metadata.topic.retention.ms";

/// The options of Kafka's metadata manager that have an effect. The others configure its clients and timeouts.
pub(crate) struct MetadataTopic {
    pub num_partitions: i32,
    pub replication_factor: i16,
    /// Name of the setting; without its prefix if that is not the usual one.
    pub replication_factor_setting: &'static str,
    pub min_isr: i64,
    pub retention_ms: i64,
}

impl MetadataTopic {
    /// `options` are those below [`METADATA_PREFIX`].
    pub(super) fn read(options: &mut Options<'_>) -> MetadataTopic {
        if setting(options.file, CLASS) != Some(TOPIC_BASED) {
            let refusal = Refusal {
                reason: "Klamm keeps the metadata of remote segments only in __remote_log_metadata",
                advice: "keep Kafka on these brokers; if no topic is tiered yet, remove the line",
            };
            options.faults.push(RemoteFault::Refused { name: CLASS.to_owned(), refusal });
        }
        let short_max = i16::MAX.into();
        let int_max = i32::MAX.into();
        let retention_ms = options.any_text(RETENTION).and_then(|text| {
            let ms = text.parse::<i64>().ok().filter(|ms| *ms == -1 || *ms > 0);
            options.valid(RETENTION, ms, "-1 or a positive number")
        });
        let is_usual = setting(options.file, METADATA_PREFIX) == Some("rlmm.config.");
        MetadataTopic {
            num_partitions: options
                .number("remote.log.metadata.topic.num.partitions", 1, int_max)
                .unwrap_or(50) as i32,
            replication_factor: options.number(REPLICATION_FACTOR, 1, short_max).unwrap_or(3) as i16,
            replication_factor_setting: if is_usual { USUAL_REPLICATION_FACTOR } else { REPLICATION_FACTOR },
            min_isr: options.number("remote.log.metadata.topic.min.isr", 1, short_max).unwrap_or(2),
            retention_ms: retention_ms.unwrap_or(-1),
        }
    }
}
