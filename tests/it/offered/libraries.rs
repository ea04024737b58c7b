//! The APIs, settings, metrics and routes of `klamm-client` and `klamm-streams`.

use std::time::Duration;

use klamm_client::{Admin, Config, KafkaConsumer, KafkaProducer, ProducerRecord};
use klamm_offered::routes::Service;
use klamm_offered::{Entries, List, http, library, metrics, source};
use klamm_streams::{Builder, Streams, Topic, Topology};
use tempfile::TempDir;
use tokio::runtime::Runtime;

use super::start;
use crate::dev::harness::TestCluster;

/// The folders whose strings may be names of the client's settings.
const CLIENT_SETTINGS: [&str; 4] = [
    "crates/client/src/config",
    "crates/client/core/src/properties",
    "crates/client/core/src/registry",
    "crates/common/config/src/table",
];

/// No setting has this name, and it is the last one that Streams examines.
const UNKNOWN: &str = "zzz.unknown";

const INPUT: Topic<String, String> = Topic::new("input");
const OUTPUT: Topic<String, String> = Topic::new("output");

#[test]
fn the_api_of_the_client() {
    library::check("klamm-client", "api/client");
}

#[test]
fn the_api_of_streams() {
    library::check("klamm-streams", "api/streams");
}

#[test]
fn the_settings_of_the_client() {
    let names = CLIENT_SETTINGS.into_iter().flat_map(source::setting_names);
    // `partitioner` is removed before the names are checked.
    let is_offered = |name: &String| name == "partitioner" || (!name.ends_with('.') && client_applies(name));
    let offered = names.filter(is_offered).collect();
    List::read("settings/client").check_or(&offered, client_applies);
}

fn client_applies(name: &str) -> bool {
    Config::problem_of(name).is_none()
}

#[test]
fn the_settings_of_streams() {
    let runtime = runtime();
    // The start always fails, before any connection. If it gets as far as the unknown name, it has accepted the other.
    let is_accepted = |name: &str| {
        let name = if name.ends_with('.') { format!("{name}client.id") } else { name.to_owned() };
        let config = Config::default().set(name, "").set("application.id", "offered").set(UNKNOWN, "");
        let refusal = runtime.block_on(Streams::start(copying(), &config)).expect_err("an unknown name");
        refusal.to_string().contains(UNKNOWN)
    };
    let mut offered = source::setting_names("crates/streams/src/settings");
    offered.retain(|name| name.contains('.') && is_accepted(name));
    List::read("settings/streams").check_or(&offered, is_accepted);
}

#[test]
fn the_metrics_of_the_client() {
    let dev = with_one_record();
    let runtime = runtime();
    let _context = runtime.enter();
    let config = Config::new(dev.field("bootstrap_servers"));
    let admin = Admin::new(&config).expect("valid");
    let producer = KafkaProducer::<str, str>::new(&config).expect("valid");
    let config = config.set("group.id", "g").set("auto.offset.reset", "earliest");
    let mut consumer = KafkaConsumer::<String, String>::new(&config).expect("valid");
    runtime.block_on(async {
        admin.list_topics().await.expect("the topics");
        producer.send(ProducerRecord::new("input").value("a")).await.expect("written");
        consumer.subscribe(["input"]).expect("valid");
    });
    metrics::check(
        "metrics/client",
        &Entries::new(),
        |_| false,
        || {
            // A consumer knows its partitions only while it polls.
            let _ = runtime
                .block_on(async { tokio::time::timeout(Duration::from_millis(50), consumer.recv()).await });
            [admin.statistics(), producer.statistics(), consumer.statistics()]
                .map(|it| it.to_prometheus())
                .concat()
        },
    );
}

#[test]
fn the_metrics_and_routes_of_streams() {
    let dev = with_one_record();
    dev.tool("kafka-topics --create --topic output");
    let state = TempDir::new().expect("a folder");
    let config = Config::new(dev.field("bootstrap_servers"))
        .set("application.id", "offered")
        .set("group.protocol", "none")
        .set("state.dir", state.path().display())
        .set("metrics.listener", "127.0.0.1:0");
    let runtime = runtime();
    let streams = runtime.block_on(Streams::start(copying(), &config)).expect("the start");
    let url = &format!("http://{}", streams.monitor().address().expect("a listener"));

    let names = source::strings("crates/streams/src/runtime/monitoring/prometheus.rs");
    // A word without an underscore may also be the name or the value of a label.
    let names = names.iter().filter(|name| name.trim_start_matches('_').contains('_'));
    let in_source = names.map(|name| format!("klamm_streams_{name}"));
    metrics::check(
        "metrics/streams",
        &in_source.collect(),
        |_| false,
        || http::get(&format!("{url}/metrics")),
    );

    let router = "crates/streams/src/runtime/monitoring/listener.rs";
    Service { url, router, is_unknown_path: |response| response.status == 404 }.check("routes/streams");
    runtime.block_on(streams.close()).expect("the end");
}

fn with_one_record() -> TestCluster {
    let (dev, _) = start(&[]);
    dev.tool("kafka-topics --create --topic input");
    dev.tool("kafka-verifiable-producer --topic input --max-messages 1 --repeating-keys 1");
    dev
}

fn copying() -> Topology {
    let builder = Builder::new();
    builder.stream(&INPUT).to(&OUTPUT);
    builder.build().expect("a valid topology")
}

fn runtime() -> Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime")
}
