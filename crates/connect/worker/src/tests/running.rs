//! Workers in this process, with the broker whose address is in `KLAMM_TEST_BOOTSTRAP`.

use std::rc::Rc;

use klamm_client_core::runtime::now_ms;
use klamm_connect_api::{Plugins, Properties};
use serde_json::Value;
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, spawn_local};

use super::harness::{Client, Levels, Users, properties};
use super::plugins::{self, journal};
use crate::{Mode, Options, WorkerFault, run};

/// The name of the group, and the file of its workers.
pub fn group(test: &str, more: &[(&str, &str)]) -> (String, Properties) {
    let (name, broker) = (
        format!("{test}-{}", now_ms()),
        std::env::var("KLAMM_TEST_BOOTSTRAP").expect("KLAMM_TEST_BOOTSTRAP"),
    );
    let mut file = properties(
        &[&[("bootstrap.servers", &*broker), ("group.id", &name), ("heartbeat.interval.ms", "100")], more]
            .concat(),
    );
    for topic in ["config", "offset", "status"] {
        file.insert(format!("{topic}.storage.topic"), format!("{name}-{topic}"));
        file.insert(format!("{topic}.storage.replication.factor"), "1".to_owned());
    }
    (name, file)
}

pub struct Running {
    pub client: Client,
    stop: oneshot::Sender<()>,
    ended: JoinHandle<Result<(), WorkerFault>>,
}

impl Running {
    pub async fn try_start(mode: Mode, file: &Properties, plugins: Plugins) -> Result<Running, WorkerFault> {
        let ((ready, url), (stop, stopped)) = (oneshot::channel(), oneshot::channel());
        let options = Options {
            audit: Default::default(),
            mode,
            properties: file.clone(),
            plugins,
            file_folders: Vec::new(),
            log_levels: Rc::new(Levels::default()),
            access: Some(Rc::new(Users)),
            on_ready: Box::new(|url| ready.send(url).unwrap()),
        };
        let ended = spawn_local(run(options, Box::pin(async { stopped.await.unwrap_or_default() })));
        match url.await {
            Ok(url) => Ok(Running { client: Client(url.unwrap_or_default()), stop, ended }),
            Err(_) => Err(ended.await.unwrap().unwrap_err()),
        }
    }

    pub async fn start(file: &Properties) -> Running {
        Running::try_start(Mode::Distributed, file, plugins::all()).await.unwrap()
    }

    pub async fn stop(self) {
        self.stop.send(()).unwrap();
        self.ended.await.unwrap().unwrap();
    }

    pub fn id(&self) -> &str {
        self.client.0.rsplit('/').next().unwrap()
    }

    /// The number of running tasks that a status has on this worker.
    fn share(&self, status: &Value) -> usize {
        let is_here = |task: &&Value| task["state"] == "RUNNING" && task["worker_id"] == self.id();
        status["tasks"].as_array().into_iter().flatten().filter(is_here).count()
    }
}

pub async fn wait_for_shares(connector: &str, workers: &[&Running], share: usize) -> Value {
    let is_even = |status: &Value| workers.iter().all(|worker| worker.share(status) == share);
    workers[0].client.wait(&format!("/connectors/{connector}/status"), &is_even).await
}

/// Each start of a task has followed the end of its predecessor, and all have ended.
pub fn assert_one_at_a_time(connector: &str, tasks: u32) {
    for task in 0..tasks {
        let steps = journal(connector, &format!("task {task} "));
        assert!(
            !steps.is_empty() && steps.chunks(2).all(|pair| pair == ["opened", "closed"]),
            "task {task}: {steps:?}"
        );
    }
}
