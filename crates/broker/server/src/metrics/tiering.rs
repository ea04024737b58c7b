//! Tiered storage (Kafka: `RemoteStorageMetrics`). A broker without it has none of these series.

use klamm_node::{RemoteSums, RetentionUse, TieringMetrics};

use super::text::{Family, Text};

/// The name behind `brokertopicmetrics_`, its help, and where it is.
type Figure = (&'static str, &'static str, fn(&RemoteSums) -> u64);

const COUNTERS: [Figure; 10] = [
    ("remotecopybytes", "Bytes of segments copied to remote storage.", |sums| sums.counts.copy_bytes),
    ("remotecopyrequests", "Attempts to copy a segment.", |sums| sums.counts.copy_requests),
    ("remotecopyerrors", "Failed attempts to copy a segment.", |sums| sums.counts.copy_errors),
    ("remotefetchbytes", "Bytes of remote records read for consumers.", |sums| sums.counts.fetch_bytes),
    ("remotefetchrequests", "Reads of the store for the cache.", |sums| sums.counts.fetch_requests),
    ("remotefetcherrors", "Failed reads of the store for the cache.", |sums| sums.counts.fetch_errors),
    ("remotedeleterequests", "Attempts to delete a remote segment.", |sums| sums.counts.delete_requests),
    ("remotedeleteerrors", "Failed attempts to delete a remote segment.", |sums| sums.counts.delete_errors),
    ("buildremotelogauxstaterequests", "Attempts to continue a replica after a remote segment.", |sums| {
        sums.counts.bootstrap_requests
    }),
    (
        "buildremotelogauxstateerrors",
        "Failed attempts to continue a replica after a remote segment.",
        |sums| sums.counts.bootstrap_errors,
    ),
];

const GAUGES: [Figure; 6] = [
    ("remotecopylagbytes", "Bytes of closed segments that are not copied.", |sums| sums.copy_lag_bytes),
    ("remotecopylagsegments", "Closed segments that are not copied.", |sums| sums.copy_lag_segments),
    ("remotedeletelagbytes", "Bytes of remote segments to delete.", |sums| sums.counts.delete_lag_bytes),
    ("remotedeletelagsegments", "Remote segments to delete.", |sums| sums.counts.delete_lag_segments),
    ("remotelogsizebytes", "Bytes of the remote segments of led partitions.", |sums| sums.counts.bytes),
    ("remotelogmetadatacount", "Remote segments of led partitions.", |sums| sums.counts.segments),
];

type RetentionFigure = (&'static str, &'static str, fn(&RetentionUse) -> u64);

const OF_PARTITIONS: [RetentionFigure; 2] = [
    ("retentionsizeinpercent", "Size of the whole log in percent of retention.bytes.", |used| used.percent),
    ("localretentionsizeinpercent", "Local size in percent of local.retention.bytes.", |used| {
        used.local_percent
    }),
];

/// The series that Kafka has too, for at most `max` topics and partitions.
pub fn write_of_kafka(text: &mut Text, metrics: &TieringMetrics, max: usize) {
    for (name, help, of) in COUNTERS {
        add(text.counter(&format!("kafka_server_brokertopicmetrics_{name}"), help), metrics, max, of);
    }
    for (name, help, of) in GAUGES {
        add(text.gauge(&format!("kafka_server_brokertopicmetrics_{name}"), help), metrics, max, of);
    }
    for (name, help, of) in OF_PARTITIONS {
        let name = format!("kafka_log_remote_remotelogmanager_{name}");
        let mut family = text.gauge(&name, help);
        for ((topic, partition), used) in metrics.retention.iter().take(max) {
            family.add(&[("partition", &partition.to_string()), ("topic", topic)], of(used));
        }
    }
}

/// Klamm's own series.
pub fn write(text: &mut Text, metrics: &TieringMetrics, max: usize) {
    let help = "Bytes of closed segments that are not copied, in topics that do not delay copies.";
    add(text.gauge("klamm_remote_copy_due_bytes", help), metrics, max, |sums| sums.copy_due_bytes);
    text.number("klamm_remote_cache_bytes", "Memory for data from remote storage.", metrics.cache_bytes);
    text.number("klamm_remote_cache_max_bytes", "Limit of that memory.", metrics.cache_bytes_max);
    text.number("klamm_remote_cache_loads", "Reads of the store that are running.", metrics.cache_loads);

    if let Some(age_ms) = metrics.backup.age_ms {
        let help = "Age of the oldest part of the backup that this broker saves.";
        text.number("klamm_remote_backup_age_seconds", help, age_ms as f64 / 1000.0);
    }
    let interval = metrics.backup_interval_ms as f64 / 1000.0;
    text.number("klamm_remote_backup_interval_seconds", "Interval of the backup; 0 if it is off.", interval);
    text.total(
        "klamm_remote_backup_errors",
        "Failed attempts to save a part of the backup.",
        metrics.backup.errors,
    );
}

/// Adds the total, and a sample for each topic.
fn add(mut family: Family<'_>, metrics: &TieringMetrics, max: usize, of: fn(&RemoteSums) -> u64) {
    family.add(&[], of(&metrics.total));
    for (topic, sums) in metrics.topics.iter().take(max) {
        family.add(&[("topic", topic)], of(sums));
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::Mono;

    use super::super::meters::Meters;
    use super::super::text::Format;
    use super::*;

    #[test]
    fn only_a_broker_that_saves_something_has_an_age() {
        let written = |age_ms| {
            let mut metrics = TieringMetrics::default();
            metrics.backup.age_ms = age_ms;
            metrics.backup.errors = 2;
            let mut text = Text::new(Format::Prometheus);
            write(&mut text, &metrics, 1);
            text.finish()
        };
        assert!(written(Some(1500)).contains("\nklamm_remote_backup_age_seconds 1.5\n"));
        assert!(!written(None).contains("backup_age"));
        assert!(written(None).contains("\nklamm_remote_backup_errors_total 2\n"));
    }

    #[test]
    fn each_series_has_a_name_in_both_dialects() {
        let mut metrics = TieringMetrics::default();
        metrics.total.counts.copy_bytes = 9;
        for topic in ["a", "left-out"] {
            metrics.topics.insert(topic.into(), RemoteSums { copy_lag_bytes: 5, ..RemoteSums::default() });
            metrics.retention.insert((topic.into(), 3), RetentionUse { percent: 7, local_percent: 8 });
        }
        let mut text = Text::new(Format::Prometheus);
        text.begin_two_names(true, true);
        write_of_kafka(&mut text, &metrics, 1);
        text.end_two_names().expect("beans").finish(&mut text, &mut Meters::default(), Mono(1_000_000));
        let text = text.finish();
        for line in [
            "kafka_server_brokertopicmetrics_remotecopybytes_total 9",
            "kafka_server_brokertopicmetrics_remotecopylagbytes{topic=\"a\"} 5",
            "kafka_log_remote_remotelogmanager_retentionsizeinpercent{partition=\"3\",topic=\"a\"} 7",
            "kafka_server_BrokerTopicMetrics_Count{name=\"RemoteCopyBytesPerSec\"} 9",
            "kafka_server_BrokerTopicMetrics_Value{name=\"RemoteCopyLagBytes\",topic=\"a\"} 5",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is not in {text}");
        }
        let count = |start: &str| text.lines().filter(|line| line.starts_with(start)).count();
        assert_eq!(count("kafka_server_BrokerTopicMetrics_Count{"), 2 * COUNTERS.len());
        assert_eq!(count("kafka_server_BrokerTopicMetrics_Value{"), 2 * GAUGES.len());
        assert_eq!(count("kafka_log_remote_RemoteLogManager_Value{"), OF_PARTITIONS.len());
        assert!(!text.contains("left-out"));
    }
}
