//! The versions of Kafka's APIs, and the metrics of a node.

use klamm_offered::{Entries, List, http, metrics, source};
use tempfile::TempDir;

use super::start;
use crate::process::{Client, Node};

/// Commands after which a node has the metrics of topics, tiered storage, groups and quotas.
const ACTIVITY: [&str; 5] = [
    "kafka-configs --alter --entity-type clients --entity-default --add-config \
     producer_byte_rate=1000000,consumer_byte_rate=1000000,request_percentage=1000,controller_mutation_rate=1000",
    "kafka-topics --create --topic t --config remote.storage.enable=true --config retention.bytes=1000000000 \
     --config klamm.durability=commit",
    "kafka-verifiable-producer --topic t --max-messages 1",
    "kafka-console-consumer --topic t --group g --from-beginning --max-messages 1",
    "kafka-consumer-groups --group h --topic t --reset-offsets --to-offset 0 --execute",
];

#[test]
fn the_versions_of_kafkas_apis() {
    let directory = TempDir::new().expect("a folder");
    let node = Node::dev(directory.path());
    let mut offered = Entries::new();
    for (listener, port) in node.listening().into_iter().filter(|(name, _)| name != "http") {
        for [key, first, last] in Client::to("localhost", port).api_versions().expect("a response") {
            offered.extend((first..=last).map(|version| format!("{listener} {key} v{version}")));
        }
    }
    List::read("api/kafka").check(&offered);
}

#[test]
fn the_metrics_of_a_node() {
    let (dev, http_url) = start(&["--tiered"]);
    ACTIVITY.into_iter().for_each(|line| dev.tool(line));
    let in_source = source::strings_with_prefixes("crates/broker/server/src/metrics", &["kafka_", "klamm_"]);
    let url = format!("{http_url}/metrics?dialect=a,d,e");
    metrics::check("metrics/node", &in_source, needs_linux, || http::get(&url));
}

/// The metrics that docs/reference/platforms.md lists as missing on macOS.
fn needs_linux(entry: &str) -> bool {
    let names = [
        "processor_idlepercent",
        "networkprocessoravgidlepercent",
        "requesthandleravgidle_percent",
        "_linux_disk_",
        "kafka_network_Processor_",
        "kafka_server_KafkaRequestHandlerPool_",
    ];
    !klamm_system::LISTS_THREADS && names.iter().any(|name| entry.contains(name))
}
