//! A worker with its events.

use std::sync::Arc;
use std::time::Duration;

use klamm_connect_api::Properties;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::plugins::{journal, plugins};
use crate::*;

/// Only a failing test waits as long.
pub const PATIENCE: Duration = Duration::from_secs(90);

/// One `name=value` on each line; a later line replaces an earlier one.
pub fn properties(lines: &str) -> Properties {
    let pairs = lines.lines().filter_map(|line| line.trim().split_once('='));
    let mut properties = Properties::new();
    properties.extend(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())));
    properties
}

pub fn worker_config(mode: Mode, lines: &str) -> WorkerConfig {
    let base = "key.converter=Text\nvalue.converter=Text\nheader.converter=Text\noffset.flush.interval.ms=20
        config.providers=dir
        config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider";
    WorkerConfig::new(&properties(&format!("{base}\n{lines}")), mode, Vec::new()).unwrap()
}

pub fn id(connector: &str, task: u32) -> TaskId {
    TaskId { connector: connector.to_owned(), task }
}

pub async fn until(what: &str, is_true: impl Fn() -> bool) {
    let wait = async {
        while !is_true() {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    tokio::time::timeout(PATIENCE, wait).await.unwrap_or_else(|_| panic!("never: {what}"));
}

/// Waits for a whole entry of a connector's journal.
pub async fn noted(connector: &str, entry: &str) {
    until(entry, || journal(connector, entry).iter().any(String::is_empty)).await;
}

pub struct Harness {
    pub worker: Worker,
    events: UnboundedReceiver<Event>,
    /// The topics of the events that were passed over.
    pub topics: Vec<String>,
}

impl Harness {
    pub async fn start(config: WorkerConfig) -> Harness {
        let (sender, events) = unbounded_channel();
        let worker = Worker::start(Arc::new(config), plugins(), sender).await.unwrap();
        Harness { worker, events, topics: Vec::new() }
    }

    pub fn start_task(&self, id: TaskId, config: &Properties, hooks: Option<Arc<dyn Hooks>>) {
        let (connector_config, task_config) = (config.clone(), Properties::new());
        self.worker.start_task(TaskStart {
            id,
            connector_config,
            task_config,
            task_count: 1,
            target: Target::Started,
            hooks,
        });
    }

    /// The next event that is not about a topic, warnings or progress.
    pub async fn event(&mut self) -> Event {
        loop {
            match tokio::time::timeout(PATIENCE, self.events.recv()).await.unwrap().unwrap() {
                Event::TopicUsed { topic, .. } => self.topics.push(topic),
                Event::Warnings { .. } | Event::Progress { .. } => {}
                event => return event,
            }
        }
    }

    /// The next events have these states. Returns the last trace among them.
    pub async fn expect(&mut self, states: &[State]) -> String {
        let mut last = String::new();
        for wanted in states {
            let event = self.event().await;
            let (Event::Connector { state, trace, .. } | Event::Task { state, trace, .. }) = &event else {
                panic!("{event:?} instead of {wanted:?}");
            };
            assert_eq!(state, wanted, "{event:?}");
            last = trace.clone().unwrap_or(last);
        }
        last
    }

    /// The offsets of a connector, as text without quotes.
    pub async fn offsets(&self, name: &str, config: &Properties) -> String {
        self.worker.offsets(name, config.clone()).await.unwrap()["offsets"].to_string().replace('"', "")
    }
}
