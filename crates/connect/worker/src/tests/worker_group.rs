//! Groups of workers. `interop/connect/herder/run.sh` starts their broker.

use klamm_client_core::group::classic::remove_predecessors;
use klamm_client_core::runtime::now_ms;
use klamm_connect_api::Properties;
use klamm_connect_runtime::WorkerConfig;
use serde_json::json;

use super::harness::{eventually, in_local_set, tls_settings};
use super::plugins::{self, journal};
use super::running::{Running, assert_one_at_a_time, group, wait_for_shares};
use crate::changes::Changes;
use crate::configs::{ConfigRecord, ConfigStore};
use crate::{Mode, NewConnector, TargetState, WorkerFault, read_connectors};

const EXACTLY_ONCE: (&str, &str) = ("exactly.once.source.support", "enabled");

/// Tasks move three times while they write, and each record arrives once.
async fn move_tasks(name: &str, file: &Properties) {
    let (first, sink) = (Running::start(file).await, format!("{name}-sink"));
    let source =
        json!({"connector.class": "Counter", "tasks.max": 6, "topic": name, "count": 100, "close.ms": 100});
    first.client.call(&format!("PUT /connectors/{name}/config"), source, 201).await;
    wait_for_shares(name, &[&first], 6).await;
    let second = Running::start(file).await;
    wait_for_shares(name, &[&first, &second], 3).await;
    let third = Running::start(file).await;
    wait_for_shares(name, &[&first, &second, &third], 2).await;
    first.stop().await;
    wait_for_shares(name, &[&second, &third], 3).await;
    third.client.call(&format!("PATCH /connectors/{name}/config"), json!({"tasks.max": 8}), 200).await;
    wait_for_shares(name, &[&second, &third], 4).await;

    let config = json!({"connector.class": "Collector", "topics": name, "consumer.override.isolation.level": "read_committed"});
    second.client.call("POST /connectors", json!({"name": sink, "config": config}), 201).await;
    let expected: Vec<String> =
        (0..8).flat_map(|task| (0..100).map(move |number| format!("{task}:{number}"))).collect();
    let has_all = || {
        let got = journal(&sink, "got ");
        expected.iter().all(|value| got.contains(value))
    };
    eventually("all records", &has_all).await;
    assert_eq!(journal(&sink, "got ").len(), expected.len());
    third
        .client
        .wait(&format!("/connectors/{name}/topics"), &|topics| topics[name]["topics"] == json!([name]))
        .await;
    second.client.send(&format!("PUT /connectors/{name}/stop"), 204).await;
    third.client.send(&format!("DELETE /connectors/{name}/offsets"), 200).await;
    assert_one_at_a_time(name, 8);
    assert_eq!(
        second.client.send(&format!("GET /connectors/{name}/offsets"), 200).await,
        json!({"offsets": []})
    );
    second.stop().await;
    third.stop().await;
}

#[test]
#[ignore = "needs a broker in KLAMM_TEST_BOOTSTRAP"]
fn tasks_move_between_workers_without_loss_or_overlap() {
    let (name, file) = group("move", &[]);
    in_local_set(move_tasks(&name, &file));
}

#[test]
#[ignore = "needs a broker in KLAMM_TEST_BOOTSTRAP"]
fn exactly_once_tasks_move_between_workers_while_the_session_key_changes() {
    let (name, file) = group("once", &[EXACTLY_ONCE, ("inter.worker.key.ttl.ms", "700")]);
    in_local_set(move_tasks(&name, &file));
}

#[test]
#[ignore = "needs a broker in KLAMM_TEST_BOOTSTRAP"]
fn every_worker_accepts_every_request() {
    let (_, file) = group("forward", &[]);
    in_local_set(async {
        let workers = [Running::start(&file).await, Running::start(&file).await, Running::start(&file).await];
        let [leader, second, third] = workers.each_ref().map(|worker| &worker.client);
        let config = json!({"connector.class": "Counter", "tasks.max": 3});
        third.call("PUT /connectors/f;1/config?forward=false", config.clone(), 409).await;
        // One of these runs on each worker, so two send their tasks to the leader.
        for name in ["f;1", "f2", "f3"] {
            third.call(&format!("PUT /connectors/{name}/config"), config.clone(), 201).await;
            assert_eq!(third.send(&format!("GET /connectors/{name}"), 200).await["name"], name);
            wait_for_shares(name, &workers.each_ref(), 1).await;
        }
        for task in 0..3 {
            second.send(&format!("POST /connectors/f2/tasks/{task}/restart"), 204).await;
        }
        let has_started =
            |times| (0..3).all(|task| journal("f2", &format!("task {task} opened")).len() == times);
        eventually("restarted", &|| has_started(2)).await;
        second.send("POST /connectors/f2/restart?includeTasks=true", 202).await;
        eventually("restarted twice", &|| has_started(3)).await;
        second.send("PUT /connectors/f3/pause", 202).await;
        leader.wait_for_states("f3", &["PAUSED"; 4]).await;
        second.call("PUT /admin/loggers/a?scope=cluster", json!({"level": "TRACE"}), 204).await;
        third.wait("/admin/loggers/a", &|logger| logger["level"] == "TRACE").await;

        let wrong =
            [("x-connect-authorization", "AQID"), ("x-connect-request-signature-algorithm", "HmacSHA256")];
        assert_eq!(leader.fetch("POST /connectors/f2/tasks", &[], "[]").await.status, 400);
        assert_eq!(leader.fetch("POST /connectors/f2/tasks", &wrong, "[]").await.status, 403);
        second.send("DELETE /connectors/f2", 204).await;
        assert_eq!(second.send("GET /connectors", 200).await, json!(["f3", "f;1"]));
        for worker in workers {
            worker.stop().await;
        }
        assert_one_at_a_time("f2", 3);
    });
}

#[test]
#[ignore = "needs a broker in KLAMM_TEST_BOOTSTRAP"]
fn the_tasks_of_a_worker_that_has_left_wait_for_the_delay() {
    let (name, file) = group("delay", &[("scheduled.rebalance.max.delay.ms", "1500")]);
    in_local_set(async {
        let (first, second) = (Running::start(&file).await, Running::start(&file).await);
        first
            .client
            .call(
                &format!("PUT /connectors/{name}/config"),
                json!({"connector.class": "Counter", "tasks.max": 2}),
                201,
            )
            .await;
        wait_for_shares(&name, &[&first, &second], 1).await;
        let before = now_ms();
        second.stop().await;
        wait_for_shares(&name, &[&first], 2).await;
        assert!(now_ms() - before >= 1500);
        first.stop().await;
    });
}

#[test]
#[ignore = "needs a broker in KLAMM_TEST_BOOTSTRAP"]
fn a_worker_does_not_join_if_it_cannot_run_a_stored_connector() {
    let (name, mut file) = group("unsupported", &[]);
    in_local_set(async {
        assert!(matches!(read_connectors(file.clone()).await, Err(WorkerFault::Cluster(_))));
        let worker = Running::start(&file).await;
        worker
            .client
            .call(
                "POST /connectors",
                json!({"name": name, "config": {"connector.class": "Counter"}, "initial_state": "PAUSED"}),
                201,
            )
            .await;
        worker.stop().await;
        let stored = read_connectors(file.clone()).await.unwrap();
        assert!(matches!(&stored[..], [one] if one.name == name && one.target_state == TargetState::Paused));

        let fewer = || {
            plugins::all().transform("test.CounterConnector", &[], |_| {
                Err(klamm_connect_api::Failure::fatal("not used"))
            })
        };
        let refused = Running::try_start(Mode::Distributed, &file, fewer()).await.err();
        assert!(matches!(refused, Some(WorkerFault::Unsupported(connectors)) if connectors[0].0 == name));
        file.insert("klamm.connect.join.with.unsupported".to_owned(), "true".to_owned());
        let worker = Running::try_start(Mode::Distributed, &file, fewer()).await.unwrap();
        worker.client.send(&format!("PUT /connectors/{name}/resume"), 202).await;
        worker.client.wait_for_states(&name, &["FAILED"]).await;
        worker.client.send(&format!("DELETE /connectors/{name}"), 204).await;
        worker.stop().await;
    });
}

#[test]
#[ignore = "needs a broker in KLAMM_TEST_BOOTSTRAP"]
fn dedicated_workers_need_no_listener() {
    let (name, file) = group("dedicated", &[EXACTLY_ONCE]);
    let start = async |tasks: u32| {
        let text = json!({"name": name, "connector.class": "Counter", "tasks.max": tasks}).to_string();
        let connectors = vec![NewConnector::from_json(text.as_bytes()).unwrap()];
        let mode = Mode::Dedicated { connectors, api: Default::default() };
        Running::try_start(mode, &file, plugins::all()).await.unwrap()
    };
    let runs =
        |task: u32| journal(&name, &format!("task {task} ")).last().is_some_and(|step| step == "opened");
    in_local_set(async {
        let first = start(2).await;
        eventually("two tasks", &|| runs(0) && runs(1)).await;
        let others = [start(4).await, start(4).await];
        assert_eq!(read_connectors(file.clone()).await.unwrap()[0].config["tasks.max"], "2");
        first.stop().await;
        eventually("four tasks", &|| (0..4).all(runs)).await;
        for worker in others {
            worker.stop().await;
        }
        assert_one_at_a_time(&name, 4);
    });
}

#[test]
#[ignore = "needs a broker in KLAMM_TEST_BOOTSTRAP"]
fn a_standalone_worker_continues_at_its_offsets() {
    let folder = tempfile::tempdir().unwrap();
    let (name, file) = group(
        "standalone",
        &[("offset.storage.file.filename", &folder.path().join("offsets").display().to_string())],
    );
    let start = async |count: &str| {
        let source = json!({"name": name, "connector.class": "Counter", "topic": name, "count": count});
        let sink = json!({"name": format!("{name}-sink"), "connector.class": "Collector", "topics": name});
        let connectors =
            [source, sink].map(|config| NewConnector::from_json(config.to_string().as_bytes()).unwrap());
        Running::try_start(Mode::Standalone(connectors.into()), &file, plugins::all()).await
    };
    in_local_set(async {
        assert!(matches!(start("x").await, Err(WorkerFault::Settings(message)) if message.contains("count")));
        for (count, expected) in [("2", &["0:0", "0:1"][..]), ("3", &["0:0", "0:1", "0:2"])] {
            let worker = start(count).await.unwrap();
            eventually("the records", &|| journal(&format!("{name}-sink"), "got ") == expected).await;
            worker.stop().await;
        }
    });
}

#[test]
#[ignore = "needs a broker in KLAMM_TEST_BOOTSTRAP"]
fn a_worker_that_the_group_has_removed_abandons_its_tasks_and_joins_again() {
    let (name, file) = group("removed", &[]);
    in_local_set(async {
        let worker = Running::start(&file).await;
        worker
            .client
            .call(&format!("PUT /connectors/{name}/config"), json!({"connector.class": "Counter"}), 201)
            .await;
        wait_for_shares(&name, &[&worker], 1).await;
        eventually("started", &|| journal(&name, "task 0 ") == ["opened"]).await;
        let config = WorkerConfig::new(&file, klamm_connect_runtime::Mode::Distributed, Vec::new()).unwrap();
        remove_predecessors(&config.cluster(&format!("connect-{}", worker.id())).unwrap(), &name)
            .await
            .unwrap();
        eventually("restarted", &|| journal(&name, "task 0 ") == ["opened", "closed", "opened"]).await;
        assert!(journal(&name, "stopped gracefully").is_empty());
        worker.stop().await;
    });
}

#[test]
#[ignore = "needs a broker in KLAMM_TEST_BOOTSTRAP, and key stores in KLAMM_TEST_KEYS"]
fn workers_reach_each_other_with_https_and_certificates() {
    let (name, mut file) = group(
        "https",
        &[("listeners", "https://127.0.0.1:0"), ("listeners.https.ssl.client.auth", "required")],
    );
    file.extend(tls_settings().into_iter().map(|(name, value)| (format!("listeners.https.{name}"), value)));
    in_local_set(async {
        let (first, second) = (Running::start(&file).await, Running::start(&file).await);
        assert!(second.client.0.starts_with("https://"));
        for name in [format!("{name}-a"), format!("{name}-b")] {
            second
                .client
                .call(
                    &format!("PUT /connectors/{name}/config"),
                    json!({"connector.class": "Counter", "tasks.max": 2}),
                    201,
                )
                .await;
            wait_for_shares(&name, &[&first, &second], 1).await;
        }
        first.stop().await;
        second.stop().await;
    });
}

#[test]
#[ignore = "needs a broker in KLAMM_TEST_BOOTSTRAP"]
fn an_exactly_once_leader_writes_only_with_a_producer_of_its_current_term() {
    let (_, file) = group("term", &[EXACTLY_ONCE]);
    in_local_set(async {
        let config = WorkerConfig::new(&file, klamm_connect_runtime::Mode::Distributed, Vec::new()).unwrap();
        let store = ConfigStore::open(&config, true, Changes::default()).await.unwrap();
        let write = || store.write_as_leader(vec![ConfigRecord::Fenced("c".to_owned(), 1)]);
        store.claim(&config, "test").await.unwrap();
        store.release();
        assert!(write().await.is_err());
        tokio::join!(store.claim(&config, "test"), async { store.release() }).0.unwrap();
        assert!(write().await.is_err());
        store.claim(&config, "test").await.unwrap();
        tokio::join!(write(), async { store.release() }).0.unwrap();
        assert!(write().await.is_err());
    });
}

#[test]
#[ignore = "needs a broker in KLAMM_TEST_BOOTSTRAP"]
fn reading_the_connectors_refuses_a_file_with_which_the_worker_cannot_start() {
    for setting in [("connect.protocol", "compatible"), ("access.control.allow.origin", "https://*.example")]
    {
        in_local_set(async {
            let read = read_connectors(group("check", &[setting]).1).await;
            assert!(matches!(read, Err(WorkerFault::Settings(message)) if message.contains(setting.0)));
        });
    }
}
