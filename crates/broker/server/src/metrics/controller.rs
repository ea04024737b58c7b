//! The cluster in the eyes of its controller, and the quorum (Kafka: `KafkaController`, `raft-metrics`,
//! `broker-metadata-metrics`, `MetadataLoader`).

use klamm_base::Now;
use klamm_node::{ClusterMetrics, NodeMetrics, QuorumView, RegistrationState};

use super::text::Text;

pub fn write(text: &mut Text, metrics: &NodeMetrics, now: Now) {
    let cluster = &metrics.cluster;
    let partitions: usize = metrics.topics.iter().map(|topic| topic.partitions.len()).sum();
    let lag_ms = (now.wall_ms - cluster.last_record_ms).max(0);
    let mut gauge = |name: &str, help: &str, value: i64| {
        text.number(&format!("kafka_controller_kafkacontroller_{name}"), help, value);
    };
    gauge(
        "activecontrollercount",
        "Whether this controller is the active one.",
        cluster.is_controller_active.into(),
    );
    let brokers = |has_state: fn(RegistrationState) -> bool| {
        cluster.brokers.iter().filter(|broker| has_state(broker.state)).count() as i64
    };
    let is_fenced = |state| state == RegistrationState::Fenced;
    gauge("activebrokercount", "Active brokers.", brokers(|state| state != RegistrationState::Fenced));
    gauge("fencedbrokercount", "Fenced brokers.", brokers(is_fenced));
    let is_stopping = |state| state == RegistrationState::ControlledShutdown;
    gauge("controlledshutdownbrokercount", "Brokers in a controlled shutdown.", brokers(is_stopping));
    gauge("globaltopiccount", "Topics of the cluster.", metrics.topics.len() as i64);
    gauge("globalpartitioncount", "Partitions of the cluster.", partitions as i64);
    gauge("offlinepartitionscount", "Partitions without a leader.", cluster.offline_partitions as i64);
    let help = "Partitions whose leader is not the preferred replica.";
    gauge("preferredreplicaimbalancecount", help, cluster.imbalanced_partitions as i64);
    gauge("lastappliedrecordoffset", "Offset of the last applied metadata record.", cluster.last_offset);
    let committed = metrics.quorum.high_watermark.map_or(cluster.last_offset, |end| end - 1);
    gauge("lastcommittedrecordoffset", "Offset of the last committed metadata record.", committed);
    gauge(
        "lastappliedrecordtimestamp",
        "Timestamp of the last applied metadata record.",
        cluster.last_record_ms,
    );
    gauge("lastappliedrecordlagms", "Age of the last applied metadata record in ms.", lag_ms);
    gauge(
        "metadataerrorcount",
        "Metadata records that could not be applied; the first one ends the process.",
        0,
    );
    let mut gauge = |name: &str, help: &str, value: i64| {
        text.number(&format!("kafka_server_broker_metadata_metrics_{name}"), help, value);
    };
    gauge("last_applied_record_offset", "Offset of the last applied metadata record.", cluster.last_offset);
    gauge(
        "last_applied_record_timestamp",
        "Timestamp of the last applied metadata record.",
        cluster.last_record_ms,
    );
    gauge("last_applied_record_lag_ms", "Age of the last applied metadata record in ms.", lag_ms);
    gauge(
        "metadata_load_error_count",
        "Metadata records that could not be read; the first one ends the process.",
        0,
    );
    gauge(
        "metadata_apply_error_count",
        "Metadata records that could not be applied; the first one ends the process.",
        0,
    );
    let help = "Unclean leader elections of this controller.";
    text.total("kafka_controller_controllerstats_uncleanleaderelections", help, cluster.unclean_elections);
    let help = "Leaders that this controller has elected from the eligible leader replicas (ELR).";
    let name = "kafka_controller_controllerstats_electionfromeligibleleaderreplicas";
    text.total(name, help, cluster.elections_from_elr);
    write_brokers(text, cluster);
    write_features(text, cluster);
    write_quorum(text, metrics, now);
}

fn write_brokers(text: &mut Text, cluster: &ClusterMetrics) {
    let name = "kafka_controller_kafkacontroller_brokerregistrationstate";
    let mut family =
        text.gauge(name, "State of a broker: 10 = fenced, 20 = in a controlled shutdown, 30 = active.");
    for broker in &cluster.brokers {
        family.add(&[("broker", &broker.id.to_string())], broker.state as u8);
    }
}

fn write_features(text: &mut Text, cluster: &ClusterMetrics) {
    const NAME: &str = "kafka_server_metadataloader";
    let version = cluster.finalized_features.get("metadata.version").copied().unwrap_or(0);
    let help = "Finalized level of metadata.version.";
    text.number(&format!("{NAME}_currentmetadataversion"), help, version);
    let name = format!("{NAME}_finalizedlevel");
    let mut family = text.gauge(&name, "Finalized level of a feature.");
    for (feature, level) in &cluster.finalized_features {
        family.add(&[("featureName", &camel_case(feature))], level);
    }
    for (feature, (min, max)) in &cluster.supported_features {
        const NODE: &str = "kafka_server_node_metrics";
        let labels = [("feature_name", &*feature.replace('.', "-"))];
        text.bean_sample(&format!("{NODE}_minimum_supported_level"), &labels, min);
        text.bean_sample(&format!("{NODE}_maximum_supported_level"), &labels, max);
        let name = format!("{NODE}_feature_name_{}", feature.replace('.', "_"));
        text.number(
            &format!("{name}_minimum_supported_level"),
            "Minimum level of a feature that this node supports.",
            min,
        );
        text.number(
            &format!("{name}_maximum_supported_level"),
            "Maximum level of a feature that this node supports.",
            max,
        );
    }
}

/// `metadataVersion` for `metadata.version`, as Kafka writes it in the label.
fn camel_case(feature: &str) -> String {
    let mut upper = false;
    let mut name = String::with_capacity(feature.len());
    for letter in feature.chars() {
        match letter {
            '.' => upper = true,
            _ if std::mem::take(&mut upper) => name.push(letter.to_ascii_uppercase()),
            _ => name.push(letter),
        }
    }
    name
}

fn write_quorum(text: &mut Text, metrics: &NodeMetrics, now: Now) {
    let quorum = &metrics.quorum;
    let mut gauge = |name: &str, help: &str, value: i64| {
        text.number(&format!("kafka_server_raft_metrics_{name}"), help, value);
    };
    let vote = if quorum.is_leader { quorum.leader_id } else { -1 };
    gauge("current_leader", "Leader of the quorum, -1 if unknown.", quorum.leader_id.into());
    gauge("current_vote", "Node that this node has voted for, -1 without a vote.", vote.into());
    gauge("current_epoch", "Epoch of the quorum.", quorum.epoch.into());
    gauge("high_watermark", "High watermark of the metadata log.", quorum.high_watermark.unwrap_or(-1));
    gauge("log_end_epoch", "Epoch of the last metadata record.", quorum.log_end.epoch.into());
    gauge("log_end_offset", "End of the metadata log.", quorum.log_end.offset);
    gauge("number_of_voters", "Voters of the quorum.", quorum.voters.len() as i64);
    if quorum.is_leader {
        let observers = quorum.observers.iter().filter(|(_, observer)| observer.is_active(now.wall_ms));
        let help = "Observers of the quorum, which copy the metadata log without a vote.";
        gauge("number_of_observers", help, observers.count() as i64);
    }
    text.number(
        "kafka_server_metadataloader_currentcontrollerid",
        "The active controller.",
        quorum.leader_id,
    );
    let state = match quorum {
        QuorumView { is_leader: true, .. } => "leader",
        QuorumView { leader_id: -1, .. } => "unattached",
        _ if quorum.voters.iter().any(|voter| voter.key.id == metrics.node_id) => "follower",
        _ => "observer",
    };
    text.gauge("kafka_server_raft_metrics_current_state", "Role of this node in the quorum.")
        .add(&[("state", state)], 1);
    let mut info =
        text.gauge("kafka_server_raft_metrics_current_state_info", "Role of this node in the quorum.");
    info.add(&[("state", state)], 1);
}
