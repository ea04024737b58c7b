//! What only a running worker shows: routes, metrics, and the settings that all connectors have.

use klamm_offered::routes::Service;
use klamm_offered::{Entries, List, http, metrics, source};
use serde_json::{Value, json};

use super::processes::{Process, broker, worker};

fn distributed(servers: &str) -> (Process, String) {
    let mut properties =
        format!("bootstrap.servers={servers}\ngroup.id=offered\nlisteners=http://127.0.0.1:0\n");
    for kind in ["config", "offset", "status"] {
        properties += &format!("{kind}.storage.topic={kind}\n{kind}.storage.replication.factor=1\n");
    }
    properties += "offset.storage.partitions=1\nstatus.storage.partitions=1\n";
    properties += "key.converter=ByteArrayConverter\nvalue.converter=ByteArrayConverter\n";
    worker("distributed", &properties, "the REST API is at ")
}

#[test]
fn the_routes_of_the_worker() {
    let (_broker, servers) = broker();
    let (_worker, url) = distributed(&servers);
    let service = Service {
        url: &url,
        router: "crates/connect/worker/src/rest/route.rs",
        is_unknown_path: |response| response.body.contains("HTTP 404 Not Found"),
    };
    service.check("routes/connect");
}

#[test]
fn the_routes_of_mirror_maker() {
    let (_broker, servers) = broker();
    let properties = format!(
        "clusters=a,b\na.bootstrap.servers={servers}\nb.bootstrap.servers={servers}\n\
         config.storage.replication.factor=1\noffset.storage.replication.factor=1\n\
         status.storage.replication.factor=1\nklamm.connect.metrics.listener=127.0.0.1:0\n"
    );
    let (_worker, url) = worker("mirror-maker", &properties, "the metrics are at ");
    let router = "crates/connect/src/monitor.rs";
    Service { url: &url, router, is_unknown_path: |response| response.status == 404 }
        .check("routes/mirror-maker");
}

#[test]
fn the_settings_that_all_connectors_have() {
    let (_broker, servers) = broker();
    let (_worker, url) = distributed(&servers);
    let plugins = klamm_connect::built_in();
    let mut offered = Entries::new();
    for (kind, class) in [("source", "FileStreamSource"), ("sink", "FileStreamSink")] {
        // The validation has rows for each alias.
        let config = json!({
            "connector.class": class,
            "topics": "t",
            "transforms": "ALIAS",
            "transforms.ALIAS.type": "org.apache.kafka.connect.transforms.Filter",
            "predicates": "ALIAS",
            "predicates.ALIAS.type": "org.apache.kafka.connect.transforms.predicates.RecordIsTombstone",
        });
        let url = format!("{url}/connector-plugins/{class}/config/validate");
        let response = http::send("PUT", &url, &config.to_string()).body;
        let validation: Value = serde_json::from_str(&response).expect("JSON");
        let rows = validation["configs"].as_array().unwrap_or_else(|| panic!("{response}"));
        let own = klamm_connect_runtime::find_class(&plugins, class).expect("built in").settings;
        let names = rows.iter().filter_map(|row| row["definition"]["name"].as_str());
        let common = names.filter(|name| own.iter().all(|setting| setting.name != *name));
        offered.extend(common.map(|name| format!("{kind} {name}")));
    }
    // The validation has no rows for these.
    let of_new_topics = source::setting_names("crates/connect/runtime/src/config/topic_creation.rs");
    let not_of_groups = ["default", "enable", "enabled"];
    let of_groups = of_new_topics
        .iter()
        .filter(|name| !name.starts_with("topic.") && !not_of_groups.contains(&name.as_str()));
    offered.extend(of_groups.map(|name| format!("source topic.creation.ALIAS.{name}")));
    List::read("settings/connectors").check(&offered);
}

#[test]
fn the_metrics_of_the_worker_and_its_connectors() {
    let (_broker, servers) = broker();
    let (_worker, url) = distributed(&servers);
    // MirrorMaker's connectors provide records, and copy them within the one cluster.
    let mirror = |class: &str| {
        json!({
            "connector.class": class,
            "source.cluster.alias": "a",
            "target.cluster.alias": "b",
            "source.cluster.bootstrap.servers": servers,
            "target.cluster.bootstrap.servers": servers,
            "topics": "heartbeats",
            "heartbeats.replication.enabled": "false",
            "refresh.topics.interval.seconds": "1",
            "replication.factor": "1",
            "heartbeats.topic.replication.factor": "1",
            "offset-syncs.topic.replication.factor": "1",
        })
    };
    let sink = json!({"connector.class": "FileStreamSink", "topics": "heartbeats"});
    for (name, config) in
        [("beats", mirror("MirrorHeartbeat")), ("copy", mirror("MirrorSource")), ("sink", sink)]
    {
        let response = http::send("PUT", &format!("{url}/connectors/{name}/config"), &config.to_string());
        assert_eq!(response.status, 201, "{}", response.body);
    }
    let prefixes = ["kafka_connect_", "klamm_connect_", "debezium_metrics_"];
    let mut in_source = source::strings_with_prefixes("crates/connect", &prefixes);
    // Shorter names, such as `klamm_connect_worker`, are those of loggers.
    in_source.retain(|name| name.starts_with("debezium_") || name.split('_').count() > 3);
    metrics::check("metrics/connect", &in_source, |_| false, || http::get(&format!("{url}/metrics")));
}
