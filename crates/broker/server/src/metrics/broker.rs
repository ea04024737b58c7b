//! Records in and out, replicas, directories, waiting requests (Kafka: `BrokerTopicMetrics`, `ReplicaManager`,
//! `LogManager`, `DelayedOperationPurgatory`, `FetchSessionCache`, `KafkaServer`).

use klamm_node::{IsrCounts, LogMetrics, NodeMetrics, PartitionMetrics, TopicCounts};

use super::text::Text;

/// A metric of a topic: the name behind `brokertopicmetrics_`, its help, and where it is.
type TopicFigure = (&'static str, &'static str, fn(&TopicCounts) -> u64);

const OF_TOPICS: [TopicFigure; 7] = [
    ("messagesin", "Records appended.", |counts| counts.messages_in),
    ("bytesin", "Bytes of appended batches.", |counts| counts.bytes_in),
    ("bytesout", "Bytes of batches sent to consumers.", |counts| counts.bytes_out),
    ("totalproducerequests", "Append requests, one per partition.", |counts| counts.produce_requests),
    ("totalfetchrequests", "Fetch requests, one per partition.", |counts| counts.fetch_requests),
    ("failedproducerequests", "Failed append requests, one per partition.", |counts| {
        counts.failed_produce_requests
    }),
    ("failedfetchrequests", "Failed fetch requests, one per partition.", |counts| {
        counts.failed_fetch_requests
    }),
];

/// `late_before_ms`: open transactions without newer records are late.
pub fn write(text: &mut Text, metrics: &NodeMetrics, topics_max: usize, late_before_ms: i64) {
    for (name, help, of) in OF_TOPICS {
        let name = format!("kafka_server_brokertopicmetrics_{name}");
        let mut family = text.counter(&name, help);
        family.add(&[], of(&metrics.counts));
        for topic in metrics.topics.iter().take(topics_max) {
            family.add(&[("topic", &topic.name)], of(&topic.counts));
        }
    }
    for (name, help, value) in [
        ("replicationbytesin", "Bytes fetched from other brokers.", metrics.counts.replication_bytes_in),
        ("replicationbytesout", "Bytes fetched by other brokers.", metrics.counts.replication_bytes_out),
    ] {
        text.total(&format!("kafka_server_brokertopicmetrics_{name}"), help, value);
    }
    for (name, help) in [
        (
            "producemessageconversions",
            "Batches converted to another format before they were written; always 0.",
        ),
        ("fetchmessageconversions", "Batches converted to another format for consumers; always 0."),
    ] {
        text.total(&format!("kafka_server_brokertopicmetrics_{name}"), help, 0);
    }
    write_followers(text, metrics);
    write_replicas(text, metrics, late_before_ms);
    write_directories(text, metrics);
    write_cordoned(text, metrics);
    write_waiting(text, metrics);
}

fn partitions(metrics: &NodeMetrics) -> impl Iterator<Item = &PartitionMetrics> {
    metrics.topics.iter().flat_map(|topic| &topic.partitions)
}

fn logs(metrics: &NodeMetrics) -> impl Iterator<Item = &LogMetrics> {
    partitions(metrics).filter_map(|partition| partition.log.as_ref())
}

/// Kafka: `ReplicaFetcherManager`.
fn write_followers(text: &mut Text, metrics: &NodeMetrics) {
    let followers = || logs(metrics).filter_map(|log| log.follower);
    for (name, help, value) in [
        (
            "maxlag",
            "Maximum lag of a replica on this broker, in committed records.",
            followers().map(|follower| follower.lag).max().unwrap_or(0),
        ),
        (
            "failedpartitionscount",
            "Replicas on this broker whose replication has stopped until the next leader epoch.",
            followers().filter(|follower| follower.has_stopped).count() as i64,
        ),
    ] {
        let name = format!("kafka_server_replicafetchermanager_{name}");
        let mut family = text.gauge(&name, help);
        family.add(&[("clientId", "Replica")], value);
    }
}

/// Partitions led here for which something holds.
fn count_led(metrics: &NodeMetrics, holds: impl Fn(&PartitionMetrics, &LogMetrics) -> bool) -> usize {
    let led = partitions(metrics).filter_map(|partition| Some((partition, partition.log.as_ref()?)));
    led.filter(|(partition, log)| log.is_leader && holds(partition, log)).count()
}

fn write_replicas(text: &mut Text, metrics: &NodeMetrics, late_before_ms: i64) {
    let mut gauge = |name: &str, help: &str, value: usize| {
        text.number(&format!("kafka_server_replicamanager_{name}"), help, value);
    };
    gauge("leadercount", "Partitions that this broker leads.", count_led(metrics, |_, _| true));
    gauge("partitioncount", "Replicas here.", logs(metrics).count());
    gauge(
        "offlinereplicacount",
        "Replicas in failed log directories.",
        logs(metrics).filter(|log| log.is_offline).count(),
    );
    let is_under_replicated =
        |partition: &PartitionMetrics, _: &LogMetrics| partition.isr < partition.replicas - partition.adding;
    gauge(
        "underreplicatedpartitions",
        "Led partitions with replicas out of sync.",
        count_led(metrics, is_under_replicated),
    );
    let under = count_led(metrics, |partition, log| partition.isr < min_isr(partition, log));
    gauge(
        "underminisrpartitioncount",
        "Led partitions with fewer than min.insync.replicas replicas in sync.",
        under,
    );
    let at = count_led(metrics, |partition, log| partition.isr == min_isr(partition, log));
    gauge("atminisrpartitioncount", "Led partitions with exactly min.insync.replicas replicas in sync.", at);
    let reassigning = count_led(metrics, |partition, _| partition.is_reassigning);
    gauge("reassigningpartitions", "Led partitions that are being reassigned.", reassigning);
    let is_late = |log: &LogMetrics| {
        log.oldest_transaction_ms.is_some_and(|last_ms| (1..late_before_ms).contains(&last_ms))
    };
    gauge(
        "partitionswithlatetransactionscount",
        "Led partitions with a transaction that should have timed out.",
        count_led(metrics, |_, log| is_late(log)),
    );
    gauge(
        "produceridcount",
        "Producer ids that the partitions of this broker remember.",
        logs(metrics).map(|log| log.producers).sum(),
    );
    let IsrCounts { shrinks, expands, failed } = metrics.isr_changes;
    for (name, help, value) in [
        ("isrshrinks", "Replicas that were removed from the ISR of a led partition.", shrinks),
        ("isrexpands", "Replicas that were added to the ISR of a led partition.", expands),
        ("failedisrupdates", "Changes of an ISR that the controller has refused.", failed),
    ] {
        text.total(&format!("kafka_server_replicamanager_{name}"), help, value);
    }
}

/// A partition with fewer replicas needs no more than those.
pub fn min_isr(partition: &PartitionMetrics, log: &LogMetrics) -> usize {
    usize::try_from(log.min_insync_replicas).unwrap_or(1).min(partition.replicas).max(1)
}

fn write_directories(text: &mut Text, metrics: &NodeMetrics) {
    let offline = metrics.directories.iter().filter(|directory| directory.is_offline).count();
    text.number(
        "kafka_log_logmanager_offlinelogdirectorycount",
        "Log directories that have failed.",
        offline,
    );
    let mut family =
        text.gauge("kafka_log_logmanager_logdirectoryoffline", "Whether a log directory has failed.");
    for directory in &metrics.directories {
        let path = directory.path.to_string_lossy();
        family.add(&[("logDirectory", &path)], u8::from(directory.is_offline));
    }
    let mut family =
        text.gauge("klamm_log_directory_free_bytes", "Free space of a log directory, without its reserve.");
    for (directory, bytes) in metrics.directories.iter().filter_map(|it| Some((it, it.room_bytes?))) {
        family.add(&[("logDirectory", &directory.path.to_string_lossy())], bytes);
    }
    let full = metrics.directories.iter().filter(|directory| directory.is_full).count();
    text.number(
        "klamm_log_directories_full",
        "Log directories that refuse producers for lack of space.",
        full,
    );
    let stalled = metrics.directories.iter().filter(|directory| directory.is_stalled).count();
    text.number(
        "klamm_log_directories_stalled",
        "Log directories whose writes or syncs do not end.",
        stalled,
    );
    text.number(
        "klamm_log_cleaner_postponed_records",
        "Expired tombstones and transaction markers that are kept for a replica or a move that lacks or has just copied them.",
        logs(metrics).map(|log| log.postponed_removals).sum::<u64>(),
    );
    text.number(
        "klamm_log_cleaner_logs_with_placeholders",
        "Compacted logs that have empty batches for the beginnings of leader epochs, or have not been searched for them yet.",
        logs(metrics).filter(|log| log.may_have_placeholders).count(),
    );
    text.total("klamm_log_scrubbed_bytes", "Bytes that the scrubber has checked.", metrics.scrubbed.bytes);
    text.total(
        "klamm_log_scrub_errors",
        "Damaged segments that the scrubber has found, counted in each pass.",
        metrics.scrubbed.damaged_segments,
    );
}

/// Directories that get no new partitions.
fn write_cordoned(text: &mut Text, metrics: &NodeMetrics) {
    let cordoned = metrics.directories.iter().filter(|directory| directory.is_cordoned).count();
    let name = "kafka_log_logmanager_cordonedlogdirectorycount";
    text.number(name, "Log directories that get no new partitions.", cordoned);
    let name = "kafka_log_logmanager_logdirectorycordoned";
    let mut family = text.gauge(name, "Whether a log directory gets no new partitions.");
    for directory in &metrics.directories {
        let path = directory.path.to_string_lossy();
        family.add(&[("logDirectory", &path)], u8::from(directory.is_cordoned));
    }
}

fn write_waiting(text: &mut Text, metrics: &NodeMetrics) {
    let produces: usize = logs(metrics).map(|log| log.waiting_appends).sum();
    let fetches: usize = logs(metrics).map(|log| log.waiting_fetches).sum();
    for name in ["purgatorysize", "numdelayedoperations"] {
        let name = format!("kafka_server_delayedoperationpurgatory_{name}");
        let mut family = text.gauge(&name, "Waiting requests, one per partition.");
        family.add(&[("delayedOperation", "Produce")], produces);
        family.add(&[("delayedOperation", "Fetch")], fetches);
    }
    let name = "kafka_server_fetchsessioncache";
    let sessions = &metrics.sessions;
    text.number(&format!("{name}_numincrementalfetchsessions"), "Fetch sessions.", sessions.sessions);
    let help = "Partitions in all fetch sessions.";
    text.number(&format!("{name}_numincrementalfetchpartitionscached"), help, sessions.partitions);
    let help = "Fetch sessions evicted for others.";
    text.total(&format!("{name}_incrementalfetchsessionevictions"), help, sessions.evictions);
    if let Some(is_fenced) = metrics.cluster.is_this_fenced {
        let state = if is_fenced { RECOVERY } else { RUNNING };
        text.number("kafka_server_kafkaserver_brokerstate", "2 = fenced, 3 = running.", state);
    }
}

/// Kafka: `BrokerState`.
const RECOVERY: u8 = 2;
const RUNNING: u8 = 3;
