//! Kafka's MBeans under the names that prometheus/jmx_exporter gives them without rules, for instance
//! `kafka_server_BrokerTopicMetrics_OneMinuteRate{name="BytesInPerSec",topic="orders"}`: domain, type and attribute, and the
//! other properties as labels. Cruise Control and kafka-ui read them.
//!
//! They are made from the samples of the other names, which follow from those of the beans: lower case, without `PerSec`.

use std::collections::{BTreeMap, HashMap};
use std::sync::LazyLock;

use klamm_base::Mono;

use super::meters::{MeterRates, Meters};
use super::text::{Labels, Text, write_labels};

/// Attributes of a bean, as in Yammer's classes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// `Value`
    Gauge,
    /// `Count` and rates.
    Meter,
    /// The rates of a part that is not counted.
    Level,
    /// `Count`, percentiles, `Min`, `Max`, `Mean`, `StdDev`.
    Histogram,
    /// The attributes of a meter and of a histogram.
    Timer,
}

/// Domain and type, attributes, and names.
const BEANS: &[(&str, Kind, &[&str])] = &[
    (
        "kafka_server_BrokerTopicMetrics",
        Kind::Meter,
        &[
            "MessagesInPerSec",
            "BytesInPerSec",
            "BytesOutPerSec",
            "TotalProduceRequestsPerSec",
            "TotalFetchRequestsPerSec",
            "FailedProduceRequestsPerSec",
            "FailedFetchRequestsPerSec",
            "ReplicationBytesInPerSec",
            "ReplicationBytesOutPerSec",
            "ProduceMessageConversionsPerSec",
            "FetchMessageConversionsPerSec",
            "RemoteCopyBytesPerSec",
            "RemoteCopyRequestsPerSec",
            "RemoteCopyErrorsPerSec",
            "RemoteFetchBytesPerSec",
            "RemoteFetchRequestsPerSec",
            "RemoteFetchErrorsPerSec",
            "RemoteDeleteRequestsPerSec",
            "RemoteDeleteErrorsPerSec",
            "BuildRemoteLogAuxStateRequestsPerSec",
            "BuildRemoteLogAuxStateErrorsPerSec",
        ],
    ),
    (
        "kafka_server_BrokerTopicMetrics",
        Kind::Gauge,
        &[
            "RemoteCopyLagBytes",
            "RemoteCopyLagSegments",
            "RemoteDeleteLagBytes",
            "RemoteDeleteLagSegments",
            "RemoteLogSizeBytes",
            "RemoteLogMetadataCount",
        ],
    ),
    (
        "kafka_log_remote_RemoteLogManager",
        Kind::Gauge,
        &["RetentionSizeInPercent", "LocalRetentionSizeInPercent"],
    ),
    ("kafka_server_ReplicaFetcherManager", Kind::Gauge, &["MaxLag", "FailedPartitionsCount"]),
    ("kafka_server_FetcherLagMetrics", Kind::Gauge, &["ConsumerLag"]),
    (
        "kafka_server_ReplicaManager",
        Kind::Gauge,
        &[
            "LeaderCount",
            "PartitionCount",
            "OfflineReplicaCount",
            "UnderReplicatedPartitions",
            "UnderMinIsrPartitionCount",
            "AtMinIsrPartitionCount",
            "ReassigningPartitions",
            "PartitionsWithLateTransactionsCount",
            "ProducerIdCount",
        ],
    ),
    (
        "kafka_server_ReplicaManager",
        Kind::Meter,
        &["IsrShrinksPerSec", "IsrExpandsPerSec", "FailedIsrUpdatesPerSec"],
    ),
    (
        "kafka_log_LogManager",
        Kind::Gauge,
        &[
            "OfflineLogDirectoryCount",
            "LogDirectoryOffline",
            "CordonedLogDirectoryCount",
            "LogDirectoryCordoned",
        ],
    ),
    ("kafka_log_Log", Kind::Gauge, &["Size", "LogStartOffset", "LogEndOffset", "NumLogSegments"]),
    ("kafka_log_LogFlushStats", Kind::Timer, &["LogFlushRateAndTimeMs"]),
    (
        "kafka_cluster_Partition",
        Kind::Gauge,
        &[
            "UnderReplicated",
            "UnderMinIsr",
            "AtMinIsr",
            "InSyncReplicasCount",
            "ReplicasCount",
            "LastStableOffsetLag",
        ],
    ),
    ("kafka_server_DelayedOperationPurgatory", Kind::Gauge, &["PurgatorySize", "NumDelayedOperations"]),
    (
        "kafka_server_FetchSessionCache",
        Kind::Gauge,
        &["NumIncrementalFetchSessions", "NumIncrementalFetchPartitionsCached"],
    ),
    ("kafka_server_FetchSessionCache", Kind::Meter, &["IncrementalFetchSessionEvictionsPerSec"]),
    (
        "kafka_server_KafkaServer",
        Kind::Gauge,
        &[
            "BrokerState",
            "linux-disk-rchar",
            "linux-disk-wchar",
            "linux-disk-syscr",
            "linux-disk-syscw",
            "linux-disk-read-bytes",
            "linux-disk-write-bytes",
            "linux-disk-cancelled-write-bytes",
        ],
    ),
    (
        "kafka_controller_KafkaController",
        Kind::Gauge,
        &[
            "ActiveControllerCount",
            "ActiveBrokerCount",
            "FencedBrokerCount",
            "ControlledShutdownBrokerCount",
            "BrokerRegistrationState",
            "GlobalTopicCount",
            "GlobalPartitionCount",
            "OfflinePartitionsCount",
            "PreferredReplicaImbalanceCount",
            "LastAppliedRecordOffset",
            "LastAppliedRecordTimestamp",
            "LastAppliedRecordLagMs",
            "LastCommittedRecordOffset",
            "MetadataErrorCount",
        ],
    ),
    (
        "kafka_controller_ControllerStats",
        Kind::Meter,
        &["UncleanLeaderElectionsPerSec", "ElectionFromEligibleLeaderReplicasPerSec"],
    ),
    (
        "kafka_server_MetadataLoader",
        Kind::Gauge,
        &["CurrentMetadataVersion", "CurrentControllerId", "FinalizedLevel"],
    ),
    (
        "kafka_coordinator_group_GroupMetadataManager",
        Kind::Gauge,
        &[
            "NumGroups",
            "NumGroupsEmpty",
            "NumGroupsPreparingRebalance",
            "NumGroupsCompletingRebalance",
            "NumGroupsStable",
            "NumGroupsDead",
            "NumOffsets",
        ],
    ),
    (
        "kafka_coordinator_transaction_TransactionMarkerChannelManager",
        Kind::Gauge,
        &["UnknownDestinationQueueSize", "LogAppendRetryQueueSize"],
    ),
    ("kafka_server_AddPartitionsToTxnManager", Kind::Meter, &["VerificationFailureRate"]),
    ("kafka_network_RequestMetrics", Kind::Meter, &["RequestsPerSec", "ErrorsPerSec"]),
    (
        "kafka_network_RequestMetrics",
        Kind::Histogram,
        &[
            "TotalTimeMs",
            "LocalTimeMs",
            "RemoteTimeMs",
            "RequestQueueTimeMs",
            "ResponseQueueTimeMs",
            "ThrottleTimeMs",
            "RequestBytes",
        ],
    ),
    ("kafka_network_RequestChannel", Kind::Gauge, &["RequestQueueSize", "ResponseQueueSize"]),
    ("kafka_network_Processor", Kind::Gauge, &["IdlePercent"]),
    (
        "kafka_network_SocketServer",
        Kind::Gauge,
        &["NetworkProcessorAvgIdlePercent", "MemoryPoolUsed", "MemoryPoolAvailable"],
    ),
    ("kafka_server_KafkaRequestHandlerPool", Kind::Level, &["RequestHandlerAvgIdlePercent"]),
];

/// Metrics of Kafka's newer library have the same names in both dialects.
const SAME: [&str; 7] = [
    "kafka_server_app_info_",
    "kafka_server_raft_metrics_",
    "kafka_server_broker_metadata_metrics_",
    "kafka_server_group_coordinator_metrics_",
    "kafka_server_transaction_coordinator_metrics_",
    "kafka_server_socket_server_metrics_",
    "kafka_server_client_metrics_",
];

/// Parts of names that this dialect does not have: some are labels here, and `groups` adds those samples itself.
const DIFFERENT: [&str; 4] =
    ["_metrics_state_", "_metrics_protocol_", "_metrics_current_state", "_connection_refused"];

const RATES: [&str; 3] = ["OneMinuteRate", "FiveMinuteRate", "FifteenMinuteRate"];

/// A bean by the name of its samples in the other dialect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bean {
    family: &'static str,
    name: &'static str,
    kind: Kind,
    /// The samples are its counter.
    is_count: bool,
}

static BY_RULE_NAME: LazyLock<HashMap<String, Bean>> = LazyLock::new(|| {
    let mut beans = HashMap::new();
    for (family, kind, names) in BEANS {
        for name in *names {
            let bean = Bean { family, name, kind: *kind, is_count: *kind == Kind::Meter };
            let rule_name = rule_name(family, name);
            if matches!(kind, Kind::Histogram | Kind::Timer) {
                beans.insert(format!("{rule_name}_count"), Bean { is_count: true, ..bean });
            }
            beans.insert(rule_name, bean);
        }
    }
    beans
});

/// The name by the exporter's sample rules.
fn rule_name(family: &str, name: &str) -> String {
    let name = name.replace('-', "_").replace("PerSec", "");
    let name = name.replace(
        "AvgIdlePercent",
        if family.ends_with("HandlerPool") { "AvgIdle_percent" } else { "AvgIdlePercent" },
    );
    let name = name.replace("FailureRate", "FailureRate_count");
    format!("{family}_{name}").to_ascii_lowercase()
}

/// What a family of the other dialect is here.
#[derive(Clone, Copy, Debug)]
pub enum Translation {
    Bean(Bean),
    /// The same name.
    Same,
}

/// The samples so far, by name.
#[derive(Debug, Default)]
pub struct Beans {
    samples: BTreeMap<String, String>,
    /// Beans with rates: their labels and counts.
    counts: Vec<(Bean, String, f64)>,
}

impl Beans {
    /// `None` for a family that the dialect does not have.
    pub fn translate(name: &str) -> Option<Translation> {
        if let Some(bean) = BY_RULE_NAME.get(name) {
            return Some(Translation::Bean(*bean));
        }
        let is_same = SAME.iter().any(|start| name.starts_with(start));
        (is_same && !DIFFERENT.iter().any(|part| name.contains(part))).then_some(Translation::Same)
    }

    /// A sample of a family in the other dialect.
    pub fn add(&mut self, name: &str, translation: Translation, labels: Labels<'_>, value: f64) {
        let bean = match translation {
            Translation::Bean(bean) => bean,
            Translation::Same => return self.push(name.to_owned(), &sorted(labels, None), value),
        };
        let quantile = labels.iter().find(|(name, _)| *name == "quantile").map(|(_, quantile)| *quantile);
        let labels = sorted(labels, Some(bean.name));
        match bean.kind {
            Kind::Gauge => self.push(format!("{}_Value", bean.family), &labels, value),
            Kind::Histogram | Kind::Timer if !bean.is_count => {
                let digits = quantile.unwrap_or_default().trim_start_matches("0.");
                self.push(format!("{}_{digits}thPercentile", bean.family), &labels, value);
            }
            Kind::Histogram => self.push(format!("{}_Count", bean.family), &labels, value),
            Kind::Meter | Kind::Timer | Kind::Level => self.counts.push((bean, labels, value)),
        }
    }

    /// An attribute of a bean that the other dialect does not have.
    pub fn add_attribute(&mut self, bean: Bean, attribute: &str, labels: Labels<'_>, value: f64) {
        self.push(format!("{}_{attribute}", bean.family), &sorted(labels, Some(bean.name)), value);
    }

    /// A sample with a name of this dialect.
    pub fn add_own(&mut self, name: &str, labels: Labels<'_>, value: f64) {
        self.push(name.to_owned(), &sorted(labels, None), value);
    }

    fn push(&mut self, name: String, labels: &str, value: f64) {
        let line = format!("{name}{labels} {value}\n");
        self.samples.entry(name).or_default().push_str(&line);
    }

    /// Adds all samples to the text, with the rates of counters.
    pub fn finish(mut self, text: &mut Text, meters: &mut Meters, now: Mono) {
        for (bean, labels, value) in std::mem::take(&mut self.counts) {
            let family = bean.family;
            let name = format!("{}{labels}", bean.family);
            let MeterRates { mean, recent } = match bean.kind {
                Kind::Level => meters.of_level(name, value, now),
                _ => {
                    self.push(format!("{family}_Count"), &labels, value);
                    meters.of_count(name, value, now)
                }
            };
            self.push(format!("{family}_MeanRate"), &labels, mean);
            for (attribute, rate) in RATES.into_iter().zip(recent) {
                self.push(format!("{family}_{attribute}"), &labels, rate);
            }
        }
        meters.end_scrape(now);
        for (name, samples) in &self.samples {
            text.add_family(name, samples);
        }
    }
}

/// Labels in the order of their names, as the exporter writes them, without quantiles.
fn sorted(labels: Labels<'_>, bean: Option<&'static str>) -> String {
    let mut all: Vec<_> = labels.iter().copied().filter(|(name, _)| *name != "quantile").collect();
    all.extend(bean.map(|name| ("name", name)));
    all.sort();
    let mut text = String::new();
    write_labels(&mut text, &all);
    text
}

#[cfg(test)]
mod tests {
    use super::super::text::Format;
    use super::*;

    #[test]
    fn names_of_rules_follow_from_those_of_beans() {
        for (family, name, expected) in [
            ("kafka_server_BrokerTopicMetrics", "BytesInPerSec", "kafka_server_brokertopicmetrics_bytesin"),
            ("kafka_server_KafkaServer", "linux-disk-rchar", "kafka_server_kafkaserver_linux_disk_rchar"),
            (
                "kafka_server_KafkaRequestHandlerPool",
                "RequestHandlerAvgIdlePercent",
                "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
            ),
            (
                "kafka_network_SocketServer",
                "NetworkProcessorAvgIdlePercent",
                "kafka_network_socketserver_networkprocessoravgidlepercent",
            ),
        ] {
            assert_eq!(rule_name(family, name), expected);
        }
    }

    #[test]
    fn samples_get_the_names_of_their_beans() {
        let mut beans = Beans::default();
        let mut add = |name: &str, labels: Labels<'_>, value| {
            let translation = Beans::translate(name).unwrap_or_else(|| panic!("{name} is known"));
            beans.add(name, translation, labels, value);
        };
        add("kafka_server_brokertopicmetrics_bytesin", &[("topic", "t")], 50.0);
        add("kafka_network_requestmetrics_totaltimems", &[("quantile", "0.999"), ("request", "Fetch")], 7.5);
        add("kafka_network_requestmetrics_totaltimems_count", &[("request", "Fetch")], 4.0);
        add("kafka_server_raft_metrics_current_epoch", &[], 3.0);
        let mut text = Text::new(Format::Prometheus);
        beans.finish(&mut text, &mut Meters::default(), Mono(10_000_000));
        let text = text.finish();
        let samples: Vec<_> = text.lines().filter(|line| !line.starts_with('#')).collect();
        assert_eq!(
            samples,
            [
                "kafka_network_RequestMetrics_999thPercentile{name=\"TotalTimeMs\",request=\"Fetch\"} 7.5",
                "kafka_network_RequestMetrics_Count{name=\"TotalTimeMs\",request=\"Fetch\"} 4",
                "kafka_server_BrokerTopicMetrics_Count{name=\"BytesInPerSec\",topic=\"t\"} 50",
                "kafka_server_BrokerTopicMetrics_FifteenMinuteRate{name=\"BytesInPerSec\",topic=\"t\"} 5",
                "kafka_server_BrokerTopicMetrics_FiveMinuteRate{name=\"BytesInPerSec\",topic=\"t\"} 5",
                "kafka_server_BrokerTopicMetrics_MeanRate{name=\"BytesInPerSec\",topic=\"t\"} 5",
                "kafka_server_BrokerTopicMetrics_OneMinuteRate{name=\"BytesInPerSec\",topic=\"t\"} 5",
                "kafka_server_raft_metrics_current_epoch 3",
            ]
        );
        assert!(
            Beans::translate("kafka_server_group_coordinator_metrics_state_stable_classic_group_count")
                .is_none()
        );
    }
}
