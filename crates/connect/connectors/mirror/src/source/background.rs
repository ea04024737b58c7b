//! The work of a source task that must not hold up its records, or wait for them: offset syncs and metrics.

use std::sync::Arc;
use std::time::Duration;

use klamm_base::lock::Mutex;
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec};
use klamm_client_core::producer::RecordRef;
use klamm_client_core::{ClientFault, Cluster, Consumer, Producer};
use klamm_connect_api::{Failure, Settings, TopicPartition};
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::deliveries::{Deliveries, Ends};
use crate::clients::{self, Side};
use crate::described::{Described, topics_of};
use crate::formats::OffsetSync;
use crate::planning::Periodic;
use crate::policy::Policy;
use crate::requests::failure;
use crate::settings::EMITS_SYNCS;
use crate::statistics::WINDOW;

/// Time between two writes of offset syncs, and between two updates of the metrics.
const TICK: Duration = Duration::from_secs(1);
/// Time between two requests for the ids of idle copies, and for the ends of the originals while the task does not poll.
const IDLE_TICK: Duration = Duration::from_secs(10);
/// Maximum time for finding the ends of the originals.
const ENDS_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum time for the last syncs of a task that stops.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// Minimum time between two warnings.
const WARNING_PAUSE: Duration = Duration::from_secs(60);

/// Dropping it ends the work, and drops the syncs that are not sent.
pub struct Background {
    stop: oneshot::Sender<()>,
    writer: JoinSet<()>,
    _publishers: JoinSet<()>,
}

/// The source cluster as the task's consumer sees it.
#[derive(Clone)]
struct Originals {
    cluster: Cluster,
    isolation: IsolationLevel,
}

struct SyncWriter {
    deliveries: Arc<Mutex<Deliveries>>,
    originals: Originals,
    target: Cluster,
    producer: Producer,
    topic: String,
}

impl Background {
    /// # Errors
    /// The settings of a client are invalid, or the target cluster has not answered.
    pub async fn start(
        settings: &Settings,
        consumer: &Consumer,
        deliveries: &Arc<Mutex<Deliveries>>,
    ) -> Result<Background, Failure> {
        let cluster = consumer.cluster().with_own_connections();
        let originals = Originals { cluster, isolation: consumer.options().isolation_level };
        let (stop, stopped) = oneshot::channel();
        let mut writer = JoinSet::new();
        let mut publishers = JoinSet::new();
        publishers.spawn(publish_metrics(deliveries.clone()));
        publishers.spawn(follow_ends(deliveries.clone(), originals.clone()));
        if settings.flag(&EMITS_SYNCS) {
            let side = Side::of_syncs(settings);
            let syncs = SyncWriter {
                deliveries: deliveries.clone(),
                originals,
                target: clients::admin(settings, Side::Target, "replication-target-admin")?,
                producer: clients::producer(
                    settings,
                    side,
                    &format!("offset-syncs-{}-producer", side.name()),
                )?,
                topic: side.syncs_topic(&Policy::new(settings)),
            };
            syncs.survey(true).await?;
            writer.spawn(syncs.run(stopped));
        }
        Ok(Background { stop, writer, _publishers: publishers })
    }

    /// Sends the last syncs.
    pub async fn close(mut self) {
        drop(self.stop);
        if timeout(CLOSE_TIMEOUT, self.writer.join_next()).await.is_err() {
            tracing::warn!("the last offset syncs were not written in time");
        }
    }
}

impl SyncWriter {
    async fn run(self, mut stopped: oneshot::Receiver<()>) {
        let mut warnings = Periodic::every(WARNING_PAUSE);
        let mut of_all = Periodic::every(IDLE_TICK);
        of_all.take();
        loop {
            let is_last = timeout(TICK, &mut stopped).await.is_ok();
            let surveyed = self.survey(of_all.take()).await;
            let syncs = self.deliveries.lock().take_syncs();
            if let Err(failure) = self.send(&syncs).await.and(surveyed)
                && warnings.take()
            {
                tracing::error!("checkpoints do not advance: {failure}");
            }
            if is_last {
                return;
            }
        }
    }

    async fn survey(&self, of_all_copies: bool) -> Result<(), Failure> {
        let survey = self.deliveries.lock().survey(of_all_copies);
        let (copies, ends) = tokio::join!(
            Described::ask(&self.target, &survey.copies),
            self.originals.ends(&survey.originals)
        );
        let no_ends = Ends::new();
        self.deliveries.lock().complete(survey, copies.as_ref().ok(), ends.as_ref().unwrap_or(&no_ends));
        copies.map_err(|fault| failure("cannot describe the copies in the target cluster", &fault))?;
        ends.map(drop)
            .map_err(|fault| failure("cannot find the ends of topics in the source cluster", &fault))
    }

    async fn send(&self, syncs: &[OffsetSync]) -> Result<(), Failure> {
        if syncs.is_empty() {
            return Ok(());
        }
        let mut bytes = Vec::new();
        let mut places = Vec::with_capacity(syncs.len());
        for sync in syncs {
            let key = bytes.len();
            sync.append_key(&mut bytes)?;
            let value = bytes.len();
            sync.append_value(&mut bytes);
            places.push((key..value, value..bytes.len()));
        }
        let mut records = Vec::with_capacity(syncs.len());
        for (key, value) in places {
            let key = Some(&bytes[key]);
            let value = Some(&bytes[value]);
            records.push(RecordRef { partition: Some(0), key, value, ..RecordRef::default() });
        }
        let fault = match self.producer.send_all(&self.topic, &records).await {
            Ok(sent) => sent.results().await.into_iter().find_map(Result::err),
            Err(fault) => Some(fault),
        };
        let Some(fault) = fault else { return Ok(()) };
        Err(Failure::transient(format!("cannot write offset syncs to {}: {fault}", self.topic))
            .remedy("if the source cluster is read-only, set offset-syncs.topic.location=target"))
    }
}

impl Originals {
    /// Leaves out the partitions without a leader.
    async fn ends(&self, partitions: &[TopicPartition]) -> Result<Ends, ClientFault> {
        let ask = async {
            let topics = topics_of(partitions);
            let before = Described::ask(&self.cluster, &topics).await?;
            let offsets = before.offsets(&self.cluster, partitions, OffsetSpec::Latest, self.isolation).await;
            // An end is that of the topic which the task has read only if the topic has its id afterwards.
            let after = Described::ask(&self.cluster, &topics).await?;
            let mut ends = Ends::new();
            for (partition, end) in offsets {
                let id = after.ids.get(&*partition.topic);
                ends.extend(id.map(|id| (partition, (*id, end))));
            }
            Ok(ends)
        };
        timeout(ENDS_TIMEOUT, ask).await.unwrap_or(Err(ClientFault::TimedOut { api: None }))
    }
}

async fn publish_metrics(deliveries: Arc<Mutex<Deliveries>>) {
    // The beginnings of the previous window and of the current one.
    let mut windows = [Instant::now(); 2];
    loop {
        sleep(TICK).await;
        let span = windows[0].elapsed();
        let ends_window = windows[1].elapsed() >= WINDOW;
        for lane in &mut deliveries.lock().lanes {
            lane.meter.publish(span, ends_window);
        }
        if ends_window {
            windows = [windows[1], Instant::now()];
        }
    }
}

/// Lets the lag grow while the task is paused or waits for the target cluster.
async fn follow_ends(deliveries: Arc<Mutex<Deliveries>>, originals: Originals) {
    let partitions = Vec::from_iter(deliveries.lock().lanes.iter().map(|lane| lane.partition.clone()));
    loop {
        sleep(IDLE_TICK).await;
        if std::mem::take(&mut deliveries.lock().has_ends) {
            continue;
        }
        let Ok(ends) = originals.ends(&partitions).await else { continue };
        for lane in &mut deliveries.lock().lanes {
            lane.meter.end = ends.get(&lane.partition).map(|(_, end)| *end).or(lane.meter.end);
        }
    }
}
