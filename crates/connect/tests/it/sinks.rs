//! What the worker does for a sink that stores its offsets with its data.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use klamm_client_core::Cluster;
use klamm_client_core::admin::topics::list_topics;
use klamm_client_core::producer::NewRecord;
use klamm_connect::{
    Connector, Context, Failure, Properties, Setting, Settings, Sink, SinkOffsets, SinkRecord, TopicPartition,
};
use klamm_connect_runtime::{Event, Mode, State, Target, TaskId, TaskStart, Worker, WorkerConfig};
use tempfile::TempDir;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use crate::offered::processes::{Process, broker, klamm};

/// Only a failing test waits as long.
const PATIENCE: Duration = Duration::from_secs(90);

/// The calls of all sinks, each after the name of its connector.
static CALLS: Mutex<Vec<(String, String)>> = Mutex::new(Vec::new());

/// Notes its calls, and reports its last record as its progress.
struct Noting<const READS_COMMITTED: bool>(Context);

impl<const READS_COMMITTED: bool> Noting<READS_COMMITTED> {
    fn note(&self, call: &str) -> Result<(), Failure> {
        CALLS.lock().unwrap().push((self.0.connector.clone(), call.to_owned()));
        Ok(())
    }
}

impl<const READS_COMMITTED: bool> Connector for Noting<READS_COMMITTED> {
    const SETTINGS: &'static [Setting] = &[];

    async fn open(_: &Settings, context: &Context) -> Result<Self, Failure> {
        Ok(Noting(context.clone()))
    }
}

impl<const READS_COMMITTED: bool> Sink for Noting<READS_COMMITTED> {
    const READS_COMMITTED: bool = READS_COMMITTED;

    async fn put(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure> {
        for SinkRecord { record, origin } in records {
            let id = self.0.topic_id(&origin.partition.topic).await.unwrap();
            let end = self.0.end_offset(&origin.partition).await.unwrap();
            self.note("put")?;
            self.0.report_progress("last", format!("{} of {id} before {end}", record.value.value));
        }
        Ok(())
    }

    async fn finish(&mut self) -> Result<(), Failure> {
        self.note("finish")
    }

    async fn flush(&mut self, _: &mut SinkOffsets) -> Result<(), Failure> {
        self.note("flush")
    }

    async fn revoked(&mut self, _: &[TopicPartition]) -> Result<(), Failure> {
        self.note("revoked")
    }
}

/// A broker and a worker. Each connector reads the topic `t`.
struct Site {
    worker: Worker,
    events: UnboundedReceiver<Event>,
    cluster: Cluster,
    servers: String,
    _resources: (Process, TempDir),
}

fn properties(lines: &str) -> Properties {
    let pairs = lines.lines().filter_map(|line| line.trim().split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Takes the calls of one connector.
fn calls(connector: &str) -> String {
    let mut calls = CALLS.lock().unwrap();
    Vec::from_iter(calls.extract_if(.., |(name, _)| name == connector).map(|(_, call)| call)).join(" ")
}

impl Site {
    async fn start(lines: &str) -> Site {
        let (broker, servers) = broker();
        let folder = TempDir::new().unwrap();
        let written = properties(&format!(
            "bootstrap.servers={servers}\noffset.storage.file.filename={}/offsets\noffset.flush.interval.ms=600000
            key.converter=StringConverter\nvalue.converter=StringConverter\n{lines}",
            folder.path().display()
        ));
        let config = WorkerConfig::new(&written, Mode::Standalone, Vec::new()).unwrap();
        let cluster = config.cluster("test").unwrap();
        let plugins =
            klamm_connect::built_in().sink::<Noting<true>>("Committed").sink::<Noting<false>>("Any");
        let (sender, events) = unbounded_channel();
        let worker = Worker::start(Arc::new(config), plugins, sender).await.unwrap();
        let site = Site { worker, events, cluster, servers, _resources: (broker, folder) };
        site.klamm("topic create t -p 1");
        site
    }

    fn klamm(&self, line: &str) {
        let output = klamm().args(["-b", &self.servers]).args(line.split(' ')).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }

    fn start_task(&self, connector: &str, task: u32, lines: &str) {
        self.worker.start_task(TaskStart {
            id: TaskId { connector: connector.to_owned(), task },
            connector_config: properties(&format!("connector.class=Committed\ntopics=t\n{lines}")),
            task_config: Properties::new(),
            task_count: 1,
            target: Target::Started,
            hooks: None,
        });
    }

    /// Writes a record, and returns the topic's id.
    async fn write(&self, value: &'static str) -> String {
        let producer = self.worker.config().producer("test", None).unwrap();
        let record = NewRecord {
            topic: "t".to_owned(),
            partition: Some(0),
            value: Some(value.into()),
            ..NewRecord::default()
        };
        producer.send(record).await.unwrap().await.unwrap();
        let topics = list_topics(&self.cluster).await.unwrap();
        topics.iter().find(|topic| topic.name == "t").unwrap().id.to_string()
    }

    /// Returns the events before the first one that is wanted.
    async fn events_until(&mut self, is_wanted: impl Fn(&Event) -> bool) -> Vec<Event> {
        let mut earlier = Vec::new();
        loop {
            let event = tokio::time::timeout(PATIENCE, self.events.recv()).await;
            let event = event.unwrap_or_else(|_| panic!("only {earlier:?}")).unwrap();
            if is_wanted(&event) {
                return earlier;
            }
            earlier.push(event);
        }
    }

    async fn expect_progress(&mut self, line: &str) {
        self.events_until(|event| matches!(event, Event::Progress { progress, .. } if progress == &[line]))
            .await;
    }

    async fn expect_state(&mut self, wanted: State) -> Vec<Event> {
        self.events_until(|event| matches!(event, Event::Task { state, .. } if *state == wanted)).await
    }
}

#[tokio::test]
async fn the_records_of_a_topic_that_is_created_again_have_its_new_id() {
    let mut site = Site::start("consumer.allow.auto.create.topics=false").await;
    site.write("first").await;
    let old = site.write("second").await;
    site.start_task("recreated", 0, "");
    site.expect_progress(&format!("second of {old} before 2")).await;

    site.klamm("topic delete t --yes");
    site.klamm("topic create t -p 1");
    let new = site.write("third").await;
    assert_ne!(new, old);
    site.expect_progress(&format!("third of {new} before 1")).await;
}

#[tokio::test]
async fn a_sink_finishes_before_a_pause_a_rebalance_and_a_stop() {
    let mut site = Site::start("consumer.heartbeat.interval.ms=100").await;
    let id = site.write("a").await;
    site.start_task("finishing", 0, "");
    site.expect_progress(&format!("a of {id} before 1")).await;
    site.worker.set_target("finishing", Target::Paused);
    site.expect_state(State::Paused).await;
    assert_eq!(calls("finishing"), "put finish flush");

    site.worker.set_target("finishing", Target::Started);
    site.worker.stop_all().await;
    assert_eq!(calls("finishing"), "finish flush revoked");

    // With this assignor, a task gives up all its partitions when another one joins.
    let eager =
        "consumer.override.partition.assignment.strategy=org.apache.kafka.clients.consumer.RangeAssignor";
    site.start_task("sharing", 0, eager);
    site.expect_progress(&format!("a of {id} before 1")).await;
    site.start_task("sharing", 1, eager);
    let is_revoked =
        || CALLS.lock().unwrap().iter().any(|(name, call)| name == "sharing" && call == "revoked");
    let revoked = async {
        while !is_revoked() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(PATIENCE, revoked).await.unwrap();
    assert_eq!(calls("sharing"), "put finish flush revoked");
}

#[tokio::test]
async fn only_its_connector_can_let_a_sink_that_reads_committed_records_read_others() {
    let mut site = Site::start("consumer.isolation.level=read_uncommitted").await;
    for (name, lines, reads_aborted) in [
        ("committed", "", false),
        ("any", "connector.class=Any", true),
        ("overridden", "consumer.override.isolation.level=read_uncommitted", true),
    ] {
        site.start_task(name, 0, lines);
        let events = site.expect_state(State::Running).await;
        let is_warning = |event: &Event| matches!(event, Event::Warnings { warnings, .. } if warnings.concat().contains("read_uncommitted"));
        assert_eq!(events.iter().any(is_warning), reads_aborted, "{name}: {events:?}");
    }
}
