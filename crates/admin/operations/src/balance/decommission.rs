//! Empties brokers so that they can be removed, and takes them back.

use std::time::Duration;

use klamm_balance::{BrokerState, Goal, Leaving, Obstacle};
use klamm_client_core::Cluster;
use klamm_settings::BalanceSettings;
use klamm_settings::balance_state::DECOMMISSION;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::majority::Majority;
use super::runs::{controller_for, with_settings};
use super::survey::{CORDONED, Controller, Survey, alter, broker_resource, cannot_alter, is_cordoned};
use super::{BalancePlan, Overrides, directories};
use crate::cluster::{self, nodes};
use crate::{Change, CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

/// Maximum time until the controller knows of a cordon, which a heartbeat tells it.
const CORDON_WAIT: Duration = Duration::from_secs(10);
const STORE_ATTEMPTS: usize = 10;
/// Time after which the stored request is checked.
const STORE_PAUSE: Duration = Duration::from_millis(300);

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Decommission {
    pub brokers: Vec<i32>,
    /// Empties only this log directory of one broker, into its other ones.
    pub log_dir: Option<String>,
    /// Partitions may be in fewer racks afterwards, or be spread over them less evenly.
    pub allow_fewer_racks: bool,
    /// The nodes keep running as controllers, so their brokers are emptied even if the quorum needs them.
    pub keep_controllers: bool,
    /// Values of `klamm.balance.*` that are set for the cluster first.
    pub settings: Overrides,
    /// The caller runs a [`Driver`](super::Driver) if the controller does not balance.
    #[serde(skip)]
    pub can_drive: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Recommission {
    pub broker: i32,
    /// Takes back only this log directory.
    pub log_dir: Option<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Recommissioned {
    pub warnings: Vec<String>,
}

impl Change for Decommission {
    type Outcome = BalancePlan;

    fn command(&self) -> CommandLine {
        let command = self.brokers.iter().fold(CommandLine::new("broker decommission"), CommandLine::operand);
        let command =
            command.option("log-dir", &self.log_dir).flag("allow-fewer-racks", self.allow_fewer_racks);
        let command = command.flag("keep-controllers", self.keep_controllers);
        with_settings(command, &self.settings)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<BalancePlan>> {
        Box::pin(async move {
            // A broker empties a directory by itself, under any controller.
            let controller = controller_for(cluster, self.can_drive || self.log_dir.is_some()).await?;
            match (&self.brokers[..], &self.log_dir) {
                ([], _) => Err(Fault::invalid("name a broker")),
                ([broker], Some(path)) => {
                    directories::empty(cluster, &controller, *broker, path, &self.settings, mode).await
                }
                (_, Some(_)) => Err(Fault::invalid("a log directory belongs to one broker")),
                (_, None) => self.empty_brokers(cluster, &controller, mode).await,
            }
        })
    }
}

impl Decommission {
    pub(super) fn leaving(&self) -> impl Iterator<Item = (i32, Leaving)> {
        let leaving =
            if self.allow_fewer_racks { Leaving::AllowingFewerRacks } else { Leaving::KeepingRacks };
        self.brokers.iter().map(move |id| (*id, leaving))
    }

    async fn empty_brokers(
        &self,
        cluster: &Cluster,
        controller: &Controller,
        mode: Mode,
    ) -> Result<BalancePlan> {
        let settings = controller.settings(&self.settings)?;
        let survey = Survey::load(cluster).await?;
        let mut state = controller.state.clone();
        state.decommission.extend(self.leaving());
        let goal = Goal { leaving: state.decommission.clone(), ..Goal::default() };
        self.check_brokers(&survey, &goal, controller)?;
        let (mut plan, obstacles) = BalancePlan::of(&survey, controller, &settings, &goal);
        self.check_obstacles(&survey, &obstacles)?;
        plan.warnings.extend(self.check_quorum(&Majority::load(cluster, controller, &self.brokers).await?)?);
        if controller.reported.is_supported {
            controller.store(cluster, &state, &self.settings, Mode::DryRun).await?;
        }
        for &id in &self.brokers {
            plan.warnings.extend(cordon(cluster, &survey, id, mode).await?);
        }
        if controller.reported.is_supported && mode == Mode::Apply {
            self.store(cluster).await?;
        }
        Ok(plan)
    }

    /// Returns a warning for each voter among the brokers.
    fn check_quorum(&self, majority: &Majority) -> Result<Vec<String>> {
        let mut warnings = Vec::new();
        for &id in self.brokers.iter().filter(|id| majority.is_voter(**id)) {
            warnings.push(match majority.objection(id) {
                None => format!(
                    "Node {id} is also a controller. Remove it from the voters with `kafka-metadata-quorum remove-controller`, or keep it running."
                ),
                Some(_) if self.keep_controllers => {
                    format!("Node {id} is also a controller, and must keep running: the quorum needs it.")
                }
                Some(fault) => {
                    let remedy = fault.remedy.clone().unwrap_or_default();
                    return Err(fault.with_remedy(format!(
                        "Nothing has changed. {remedy} If the node will keep running as a controller, confirm that with --keep-controllers."
                    )));
                }
            });
        }
        Ok(warnings)
    }

    /// Kafka's brokers cannot append to a setting that they do not know, so the list is written whole. Another command may
    /// do the same, and overwrite it with one that it has read a moment earlier.
    async fn store(&self, cluster: &Cluster) -> Result<()> {
        for attempt in 0..STORE_ATTEMPTS {
            // The controller unregisters an empty broker that is down, and removes its entry.
            let registered = nodes::registered(cluster).await?.nodes;
            let controller = Controller::load(cluster).await?;
            let mut state = controller.state.clone();
            state.decommission.extend(
                self.leaving().filter(|(id, _)| attempt == 0 || registered.iter().any(|it| it.id == *id)),
            );
            if attempt > 0 && state == controller.state {
                return Ok(());
            }
            controller.store(cluster, &state, &self.settings, Mode::Apply).await?;
            tokio::time::sleep(STORE_PAUSE).await;
        }
        Err(Fault::new(
            FaultKind::Conflict,
            "other commands keep changing the list of decommissioned brokers",
        ))
    }

    fn check_brokers(&self, survey: &Survey, goal: &Goal, controller: &Controller) -> Result<()> {
        if let Some(id) = self.brokers.iter().find(|id| survey.model.broker(**id).is_none()) {
            return Err(nodes::no_broker(*id));
        }
        if !survey
            .model
            .brokers
            .iter()
            .any(|broker| broker.is_active() && !goal.leaving.contains_key(&broker.id))
        {
            return Err(Fault::new(FaultKind::Conflict, "no running broker would be left"));
        }
        let held = self.brokers.iter().filter_map(|id| survey.directories.get(id)).flatten();
        match held
            .flat_map(|directory| &directory.replicas)
            .find(|(id, _)| survey.model.topic(&id.topic).is_none())
        {
            Some((id, _)) if !controller.reported.is_supported => Err(Fault::new(
                FaultKind::Forbidden,
                format!("{id} cannot move: its topic cannot be described"),
            )
            .with_remedy("The user needs the permission Describe on all topics.")),
            _ => Ok(()),
        }
    }

    fn check_obstacles(&self, survey: &Survey, obstacles: &[Obstacle]) -> Result<()> {
        let is_of_these = |obstacle: &&Obstacle| {
            let partition = obstacle.partition.as_ref().and_then(|id| survey.model.partition(id));
            partition.is_some_and(|partition| partition.replicas.iter().any(|id| self.brokers.contains(id)))
        };
        let mut preventing =
            obstacles.iter().filter(|obstacle| obstacle.prevents_removal()).filter(is_of_these);
        let Some(first) = preventing.next() else { return Ok(()) };
        let fault = Fault::new(FaultKind::Conflict, first);
        Err(fault.with_remedy(format!(
            "Nothing has changed. Partitions that cannot move: {}.",
            preventing.count() + 1
        )))
    }
}

/// Keeps new partitions off a broker. Returns a warning if that is not possible, or replaces cordons of directories.
async fn cordon(cluster: &Cluster, survey: &Survey, id: i32, mode: Mode) -> Result<Option<String>> {
    let failed = |why: &dyn std::fmt::Display| {
        Ok(Some(format!(
            "Broker {id} is not cordoned, so new partitions may be placed on it and then move: {why}"
        )))
    };
    let directories = match (survey.directories.get(&id), survey.model.broker(id).map(|broker| broker.state))
    {
        (Some(directories), _) if !is_cordoned(directories) => directories,
        (None, Some(BrokerState::Fenced)) => return failed(&"it is down."),
        _ => return Ok(None),
    };
    match alter(cluster, broker_resource(id), vec![(CORDONED, Some("*".to_owned()))], mode).await {
        Err(fault) if matches!(fault.kind, FaultKind::Invalid | FaultKind::Unsupported) => {
            return failed(&fault);
        }
        altered => altered.map_err(|fault| cannot_alter(fault, id))?,
    }
    let deadline = tokio::time::Instant::now() + CORDON_WAIT;
    while mode == Mode::Apply && !is_cordoned(&cluster::directories::describe(cluster, id).await?) {
        if tokio::time::Instant::now() > deadline {
            return failed(&"that needs Kafka 4.3 or Klamm.");
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    let replaced = format!("The cordon of the whole broker {id} replaces those of its directories.");
    Ok(directories.iter().any(|directory| directory.is_cordoned).then_some(replaced))
}

impl Change for Recommission {
    type Outcome = Recommissioned;

    fn command(&self) -> CommandLine {
        CommandLine::new("broker recommission").operand(self.broker).option("log-dir", &self.log_dir)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<Recommissioned>> {
        Box::pin(async move {
            let id = self.broker;
            let controller = controller_for(cluster, true).await?;
            if let Some(path) = &self.log_dir {
                directories::take_back(cluster, id, path, mode).await?;
                return Ok(Recommissioned { warnings: Vec::new() });
            }
            let mut state = controller.state.clone();
            let was_leaving = state.decommission.remove(&id).is_some();
            let is_up = nodes::unfenced(&nodes::registered(cluster).await?.nodes, id).map(drop);
            if was_leaving {
                controller.store(cluster, &state, &Overrides::new(), mode).await?;
            }
            if let Err(fault) = is_up {
                let warning = format!(
                    "Broker {id} is down and may still be cordoned. Repeat the command when it is up."
                );
                return if was_leaving { Ok(Recommissioned { warnings: vec![warning] }) } else { Err(fault) };
            }
            let removed = vec![(CORDONED, None), (BalanceSettings::LEAVING_DIRS, None)];
            alter(cluster, broker_resource(id), removed, mode)
                .await
                .map_err(|fault| cannot_alter(fault, id))?;
            let dormant = format!(
                "When a controller of Klamm is active again, it empties the brokers in {DECOMMISSION}. Repeat the command then, or end all these requests with `klamm config unset broker default {DECOMMISSION}`."
            );
            Ok(Recommissioned { warnings: Vec::from_iter(controller.has_dormant_request.then_some(dormant)) })
        })
    }
}
