//! The settings of a topic in the form that the log needs.

use klamm_log::{LogConfig, Retention};
use klamm_settings::{Settings, TopicConfig};

/// What a reader walks through at most behind the last entry that the index has: with small batches, a thousand.
const INDEX_INTERVAL_BYTES_MAX: i32 = 64 * 1024;

pub fn log_config(topic: &TopicConfig, settings: &Settings) -> LogConfig {
    // What is in the active segment is not compacted (Kafka: `LogConfig.maxSegmentMs`).
    let segment_ms_max = if topic.cleanup_compact { topic.max_compaction_lag_ms } else { i64::MAX };
    LogConfig {
        segment_bytes: topic.segment_bytes.max(0) as u32,
        segment_ms: topic.segment_ms.min(segment_ms_max),
        segment_jitter_ms: topic.segment_jitter_ms,
        segment_index_bytes: topic.segment_index_bytes.max(0) as u32,
        index_interval_bytes: topic.index_interval_bytes.clamp(0, INDEX_INTERVAL_BYTES_MAX) as u32,
        retention_ms: if topic.is_retention_held { -1 } else { topic.retention_ms },
        retention_bytes: if topic.is_retention_held { -1 } else { topic.retention_bytes },
        delete: topic.cleanup_delete,
        compact: topic.cleanup_compact,
        file_delete_delay_ms: topic.file_delete_delay_ms,
        flush_messages: topic.flush_messages.max(1) as u64,
        producer_id_expiration_ms: settings.log.producer_id_expiration_ms.into(),
        is_tiered: topic.tiering.is_enabled,
        local_retention: topic.tiering.copies.then_some(Retention {
            ms: topic.tiering.local_retention_ms,
            bytes: topic.tiering.local_retention_bytes,
        }),
        producers_max: settings.limits.producer_ids_per_partition,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_index_has_room_for_entries_even_if_its_topic_allows_none() {
        let settings = Settings::dev(std::path::Path::new("/data"), 0, 0, &[]).expect("settings");
        let interval = |index_interval_bytes| {
            let topic = TopicConfig { index_interval_bytes, ..settings.topic_defaults.clone() };
            log_config(&topic, &settings).index_interval_bytes
        };
        assert_eq!([0, 4_096, 65_536, i32::MAX].map(interval), [0, 4_096, 65_536, 65_536]);
    }
}
