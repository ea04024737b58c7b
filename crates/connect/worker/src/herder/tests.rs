//! A herder without a group, whose broker and leader accept connections and never respond.

use std::net::TcpListener;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_base::Mono;
use klamm_connect_runtime::{Mode, Worker, WorkerConfig};
use klamm_http::{Method, Status};
use tokio::sync::mpsc::unbounded_channel;
use tokio::time::timeout;

use super::{Herder, Parts, Put};
use crate::changes::Changes;
use crate::configs::{ConfigRecord, ConfigStore, SessionKey};
use crate::group::Assignment;
use crate::refusal::Refusal;
use crate::settings;
use crate::statuses::StatusStore;
use crate::tests::harness::{Levels, in_local_set, properties};
use crate::tests::plugins;

/// The test gets a leader with the connector `c`, whose earlier tasks are not fenced, and the URL of the
/// silent server.
fn with_herder(test: impl AsyncFnOnce(&Herder, &str)) {
    let (silent, folder) = (TcpListener::bind("127.0.0.1:0").unwrap(), tempfile::tempdir().unwrap());
    let (address, offsets) = (silent.local_addr().unwrap().to_string(), folder.path().join("offsets"));
    let file = properties(&[
        ("bootstrap.servers", &address),
        ("offset.storage.file.filename", offsets.to_str().unwrap()),
    ]);
    in_local_set(async {
        let config = Arc::new(WorkerConfig::new(&file, Mode::Standalone, Vec::new()).unwrap());
        let changes = Changes::default();
        let herder = Herder::new(Parts {
            settings: settings::read(&file).unwrap(),
            worker: Worker::start(config, plugins::all(), unbounded_channel().0).await.unwrap(),
            configs: ConfigStore::in_memory(changes.clone()),
            statuses: StatusStore::in_memory(changes.clone()),
            changes,
            log_levels: Rc::new(Levels::default()),
            worker_id: "worker".to_owned(),
            url: None,
            tls: None,
        });
        let connector =
            [("name", "c"), ("connector.class", "Counter")].map(|(name, value)| (name.into(), value.into()));
        let key = SessionKey { key: vec![1; 32], algorithm: "HmacSHA256".to_owned(), created_ms: 0 };
        let records = vec![
            ConfigRecord::SessionKey(key),
            ConfigRecord::Connector("c".into(), Some(connector.into())),
            ConfigRecord::Fenced("c".into(), 2),
            ConfigRecord::Commit("c".into(), 0),
        ];
        herder.configs.write(records).await.unwrap();
        herder.membership.borrow_mut().own_all(&herder.configs.state());
        test(&herder, &format!("http://{address}/")).await;
    });
}

async fn assert_ends_with_the_term(herder: &Herder, work: impl Future<Output = Result<(), Refusal>>) {
    let mut work = std::pin::pin!(work);
    assert!(timeout(Duration::from_millis(50), &mut work).await.is_err());
    herder.membership.borrow_mut().lose();
    herder.changes.notify();
    let result = timeout(Duration::from_secs(10), work).await.unwrap();
    assert!(matches!(result, Err(Refusal::Error(Status::Conflict, _))), "{result:?}");
}

#[test]
fn a_deposed_leader_stops_fencing() {
    with_herder(async |herder, _| assert_ends_with_the_term(herder, herder.fence("c")).await);
}

#[test]
fn a_follower_does_not_wait_for_a_deposed_leader() {
    with_herder(async |herder, url| {
        let assignment =
            Assignment { leader_id: "other".into(), leader_url: url.into(), ..Assignment::default() };
        herder.membership.borrow_mut().assigned(assignment, Mono::ZERO);
        assert_ends_with_the_term(herder, herder.ask_leader(url, Method::Put, "c", "fence", String::new()))
            .await;
    });
}

#[test]
fn an_equal_configuration_restarts_the_connector_and_keeps_its_commit_valid() {
    with_herder(async |herder, _| {
        let config = herder.config_of("c").unwrap();
        // The response would wait for the connector, which does not run here.
        let _ = timeout(Duration::from_millis(50), herder.put("c", &config, Put::CreateOrReplace)).await;
        assert!(herder.configs.state().connectors["c"].has_tasks(&[]));
        assert!(
            matches!(herder.configs.take_requests()[..], [ConfigRecord::Restart(_, it)] if !it.includes_tasks)
        );
    });
}
