//! The work of a source task that must not hold up its records, or wait for them: syncs, metrics and warnings.

use std::sync::Arc;
use std::time::Duration;

use klamm_base::lock::Mutex;
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec};
use klamm_client_core::producer::RecordRef;
use klamm_client_core::{ClientFault, Cluster, Consumer, Producer};
use klamm_connect_api::{Failure, Settings, TopicPartition, Warnings};
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::deliveries::{Deliveries, Ends, SurveyScope};
use super::outage;
use crate::clients::{self, Side};
use crate::described::{DescribedTopics, topics_of};
use crate::formats::OffsetSync;
use crate::planning::Periodic;
use crate::policy::Policy;
use crate::requests::failure;
use crate::settings::EMITS_SYNCS;
use crate::statistics::WINDOW;

/// Time between two writes of offset syncs, and between two updates of the metrics.
const TICK: Duration = Duration::from_secs(1);
/// Time between two requests for the ids of idle copies, and for the ends of the originals while the task
/// does not poll.
const IDLE_TICK: Duration = Duration::from_secs(10);
/// Maximum time for finding the ends of the originals.
const ENDS_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum time for the last syncs of a task that stops.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// Minimum time between two warnings.
const WARNING_PAUSE: Duration = Duration::from_secs(60);

/// Dropping it ends the work, and drops the syncs that are not sent.
pub struct Background {
    /// Nothing is sent through it. Dropping it tells the writer to send its last syncs and end.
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

/// Checks the new offset syncs against both clusters, and writes those that are safe.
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
        warnings: &Warnings,
    ) -> Result<Background, Failure> {
        let cluster = consumer.cluster().with_own_connections();
        let originals = Originals { cluster, isolation: consumer.options().isolation_level };
        let (stop, stopped) = oneshot::channel();
        let mut writer = JoinSet::new();
        let mut publishers = JoinSet::new();
        publishers.spawn(publish_metrics(deliveries.clone()));
        publishers.spawn(follow_ends(deliveries.clone(), originals.clone()));
        let first_topic = deliveries.lock().partitions.first().map(|state| state.partition.topic.to_string());
        if let Some(topic) = first_topic {
            publishers.spawn(outage::watch(originals.cluster.clone(), topic, warnings.clone()));
        }
        if settings.flag(&EMITS_SYNCS) {
            let side = Side::with_syncs_topic(settings);
            let producer_role = format!("offset-syncs-{}-producer", side.name());
            let syncs = SyncWriter {
                deliveries: deliveries.clone(),
                originals,
                target: clients::admin(settings, Side::Target, "replication-target-admin")?,
                producer: clients::producer(settings, side, &producer_role)?,
                topic: side.syncs_topic(&Policy::new(settings)),
            };
            // A record gets a sync only if the id of its copy was known before it was sent.
            syncs.survey(SurveyScope::AllCopies).await?;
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
        let mut full_surveys = Periodic::every(IDLE_TICK);
        // The start has just made the first one.
        full_surveys.take_if_due();
        loop {
            let is_last = timeout(TICK, &mut stopped).await.is_ok();
            let scope =
                if full_surveys.take_if_due() { SurveyScope::AllCopies } else { SurveyScope::NewSyncs };
            let surveyed = self.survey(scope).await;
            // Even if this survey has failed, syncs of earlier ones may have become safe.
            let syncs = self.deliveries.lock().take_syncs();
            let sent = self.send(&syncs).await;
            if let Err(failure) = sent.and(surveyed)
                && warnings.take_if_due()
            {
                tracing::error!("checkpoints do not advance: {failure}");
            }
            if is_last {
                return;
            }
        }
    }

    /// Asks both clusters what the new syncs need, and applies the answers. If one cluster fails, the answer
    /// of the other is still applied.
    async fn survey(&self, scope: SurveyScope) -> Result<(), Failure> {
        let survey = self.deliveries.lock().survey(scope);
        let (copies, ends) = tokio::join!(
            DescribedTopics::describe(&self.target, &survey.copies),
            self.originals.ends(&survey.originals)
        );
        let no_ends = Ends::new();
        self.deliveries.lock().complete(survey, copies.as_ref().ok(), ends.as_ref().unwrap_or(&no_ends));
        copies.map_err(|fault| failure("cannot describe the copies in the target cluster", &fault))?;
        ends.map_err(|fault| failure("cannot find the ends of topics in the source cluster", &fault))?;
        Ok(())
    }

    async fn send(&self, syncs: &[OffsetSync]) -> Result<(), Failure> {
        if syncs.is_empty() {
            return Ok(());
        }
        // All keys and values share one buffer, from which the records borrow when it is complete.
        let mut bytes = Vec::new();
        let mut ranges = Vec::with_capacity(syncs.len());
        for sync in syncs {
            let key_start = bytes.len();
            sync.append_key(&mut bytes)?;
            let value_start = bytes.len();
            sync.append_value(&mut bytes);
            ranges.push((key_start..value_start, value_start..bytes.len()));
        }
        let mut records = Vec::with_capacity(syncs.len());
        for (key, value) in ranges {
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
    /// Asks for the end offsets. Leaves out the partitions without a leader.
    async fn ends(&self, partitions: &[TopicPartition]) -> Result<Ends, ClientFault> {
        let ask = async {
            let topics = topics_of(partitions);
            let before = DescribedTopics::describe(&self.cluster, &topics).await?;
            let offsets = before.offsets(&self.cluster, partitions, OffsetSpec::Latest, self.isolation).await;
            // The ids are read after the ends. If a topic then still has the id that the task has seen, it
            // was not created again in between, and the end belongs to it.
            let after = DescribedTopics::describe(&self.cluster, &topics).await?;
            let mut ends = Ends::new();
            for (partition, end) in offsets {
                if let Some(id) = after.ids.get(&*partition.topic) {
                    ends.insert(partition, (*id, end));
                }
            }
            Ok(ends)
        };
        timeout(ENDS_TIMEOUT, ask).await.unwrap_or(Err(ClientFault::TimedOut { api: None }))
    }
}

async fn publish_metrics(deliveries: Arc<Mutex<Deliveries>>) {
    let mut previous_window_start = Instant::now();
    let mut current_window_start = previous_window_start;
    loop {
        sleep(TICK).await;
        let span = previous_window_start.elapsed();
        let ends_window = current_window_start.elapsed() >= WINDOW;
        for state in &mut deliveries.lock().partitions {
            state.meter.publish(span);
            if ends_window {
                state.meter.end_window();
            }
        }
        if ends_window {
            previous_window_start = current_window_start;
            current_window_start = Instant::now();
        }
    }
}

/// Asks for the ends of the originals while the task does not poll. So the lag still grows while the task is
/// paused or waits for the target cluster.
async fn follow_ends(deliveries: Arc<Mutex<Deliveries>>, originals: Originals) {
    let partitions = Vec::from_iter(deliveries.lock().partitions.iter().map(|state| state.partition.clone()));
    loop {
        sleep(IDLE_TICK).await;
        let has_task_set_ends = std::mem::take(&mut deliveries.lock().has_ends);
        if has_task_set_ends {
            continue;
        }
        let Ok(ends) = originals.ends(&partitions).await else { continue };
        for state in &mut deliveries.lock().partitions {
            if let Some((_, end)) = ends.get(&state.partition) {
                state.meter.end = Some(*end);
            }
        }
    }
}
