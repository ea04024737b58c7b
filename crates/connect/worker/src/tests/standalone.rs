//! The REST API of a standalone worker. Its broker is a socket that never responds, and its sources have no records.

use std::rc::Rc;
use std::sync::Arc;

use klamm_connect_runtime::{Mode, Worker, WorkerConfig};
use serde_json::{Value, json};
use tokio::sync::mpsc::unbounded_channel;

use super::harness::{Client, Levels, Users, eventually, in_local_set, properties};
use super::plugins::{self, journal};
use crate::brokers::Brokers;
use crate::changes::Changes;
use crate::configs::ConfigStore;
use crate::herder::{Herder, Parts};
use crate::rest::{Api, Listeners, Phase};
use crate::settings;
use crate::statuses::StatusStore;

const RUNNING: &str = "RUNNING";

pub fn with_worker(more: &[(&str, &str)], test: impl AsyncFnOnce(Client)) {
    let (folder, broker) =
        (tempfile::tempdir().unwrap(), std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    let (file, address) =
        (folder.path().join("offsets").display().to_string(), broker.local_addr().unwrap().to_string());
    let given = properties(
        &[&[("offset.storage.file.filename", &*file), ("bootstrap.servers", &*address)], more].concat(),
    );
    in_local_set(async {
        let config = Arc::new(WorkerConfig::new(&given, Mode::Standalone, Vec::new()).unwrap());
        let (settings, changes, (sender, events)) =
            (settings::read(&given).unwrap(), Changes::default(), unbounded_channel());
        let (api, listeners) = (
            Rc::new(
                Api::new(&settings, Some(Rc::new(Users)), Default::default(), Brokers::new(&config).unwrap())
                    .unwrap(),
            ),
            Listeners::bind(&settings).await.unwrap(),
        );
        let client = Client(listeners.url.clone());
        let _serving = listeners.serve(&api);
        assert_eq!(client.send("GET /connectors", 503).await["message"], "Worker is still starting up.");
        let herder = Rc::new(Herder::new(Parts {
            settings,
            worker: Worker::start(config, plugins::all(), sender).await.unwrap(),
            configs: ConfigStore::in_memory(changes.clone()),
            statuses: StatusStore::in_memory(changes.clone()),
            changes,
            log_levels: Rc::new(Levels::default()),
            worker_id: "w:1".to_owned(),
            url: None,
            tls: None,
        }));
        api.phase.replace(Phase::Ready(herder.clone(), Some("id".to_owned())));
        let serving = async {
            test(client).await;
            Ok(())
        };
        herder.run(events, &[], Box::pin(serving)).await.unwrap();
    });
}

#[test]
fn a_connector_is_created_changed_and_deleted() {
    with_worker(&[], async |client| {
        let new = json!({"name": "a/b", "config": {"connector.class": "Counter", "tasks.max": 2}});
        let created =
            client.fetch("POST /connectors", &[("authorization", "writer")], &format!("\u{feff}{new}")).await;
        assert_eq!((created.status, created.field("location")), (201, Some("/connectors/a%2Fb")));
        assert_eq!(
            client.call("POST /connectors", new, 409).await,
            json!({"error_code": 409, "message": "Connector a/b already exists"})
        );
        let status = client.wait_for_states("a%2Fb", &[RUNNING; 3]).await;
        assert_eq!(
            status["tasks"][1],
            json!({"id": 1, "state": RUNNING, "worker_id": "w:1", "version": "4.4.0"})
        );
        let config = json!({"connector.class": "Counter", "tasks.max": "2", "name": "a/b"});
        let tasks = json!([{"connector": "a/b", "task": 0}, {"connector": "a/b", "task": 1}]);
        let info = json!({"name": "a/b", "config": config, "type": "source", "tasks": tasks});
        assert_eq!(
            client.send("GET /connectors?expand=%69nfo&expand=status", 200).await,
            json!({"a/b": {"info": info, "status": status}})
        );

        assert_eq!(client.send("GET /connectors?expand", 200).await, json!({"a/b": {}}));
        let unknown = client.send("POST /connectors/a%2Fb/tasks/-1/restart", 404).await;
        assert_eq!(unknown["message"], "Unknown task: a/b--1");

        let patched = client
            .call("PATCH /connectors/a%2Fb/config", json!({"tasks.max": null, "topic": "t"}), 200)
            .await;
        assert_eq!(patched["config"], json!({"connector.class": "Counter", "name": "a/b", "topic": "t"}));
        client.wait_for_states("a%2Fb", &[RUNNING; 2]).await;
        assert_eq!(client.send("GET /connectors/a%2Fb/tasks", 200).await[0]["config"]["topic"], "t");
        client.send("DELETE /connectors/a%2Fb", 204).await;
        assert_eq!(journal("a/b", "task 0 ").last().unwrap(), "closed");
        assert_eq!(
            client.send("GET /connectors/a%2Fb/status", 404).await["message"],
            "No status found for connector a/b"
        );
        assert_eq!(client.send("GET /connectors", 200).await, json!([]));
    });
}

#[test]
fn a_connector_is_paused_stopped_and_restarted() {
    with_worker(&[], async |client| {
        client
            .call(
                "PUT /connectors/p/config",
                json!({"connector.class": "Counter", "tasks.max": 2, "failing": 1}),
                201,
            )
            .await;
        let status = client.wait_for_states("p", &[RUNNING, RUNNING, "FAILED"]).await;
        assert!(status["tasks"][1]["trace"].as_str().unwrap().contains("as configured"));
        let plan = client.send("POST /connectors/p/restart?includeTasks=true&onlyFailed=true", 202).await;
        assert_eq!([&plan["tasks"][0]["state"], &plan["tasks"][1]["state"]], [RUNNING, "RESTARTING"]);
        client.wait_for_states("p", &[RUNNING; 3]).await;
        client.send("POST /connectors/p/restart", 204).await;
        client.send("POST /connectors/p/tasks/0/restart", 204).await;
        eventually("restarted once", &|| journal("p", "task 0 ") == ["opened", "closed", "opened"]).await;
        assert_eq!(
            client.send("POST /connectors/p/tasks/2/restart", 404).await["message"],
            "Unknown task: p-2"
        );

        let offsets = json!({"offsets": [{"partition": {"task": 0}, "offset": {"next": 5}}]});
        client.send("PUT /connectors/p/pause", 202).await;
        client.wait_for_states("p", &["PAUSED"; 3]).await;
        client.call("PATCH /connectors/p/offsets", offsets.clone(), 400).await;
        client.send("PUT /connectors/p/stop", 204).await;
        client.wait_for_states("p", &["STOPPED"]).await;
        let twice =
            json!({"offsets": [{"partition": {"task": 0}, "offset": {"next": []}}, offsets["offsets"][0]]});
        client.call("PATCH /connectors/p/offsets", twice, 200).await;
        assert_eq!(client.send("GET /connectors/p/offsets", 200).await, offsets);
        client.send("DELETE /connectors/p/offsets", 200).await;
        assert_eq!(client.send("GET /connectors/p/offsets", 200).await, json!({"offsets": []}));
        client.send("PUT /connectors/p/resume", 202).await;
        client.wait_for_states("p", &[RUNNING; 3]).await;
    });
}

#[test]
fn wrong_requests_are_refused_and_store_nothing() {
    with_worker(&[("topic.tracking.allow.reset", "false"), ("admin.listeners", "")], async |client| {
        let refused = [
            ("PUT /connectors/x/config", json!({"connector.class": "Other"}), 400, "Other"),
            ("PUT /connectors/x/config", json!({"connector.class": "Counter", "count": "x"}), 400, "count"),
            (
                "PUT /connectors/x/config",
                json!({"connector.class": "Counter", "topic": null}),
                400,
                "Null value",
            ),
            ("PUT /connectors/x/config", Value::Null, 400, "Invalid JSON"),
            ("POST /connectors", json!({"config": {"connector.class": "Counter"}}), 400, "name"),
            ("PATCH /connectors/x/config", json!({}), 404, "Connector x not found"),
            ("PATCH /connectors/x/offsets", json!({"offsets": []}), 400, "need to be provided"),
            ("PATCH /connectors/x/offsets", json!({"offsets": [{"offset": {"n": u64::MAX}}]}), 400, "2^63"),
            ("PATCH /connectors/x/offsets", json!({"offsets": [{"offset": {"n": -1e20}}]}), 400, "2^63"),
            ("PATCH /connectors/x/offsets", json!({"offsets": [{"partition": {"n": 1e20}}]}), 400, "2^63"),
            ("PUT /connectors/x/pause", Value::Null, 404, "Unknown connector x"),
            ("POST /connectors/x/restart", Value::Null, 404, "Unknown connector: x"),
            ("PUT /connectors/x/topics/reset", Value::Null, 403, "reset is disabled"),
            ("POST /connectors/x/tasks", json!([]), 500, "standalone"),
            (
                "PUT /connector-plugins/Collector/config/validate",
                json!({"connector.class": "Counter"}),
                400,
                "does not match",
            ),
            ("GET /connector-plugins/Other/config", Value::Null, 404, "Unknown plugin Other."),
            ("GET /admin/loggers", Value::Null, 404, "HTTP 404 Not Found"),
        ];
        for (line, body, status, part) in refused {
            let error = client.call(line, body, status).await;
            assert!(
                error["error_code"] == status && error["message"].as_str().unwrap().contains(part),
                "{line}: {error}"
            );
        }
        assert_eq!(client.send("GET /connectors", 200).await, json!([]));
    });
}

#[test]
fn readers_see_no_passwords_and_neither_they_nor_other_sites_change_anything() {
    with_worker(&[], async |client| {
        client
            .call("PUT /connectors/r/config", json!({"connector.class": "Counter", "pin": "s3cret"}), 201)
            .await;
        client.wait_for_states("r", &[RUNNING; 2]).await;
        for path in ["?expand=info", "/r", "/r/config", "/r/tasks"] {
            for (user, shown) in [("writer", "s3cret"), ("reader", "[hidden]")] {
                let fetched =
                    client.fetch(&format!("GET /connectors{path}"), &[("authorization", user)], "").await;
                assert!(
                    String::from_utf8_lossy(&fetched.body).contains(&format!(r#""pin":"{shown}""#)),
                    "{path}"
                );
            }
        }
        let other_site = [("authorization", "writer"), ("origin", "http://example.com")];
        for (fields, status) in [(&[][..], 401), (&[("authorization", "reader")], 403), (&other_site, 403)] {
            assert_eq!(client.fetch("DELETE /connectors/r", fields, "").await.status, status);
        }
        assert_eq!(
            (
                client.fetch("GET /health", &[], "").await.status,
                client.fetch("GET /metrics", &[], "").await.status
            ),
            (200, 401)
        );
        assert_eq!(client.send("GET /connectors", 200).await, json!(["r"]));
    });
}

#[test]
fn health_names_a_silent_broker_unless_the_api_needs_a_login() {
    with_worker(&[], async |client| {
        let message = client.send("GET /health", 200).await["message"].to_string();
        assert!(message.ends_with("It cannot reach bootstrap.servers.\""), "{message}");
    });
    let broker = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = broker.local_addr().unwrap().to_string();
    let given = properties(&[("offset.storage.file.filename", "unused"), ("bootstrap.servers", &address)]);
    in_local_set(async {
        let config = Arc::new(WorkerConfig::new(&given, Mode::Standalone, Vec::new()).unwrap());
        let settings = settings::read(&given).unwrap();
        let api =
            Rc::new(Api::new(&settings, None, Default::default(), Brokers::new(&config).unwrap()).unwrap());
        let listeners = Listeners::bind(&settings).await.unwrap();
        let client = Client(listeners.url.clone());
        let _serving = listeners.serve(&api);
        let health = client.send("GET /health", 503).await;
        let names_it = health["message"].to_string().contains(&format!("no response from {address}"));
        assert!(health["status"] == "starting" && names_it, "{health}");
    });
}

#[test]
fn the_worker_describes_itself_and_its_plugins() {
    with_worker(&[], async |client| {
        assert_eq!(client.send("GET /", 200).await["kafka_cluster_id"], "id");
        let plugins = client.send("GET /connector-plugins?connectorsOnly=false", 200).await;
        let types: Vec<&Value> = plugins.as_array().unwrap().iter().map(|plugin| &plugin["type"]).collect();
        assert_eq!(types, ["sink", "source", "converter", "header_converter"]);
        assert_eq!(client.send("GET /connector-plugins", 200).await, json!([plugins[0], plugins[1]]));
        let config = json!({"connector.class": "test.CounterConnector", "name": "v", "count": "x"});
        assert_eq!(
            client.call("PUT /connector-plugins/Counter/config/validate", config, 200).await["error_count"],
            1
        );

        client.call("PUT /admin/loggers/a", json!({"level": "LOUD"}), 404).await;
        assert_eq!(client.call("PUT /admin/loggers/a", json!({"level": "debug"}), 200).await, json!(["a"]));
        assert_eq!(
            client.send("GET /admin/loggers", 200).await,
            json!({"a": {"level": "DEBUG", "last_modified": null}})
        );
    });
}
