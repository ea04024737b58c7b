//! How far balancing and the removal of brokers are.

use klamm_balance::{Run, State};
use klamm_client_core::Cluster;
use klamm_settings::{BalanceMode, BalanceSettings};
use schemars::JsonSchema;
use serde::Serialize;

use super::Overrides;
use super::majority::Majority;
use super::survey::Controller;
use crate::reassignments::{self, ReassignmentQuery, RunningMove};
use crate::{Fault, FaultKind, Result};

#[derive(Debug, Serialize, JsonSchema)]
pub struct BalanceStatus {
    pub state: BalanceState,
    /// No move starts, also not for brokers that are decommissioned.
    pub is_paused: bool,
    /// Whether the last run was cancelled.
    pub was_cancelled: bool,
    /// The value of `klamm.balance.mode`.
    pub mode: &'static str,
    pub bytes_per_second: i64,
    pub decommissioning: Vec<LeavingBroker>,
    pub running: Vec<RunningMove>,
    /// Number of moves that have not started.
    pub queued_moves: usize,
    /// Bytes that the running and the queued moves still have to copy.
    pub remaining_bytes: i64,
    /// Why no move starts.
    pub waiting: Option<String>,
    /// What cannot move, or could not in the last run; at most 100.
    pub obstacles: Vec<String>,
    pub obstacle_count: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum BalanceState {
    Idle,
    Balancing,
    Cancelling,
    /// No run is active, but brokers are being emptied, or the last moves are ending.
    Moving,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct LeavingBroker {
    pub id: i32,
    /// Number of partitions that still name it.
    pub replicas: usize,
    /// It has no replicas, and the quorum of controllers keeps its majority without the nodes that are decommissioned.
    pub is_safe_to_stop: bool,
    /// Why the quorum needs the node, and the remedy.
    pub needed_by_quorum: Option<Fault>,
}

/// # Errors
/// The controller does not respond or is Kafka's, or the user lacks Describe on the cluster.
pub async fn status(cluster: &Cluster) -> Result<BalanceStatus> {
    let controller = Controller::load(cluster).await?;
    if !controller.reported.is_supported {
        return Err(unsupported());
    }
    let mut running = Vec::new();
    if !controller.state.moves.is_empty() {
        running = reassignments::list(cluster, &ReassignmentQuery::default()).await?.items;
        running.retain(|it| controller.state.moves.iter().any(|own| own.partition == it.change.id()));
    }
    let settings = controller.settings(&Overrides::new())?;
    let leaving = leaving_brokers(cluster, &controller).await?;
    let reported = controller.reported;
    let mut status = BalanceStatus::of(&controller.state, &settings, leaving, running);
    status.was_cancelled = reported.was_cancelled;
    status.queued_moves = reported.queued_moves as usize;
    status.remaining_bytes += reported.queued_bytes;
    status.waiting = reported.waiting;
    status.obstacles = reported.obstacles;
    Ok(BalanceStatus { obstacle_count: reported.obstacle_count as usize, ..status })
}

async fn leaving_brokers(cluster: &Cluster, controller: &Controller) -> Result<Vec<LeavingBroker>> {
    if controller.reported.leaving.is_empty() {
        return Ok(Vec::new());
    }
    let majority = Majority::load(cluster, controller, &[]).await?;
    let leaving = controller.reported.leaving.iter().map(|broker| {
        let needed_by_quorum = majority.objection(broker.broker_id);
        let is_safe_to_stop = broker.replicas == 0 && needed_by_quorum.is_none();
        LeavingBroker {
            id: broker.broker_id,
            replicas: broker.replicas as usize,
            is_safe_to_stop,
            needed_by_quorum,
        }
    });
    Ok(leaving.collect())
}

/// Those of these emptied brokers whose nodes the quorum of controllers needs now, each with the reason and the remedy.
///
/// # Errors
/// The controller does not respond, or the user lacks Describe on the cluster.
pub async fn objections_to_stop(cluster: &Cluster, brokers: &[i32]) -> Result<Vec<(i32, Fault)>> {
    let controller = Controller::load(cluster).await?;
    let majority = Majority::load(cluster, &controller, brokers).await?;
    Ok(brokers.iter().filter_map(|id| Some((*id, majority.objection(*id)?))).collect())
}

pub(super) fn unsupported() -> Fault {
    Fault::new(
        FaultKind::Unsupported,
        "the active controller does not balance: it runs Kafka, or an earlier Klamm",
    )
    .with_remedy(
        "With --wait, `klamm balance start` and `klamm broker decommission` move the replicas themselves.",
    )
}

impl BalanceStatus {
    /// A status without queued moves and obstacles.
    pub(super) fn of(
        state: &State,
        settings: &BalanceSettings,
        decommissioning: Vec<LeavingBroker>,
        running: Vec<RunningMove>,
    ) -> BalanceStatus {
        let has_work = !state.moves.is_empty() || decommissioning.iter().any(|broker| broker.replicas > 0);
        let left = |it: &RunningMove| (it.total_bytes.unwrap_or(0) - it.copied_bytes.unwrap_or(0)).max(0);
        BalanceStatus {
            state: match state.run {
                Some(Run::Running) => BalanceState::Balancing,
                Some(Run::Cancelled) => BalanceState::Cancelling,
                None if has_work => BalanceState::Moving,
                None => BalanceState::Idle,
            },
            is_paused: state.is_paused,
            was_cancelled: false,
            mode: match settings.mode {
                BalanceMode::Manual => "manual",
                BalanceMode::OnJoin => "on-join",
                BalanceMode::Continuous => "continuous",
            },
            bytes_per_second: settings.bytes_per_second,
            decommissioning,
            remaining_bytes: running.iter().map(left).sum(),
            running,
            queued_moves: 0,
            waiting: None,
            obstacles: Vec::new(),
            obstacle_count: 0,
        }
    }

    /// Whether the run has ended, or with `brokers`, whether these are empty or no longer being decommissioned.
    pub fn is_done(&self, brokers: &[i32]) -> bool {
        // The throttles of the last moves are removed a moment after their end.
        let is_cleaning_up = self.state == BalanceState::Moving
            && self.running.is_empty()
            && self.decommissioning.iter().all(|it| it.replicas == 0);
        let has_ended = match brokers {
            [] => matches!(self.state, BalanceState::Idle | BalanceState::Moving),
            _ => !self.decommissioning.iter().any(|it| brokers.contains(&it.id) && it.replicas > 0),
        };
        has_ended && !is_cleaning_up
    }
}
