//! Runs the executor in the command, with Kafka's requests, for a cluster whose active controller does not balance.
//!
//! The state is in memory, because Kafka's brokers hide the values of settings that they do not know. Brokers learn of a
//! change after the controller, so a step first waits until they show the changes of the step before.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use klamm_balance::{
    Executor, Move, RATES, Resource, Run, SettingChange, State, Step, THROTTLED_REPLICAS, Topic,
};
use klamm_base::Mono;
use klamm_client_core::admin::configs::{self, ResourceType, describe_request};
use klamm_client_core::admin::elections::{ElectionType, elect_leaders};
use klamm_client_core::admin::reassignments::alter_reassignments;
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_settings::{BalanceMode, BalanceSettings};

use super::survey::{Controller, Survey, alter, broker_resource, replicas_of};
use super::{BalanceStatus, Decommission, LeavingBroker, Overrides};
use crate::brokers::permission;
use crate::configs::{ConfigOrigin, entries_of};
use crate::reassignments::{self, RunningMove};
use crate::topics::selection::all_succeeded;
use crate::{Fault, FaultKind, Mode, Result};

/// Maximum time that a step waits for brokers to show the changes of the last one.
const LAG_MAX: Duration = Duration::from_secs(5);
const TOPICS_PER_REQUEST: usize = 500;
const MIN_ISR: &str = "min.insync.replicas";

pub struct Driver {
    executor: Executor,
    state: State,
    settings: BalanceSettings,
    began: Instant,
    /// Changes of settings that have not been made yet.
    pending: Vec<SettingChange>,
    /// What the last step has changed.
    written: Vec<SettingChange>,
    started: Vec<Move>,
}

impl Driver {
    /// A driver that empties brokers, or else balances the cluster.
    ///
    /// # Errors
    /// The cluster does not respond, or a setting is invalid.
    pub async fn new(
        cluster: &Cluster,
        overrides: &Overrides,
        leaving: Option<&Decommission>,
    ) -> Result<Driver> {
        let settings = Controller::load(cluster).await?.settings(overrides)?;
        let settings = BalanceSettings { mode: BalanceMode::Manual, replace_after_ms: None, ..settings };
        let decommission = leaving.into_iter().flat_map(Decommission::leaving).collect();
        let state =
            State { run: leaving.is_none().then_some(Run::Running), decommission, ..State::default() };
        let (executor, pending, written, started) = Default::default();
        Ok(Driver { executor, state, settings, began: Instant::now(), pending, written, started })
    }

    /// The next steps cancel the moves and remove the throttles.
    pub fn cancel(&mut self) {
        self.state.decommission.clear();
        self.state.run = Some(Run::Cancelled);
    }

    /// The brokers whose throttle could not be removed, because they are down.
    pub fn still_throttled(&self) -> Vec<i32> {
        let mut brokers = Vec::from_iter(self.pending.iter().filter_map(|change| match change.resource {
            Resource::Broker(id) => Some(id),
            Resource::Topic(_) => None,
        }));
        brokers.dedup();
        brokers
    }

    /// # Errors
    /// A request has failed. The next step makes up for it.
    pub async fn step(&mut self, cluster: &Cluster) -> Result<BalanceStatus> {
        self.write_settings(cluster).await?;
        let model = self.survey(cluster).await?;
        let now = Mono::ZERO.plus_ms(self.began.elapsed().as_millis() as i64);
        let mut step = self.executor.step(&model, &self.settings, &self.state, now);
        self.state = step.state.clone();
        self.pending.append(&mut step.settings);
        self.write_settings(cluster).await?;
        skip_changed(cluster, &model, &mut step).await?;
        let refusal = |fault| permission::refusal(fault, "cannot move replicas", "Alter on the cluster");
        reassign(cluster, &step).await.map_err(refusal)?;
        self.started = std::mem::take(&mut step.start);
        Ok(self.status(&model, step))
    }

    async fn write_settings(&mut self, cluster: &Cluster) -> Result<()> {
        let up = cluster.nodes().await?;
        let mut place = 0;
        while let Some(change) = self.pending.get(place) {
            let resource = match &change.resource {
                Resource::Broker(id) if !up.iter().any(|node| node.id == *id) => {
                    place += 1;
                    continue;
                }
                Resource::Broker(id) => broker_resource(*id),
                Resource::Topic(name) => {
                    configs::Resource { kind: ResourceType::Topic, name: name.to_string() }
                }
            };
            match alter(cluster, resource, vec![(change.name, change.value.clone())], Mode::Apply).await {
                Err(fault) if fault.kind != FaultKind::NotFound => {
                    return Err(permission::refusal(
                        fault,
                        "cannot throttle",
                        "AlterConfigs on the cluster and the topics",
                    ));
                }
                _ => self.written.push(self.pending.remove(place)),
            }
        }
        Ok(())
    }

    async fn survey(&mut self, cluster: &Cluster) -> Result<klamm_balance::Cluster> {
        let deadline = Instant::now() + LAG_MAX;
        loop {
            let mut model = Survey::load(cluster).await?.model;
            self.add_settings(cluster, &mut model).await?;
            if self.is_current(&model) || Instant::now() > deadline {
                (self.written, self.started) = Default::default();
                return Ok(model);
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    fn is_current(&self, model: &klamm_balance::Cluster) -> bool {
        let has = |id, is_right: &dyn Fn(&[i32]) -> bool| {
            model.partition(id).is_none_or(|partition| partition.is_moving() || is_right(&partition.replicas))
        };
        let is_shown = |change: &SettingChange| {
            let Resource::Topic(name) = &change.resource else { return true };
            let list = usize::from(change.name == THROTTLED_REPLICAS[1]);
            model
                .topic(name)
                .is_none_or(|topic| topic.throttled[list] == change.value.as_deref().unwrap_or_default())
        };
        self.written.iter().all(is_shown)
            && self.started.iter().all(|change| has(&change.partition, &|replicas| replicas == change.to))
            && self.state.moves.iter().all(|it| has(&it.partition, &|replicas| replicas.len() == it.to.len()))
    }

    /// All topics are described by one broker, so that no read is older than the one before.
    async fn add_settings(&self, cluster: &Cluster, model: &mut klamm_balance::Cluster) -> Result<()> {
        for broker in &mut model.brokers {
            broker.rates = match self.state.rates.get(&broker.id) {
                Some(own) => [Some(own.to_string()), Some(own.to_string())],
                None if broker.is_active() => rates(cluster, broker.id).await?,
                None => Default::default(),
            };
        }
        let first = model.brokers.iter().find(|broker| broker.is_active()).map_or(-1, |broker| broker.id);
        for topics in model.topics.chunks_mut(TOPICS_PER_REQUEST) {
            let resource =
                |topic: &Topic| configs::Resource { kind: ResourceType::Topic, name: topic.name.to_string() };
            let names = [MIN_ISR, THROTTLED_REPLICAS[0], THROTTLED_REPLICAS[1]];
            let response = cluster
                .send_to_node(first, &describe_request(topics.iter().map(resource), Some(&names)))
                .await?;
            for result in response.results {
                let Some(topic) = topics.iter_mut().find(|topic| *topic.name == result.resource_name) else {
                    continue;
                };
                let failure = format!("cannot read the settings of topic {}", topic.name);
                match ClientFault::check(result.error_code, result.error_message).map_err(Fault::from) {
                    Err(fault) if fault.kind == FaultKind::NotFound => continue,
                    checked => checked.map_err(|fault| {
                        permission::refusal(fault, failure, "DescribeConfigs on all topics")
                    })?,
                }
                let value =
                    |name| result.configs.iter().find(|it| it.name == name).and_then(|it| it.value.clone());
                topic.min_isr = value(MIN_ISR).and_then(|text| text.parse().ok()).unwrap_or(1);
                topic.throttled = THROTTLED_REPLICAS.map(|name| value(name).unwrap_or_default());
            }
        }
        Ok(())
    }

    fn status(&self, model: &klamm_balance::Cluster, Step { status, .. }: Step) -> BalanceStatus {
        let running = self.state.moves.iter().map(|own| {
            let partition = model.partition(&own.partition);
            RunningMove {
                change: reassignments::Move::new(&own.partition, own.from.clone(), own.to.clone()),
                total_bytes: partition
                    .and_then(|it| it.bytes)
                    .map(|bytes| bytes * own.adding().count() as i64),
                copied_bytes: partition.map(|it| it.copied_bytes),
                waiting_for: own
                    .adding()
                    .filter(|id| !model.broker(*id).is_some_and(|it| it.is_active()))
                    .collect(),
            }
        });
        // The driver does not look at the quorum, so it calls no broker safe to stop.
        let leaving = self.state.decommission.keys().map(|&id| LeavingBroker {
            id,
            replicas: model.replicas_on(id),
            is_safe_to_stop: false,
            needed_by_quorum: None,
        });
        let mut found = BalanceStatus::of(&self.state, &self.settings, leaving.collect(), running.collect());
        found.remaining_bytes += status.queued_bytes;
        found.waiting = status.waiting.map(|why| why.to_string());
        found.obstacles = status.obstacles.iter().take(100).map(ToString::to_string).collect();
        BalanceStatus { queued_moves: status.queued, obstacle_count: status.obstacles.len(), ..found }
    }
}

/// The rates that others have set for a broker or for the cluster. Kafka may hide their values.
async fn rates(cluster: &Cluster, broker: i32) -> Result<[Option<String>; 2]> {
    let entries = entries_of(
        cluster.send_to_node(broker, &describe_request([broker_resource(broker)], Some(&RATES))).await?,
    )?;
    let own = |name| {
        let is_set = |origin| matches!(origin, ConfigOrigin::Broker | ConfigOrigin::Cluster);
        entries.iter().find(|it| it.name == name && is_set(ConfigOrigin::of(it.config_source)))
    };
    Ok(RATES.map(|name| own(name).map(|entry| entry.value.clone().unwrap_or_default())))
}

/// The survey and the throttles take many requests. A user may have changed a partition meanwhile, and Kafka has no request
/// that changes replicas only if they are as expected.
async fn skip_changed(cluster: &Cluster, seen: &klamm_balance::Cluster, step: &mut Step) -> Result<()> {
    let partitions = step.cancel.iter().chain(step.start.iter().map(|change| &change.partition));
    let topics: BTreeSet<&str> = partitions.map(|id| &*id.topic).collect();
    if !topics.is_empty() {
        let current = replicas_of(cluster, topics).await?;
        step.skip_changed(seen, &current);
    }
    Ok(())
}

/// Whether a move was refused because a user has just deleted its topic or changed its replication factor.
fn is_outdated(fault: &ClientFault) -> bool {
    fault.error_code() == Some(ErrorCode::InvalidReplicationFactor)
        || Fault::from(fault.clone()).kind == FaultKind::NotFound
}

async fn reassign(cluster: &Cluster, step: &Step) -> Result<()> {
    // A reassignment that cannot be cancelled has just ended, or is tried again in the next step.
    if !step.cancel.is_empty() {
        alter_reassignments(cluster, &step.cancel.iter().map(|id| (id.clone(), None)).collect(), true)
            .await?;
    }
    let targets = step.start.iter().map(|it| (it.partition.clone(), Some(it.to.clone()))).collect();
    if !step.start.is_empty() {
        let mut results = match alter_reassignments(cluster, &targets, false).await {
            Err(ClientFault::UnsupportedVersion { .. }) => {
                alter_reassignments(cluster, &targets, true).await?
            }
            results => results?,
        };
        results.retain(|_, result| !result.as_ref().is_err_and(is_outdated));
        all_succeeded(results)?;
    }
    // If a preferred leader is not in sync, the controller's periodic election comes back to it.
    if !step.elect.is_empty() {
        elect_leaders(cluster, ElectionType::Preferred, Some(&step.elect.iter().cloned().collect())).await?;
    }
    Ok(())
}
