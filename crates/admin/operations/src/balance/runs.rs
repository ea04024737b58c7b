//! Starts, pauses, resumes and cancels balancing.

use klamm_balance::{Run, State};
use klamm_client_core::Cluster;
use klamm_settings::BalanceMode;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::status::unsupported;
use super::survey::{Controller, Survey};
use super::{BalancePlan, Overrides};
use crate::brokers::permission;
use crate::{Change, CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct StartBalance {
    /// Values of `klamm.balance.*` that are set for the cluster first.
    pub settings: Overrides,
    /// The caller runs a [`Driver`](super::Driver) if the controller does not balance.
    #[serde(skip)]
    pub can_drive: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ControlBalance {
    pub action: Control,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Control {
    /// No more moves start; those that are running finish.
    Pause,
    Resume,
    /// Ends the run, and cancels its moves.
    Cancel,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Controlled {
    /// Number of moves that were running.
    pub running: usize,
    pub warnings: Vec<String>,
}

pub(super) fn with_settings(command: CommandLine, settings: &Overrides) -> CommandLine {
    command.option("setting", settings.iter().map(|(name, value)| format!("{name}={value}")))
}

/// The controller, if the user may move replicas and something will move them.
pub(super) async fn controller_for(cluster: &Cluster, can_drive: bool) -> Result<Controller> {
    let refusal = |fault| permission::refusal(fault, "cannot move replicas", "Alter on the cluster");
    permission::may_alter_cluster(cluster).await.map_err(refusal)?;
    let controller = Controller::load(cluster).await?;
    if controller.reported.is_supported || can_drive { Ok(controller) } else { Err(unsupported()) }
}

impl Change for StartBalance {
    type Outcome = BalancePlan;

    fn command(&self) -> CommandLine {
        with_settings(CommandLine::new("balance start"), &self.settings)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<BalancePlan>> {
        Box::pin(async move {
            let controller = controller_for(cluster, self.can_drive).await?;
            let settings = controller.settings(&self.settings)?;
            let survey = Survey::load(cluster).await?;
            let (plan, _) = BalancePlan::of(&survey, &controller, &settings, &controller.goal(true));
            if plan.controller_balances {
                let state = State { run: Some(Run::Running), ..controller.state.clone() };
                controller.store(cluster, &state, &self.settings, mode).await?;
            }
            Ok(plan)
        })
    }
}

impl Change for ControlBalance {
    type Outcome = Controlled;

    fn command(&self) -> CommandLine {
        CommandLine::new(match self.action {
            Control::Pause => "balance pause",
            Control::Resume => "balance resume",
            Control::Cancel => "balance cancel",
        })
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<Controlled>> {
        Box::pin(async move {
            let controller = controller_for(cluster, false).await?;
            let mut state = controller.state.clone();
            let mut warnings = Vec::new();
            let remedy = "`klamm broker recommission` ends the decommissioning of a broker.";
            match self.action {
                Control::Pause | Control::Resume => state.is_paused = self.action == Control::Pause,
                Control::Cancel
                    if state.run.is_none() && (state.moves.is_empty() || !state.decommission.is_empty()) =>
                {
                    return Err(Fault::new(FaultKind::Conflict, "the cluster is not being balanced")
                        .with_remedy(remedy));
                }
                Control::Cancel => {
                    state.run = Some(Run::Cancelled);
                    let is_continuous =
                        controller.settings(&Overrides::new())?.mode == BalanceMode::Continuous;
                    let again =
                        "klamm.balance.mode=continuous starts another run, unless balancing is paused.";
                    warnings.extend(is_continuous.then(|| again.to_owned()));
                    warnings.extend(
                        (!state.decommission.is_empty())
                            .then(|| format!("Brokers are still being emptied. {remedy}")),
                    );
                }
            }
            controller.store(cluster, &state, &Overrides::new(), mode).await?;
            Ok(Controlled { running: state.moves.len(), warnings })
        })
    }
}
