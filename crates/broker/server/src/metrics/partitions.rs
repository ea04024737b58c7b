//! One partition each: logs and replicas (Kafka: the gauges of `UnifiedLog` and `Partition`), and the same as
//! kafka_exporter has it.

use klamm_node::{
    BrokerMetrics, ClusterMetrics, LogMetrics, NodeMetrics, PartitionMetrics, RegistrationState, TopicMetrics,
};

use super::broker::min_isr;
use super::text::Text;

type LogFigure = (&'static str, &'static str, fn(&PartitionMetrics, &LogMetrics) -> i64);

const OF_LOGS: [LogFigure; 4] = [
    ("size", "Size of all segments in bytes.", |_, log| log.size_bytes as i64),
    ("logstartoffset", "First offset.", |_, log| log.log_start),
    ("logendoffset", "Log end offset.", |_, log| log.log_end),
    ("numlogsegments", "Segments.", |_, log| log.segments as i64),
];

const OF_LEADERS: [LogFigure; 6] = [
    ("underreplicated", "Whether replicas are out of sync.", |partition, _| {
        (partition.isr < partition.replicas - partition.adding).into()
    }),
    ("underminisr", "Whether fewer than min.insync.replicas replicas are in sync.", |partition, log| {
        (partition.isr < min_isr(partition, log)).into()
    }),
    ("atminisr", "Whether exactly min.insync.replicas replicas are in sync.", |partition, log| {
        (partition.isr == min_isr(partition, log)).into()
    }),
    ("insyncreplicascount", "Number of replicas in sync.", |partition, _| partition.isr as i64),
    ("replicascount", "Replicas.", |partition, _| partition.replicas as i64),
    (
        "laststableoffsetlag",
        "Records that read_committed consumers cannot read yet because of open transactions.",
        |_, log| log.high_watermark - log.last_stable,
    ),
];

/// The partitions that have separate metrics, with their names.
fn named(topics: &[TopicMetrics], max: usize) -> impl Iterator<Item = (&str, String, &PartitionMetrics)> {
    let all =
        topics.iter().flat_map(|topic| topic.partitions.iter().map(|partition| (&*topic.name, partition)));
    all.take(max).map(|(topic, partition)| (topic, partition.partition.to_string(), partition))
}

pub fn write(text: &mut Text, metrics: &NodeMetrics, max: usize) {
    let partitions: Vec<_> = named(&metrics.topics, max).collect();
    let here =
        || partitions.iter().filter_map(|(topic, number, it)| Some((*topic, number, it, it.log.as_ref()?)));
    for (name, help, of) in OF_LOGS {
        let name = format!("kafka_log_log_{name}");
        let mut family = text.gauge(&name, help);
        for (topic, number, partition, log) in here() {
            family.add(&[("partition", number), ("topic", topic)], of(partition, log));
        }
    }
    for (name, help, of) in OF_LEADERS {
        let name = format!("kafka_cluster_partition_{name}");
        let mut family = text.gauge(&name, help);
        for (topic, number, partition, log) in here().filter(|(.., log)| log.is_leader) {
            family.add(&[("partition", number), ("topic", topic)], of(partition, log));
        }
    }
    // Without followers the family is left out, as by Kafka.
    let followed =
        || here().filter_map(|(topic, number, it, log)| Some((topic, number, it.fetcher?, log.follower?)));
    if followed().next().is_some() {
        let help = "Lag of the replica on this broker, in committed records.";
        let mut family = text.gauge("kafka_server_fetcherlagmetrics_consumerlag", help);
        for (topic, partition, fetcher, follower) in followed() {
            let client_id = format!("ReplicaFetcherThread-{}-{}", fetcher.number, fetcher.leader);
            let labels = [("clientId", &*client_id), ("partition", partition), ("topic", topic)];
            family.add(&labels, follower.lag);
        }
    }
    let all: usize = metrics.topics.iter().map(|topic| topic.partitions.len()).sum();
    let help =
        "Partitions without their own metrics, because there are more than klamm.metrics.max.partitions.";
    text.number("klamm_metrics_partitions_left_out", help, all - partitions.len());
}

/// Leader of a partition without one.
const NO_LEADER: i32 = -1;

type ExporterFigure = (&'static str, &'static str, fn(&PartitionMetrics) -> Option<i64>);

const FOR_EXPORTER: [ExporterFigure; 7] = [
    ("current_offset", "High watermark: the end of the records that consumers can read.", |partition| {
        partition.log.filter(|log| log.is_leader).map(|log| log.high_watermark)
    }),
    ("oldest_offset", "First offset.", |partition| {
        partition.log.filter(|log| log.is_leader).map(|log| log.log_start)
    }),
    ("in_sync_replica", "Number of replicas in sync.", |partition| Some(partition.isr as i64)),
    ("leader", "Broker id of the leader.", |partition| Some(partition.leader.into())),
    ("leader_is_preferred", "Whether the preferred replica is the leader.", |partition| {
        Some(partition.has_preferred_leader.into())
    }),
    ("replicas", "Replicas.", |partition| Some(partition.replicas as i64)),
    ("under_replicated_partition", "Whether replicas are out of sync.", |partition| {
        Some((partition.isr < partition.replicas).into())
    }),
];

/// Whether this broker reports the series that are about the whole cluster: the active broker with the lowest id does.
fn reports_cluster(node_id: i32, cluster: &ClusterMetrics) -> bool {
    let active = cluster.brokers.iter().filter(|broker| broker.state == RegistrationState::Active);
    active.map(|broker| broker.id).min() == Some(node_id)
}

/// Dashboards sum the series of topics over all brokers, so each is on one of them: that of a partition on its leader.
pub fn write_for_exporter(
    text: &mut Text,
    node_id: i32,
    cluster: &ClusterMetrics,
    topics: &[TopicMetrics],
    max: usize,
) {
    text.number("kafka_brokers", "Number of brokers in the cluster.", cluster.brokers.len());
    let mut family = text.gauge("kafka_broker_info", "A broker and its address.");
    for BrokerMetrics { id, address, .. } in &cluster.brokers {
        family.add(&[("address", address), ("id", &id.to_string())], 1);
    }
    let reports_cluster = reports_cluster(node_id, cluster);
    if reports_cluster {
        let mut family = text.gauge("kafka_topic_partitions", "Number of partitions of a topic.");
        for topic in topics.iter().take(max) {
            family.add(&[("topic", &topic.name)], topic.partitions.len());
        }
    }
    let is_reported = |partition: &PartitionMetrics| match partition.leader {
        NO_LEADER => reports_cluster,
        leader => leader == node_id,
    };
    let partitions: Vec<_> = named(topics, max).filter(|(_, _, partition)| is_reported(partition)).collect();
    for (name, help, of) in FOR_EXPORTER {
        let name = format!("kafka_topic_partition_{name}");
        let mut family = text.gauge(&name, help);
        for (topic, number, partition) in &partitions {
            if let Some(value) = of(partition) {
                family.add(&[("partition", number), ("topic", topic)], value);
            }
        }
    }
}

#[cfg(test)]
pub mod example {
    use super::*;

    /// The topic `orders` as a broker sees it: partition 0 has no leader, the others are led by the brokers of their
    /// numbers plus one. Each broker has a replica of each; those of followers end earlier.
    pub fn topic_on(node_id: i32) -> TopicMetrics {
        let partition = |partition: i32| {
            let leader = if partition == 0 { NO_LEADER } else { partition + 1 };
            let is_leader = leader == node_id;
            let high_watermark = if is_leader { 100 } else { 90 };
            PartitionMetrics {
                adding: 0,
                partition,
                leader,
                replicas: 3,
                isr: 3,
                has_preferred_leader: true,
                is_reassigning: false,
                fetcher: None,
                log: Some(LogMetrics { is_leader, high_watermark, ..LogMetrics::default() }),
            }
        };
        let partitions = (0..3).map(partition).collect();
        TopicMetrics { name: "orders".into(), counts: Default::default(), partitions }
    }
}

#[cfg(test)]
mod tests {

    use std::collections::BTreeMap;

    use super::super::text::Format;
    use super::*;

    #[test]
    fn each_series_of_a_topic_is_on_one_broker() {
        let broker = |id, state| BrokerMetrics { id, address: format!("broker{id}:9092"), state };
        let brokers = vec![
            broker(1, RegistrationState::Fenced),
            broker(2, RegistrationState::Active),
            broker(3, RegistrationState::Active),
        ];
        let cluster = ClusterMetrics { brokers, ..ClusterMetrics::default() };
        let mut series: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for id in [2, 3] {
            let mut text = Text::new(Format::Prometheus);
            write_for_exporter(&mut text, id, &cluster, &[example::topic_on(id)], 10);
            for line in text.finish().lines().filter(|line| !line.starts_with('#')) {
                let (name, value) = line.rsplit_once(' ').expect("name and value");
                series.entry(name.to_owned()).or_default().push(value.to_owned());
            }
        }
        let is_counted_once = |(name, values): (&String, &Vec<String>)| {
            values.len() == if name.starts_with("kafka_broker") { 2 } else { 1 }
        };
        assert!(series.iter().all(is_counted_once), "{series:?}");
        let of = |name: &str, partition: i32| {
            series.get(&format!("kafka_topic_partition_{name}{{partition=\"{partition}\",topic=\"orders\"}}"))
        };
        assert_eq!(of("current_offset", 1), Some(&vec!["100".to_owned()]));
        assert_eq!(of("current_offset", 0), None, "its end is not known");
        assert_eq!(of("leader", 0), Some(&vec!["-1".to_owned()]));
        assert_eq!(series["kafka_brokers"], ["3", "3"]);
    }
}
