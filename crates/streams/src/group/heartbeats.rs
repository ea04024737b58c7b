//! Sends the requests of a [`Machine`], on a thread that does not run the user's code.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use klamm_base::ErrorCode;
use klamm_client_core::admin::streams_groups::{self, describe_streams_group};
use klamm_client_core::runtime::{BoxFuture, RepeatedFaultLog};
use klamm_client_core::{ClientFault, Cluster, CoordinatorType};
use klamm_wire::streams_group_heartbeat::response::TaskIds;
use klamm_wire::{
    StreamsGroupHeartbeatRequest as Request, StreamsGroupHeartbeatResponse as Response,
    StreamsGroupTopologyDescriptionUpdateRequest as Description,
};
use tokio::sync::Notify;

use super::machine::Machine;

/// What a member and its heartbeats share.
pub struct Shared {
    machine: Mutex<Machine>,
    /// The times of the machine count from here.
    created: Instant,
    /// Wakes the thread.
    pub changed: Notify,
    /// Wakes the heartbeats: one may be due at once.
    pub due: Notify,
}

impl Shared {
    pub fn new(machine: Machine) -> Shared {
        Shared {
            machine: Mutex::new(machine),
            created: Instant::now(),
            changed: Notify::new(),
            due: Notify::new(),
        }
    }

    pub fn machine(&self) -> MutexGuard<'_, Machine> {
        self.machine.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn now(&self) -> Duration {
        self.created.elapsed()
    }
}

/// Runs until it is aborted. `cluster` must not repeat requests: the machine has to know of each lost
/// response.
pub fn run(
    cluster: Cluster,
    shared: Arc<Shared>,
    description: Option<Description>,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let mut log = RepeatedFaultLog::default();
        loop {
            let request = next_request(&shared).await;
            shared.changed.notify_waiters();
            let mut result = send(&cluster, &request).await;
            let may_be_outdated = shared.machine().may_be_outdated();
            if may_be_outdated
                && let Ok(response) = &mut result
                && lacks_assignment(response)
                && let Err(fault) = add_assignment(&cluster, &request, response).await
            {
                tracing::warn!(
                    "The assignment is unknown after a lost heartbeat, and is requested again later: {fault}"
                );
            }
            match &result {
                Err(fault) if fault.is_retriable() => {
                    log.report(format!("A heartbeat has failed: {fault}"), false)
                }
                _ => log.end(),
            }
            let is_description_required =
                result.as_ref().is_ok_and(|response| response.topology_description_required);
            shared.machine().answered(shared.now(), result);
            shared.changed.notify_waiters();
            if is_description_required
                && let Some(description) = &description
                && let Err(fault) = send_description(&cluster, description).await
            {
                // The coordinator asks again later.
                tracing::warn!("The group has not stored the description of the topology: {fault}");
            }
        }
    })
}

/// Whether a response confirms the membership, but has no tasks because the coordinator has sent them before.
fn lacks_assignment(response: &Response) -> bool {
    response.error_code == 0 && response.member_epoch >= 1 && response.active_tasks.is_none()
}

/// Waits until the machine has a request.
async fn next_request(shared: &Shared) -> Request {
    loop {
        let (request, due) = {
            let mut machine = shared.machine();
            (machine.request(shared.now()), machine.due())
        };
        if let Some(request) = request {
            return request;
        }
        match due {
            Some(due) => {
                let wait = due.saturating_sub(shared.now());
                // Whether the time is over or the thread has acted, the machine is asked again.
                let _ = tokio::time::timeout(wait, shared.due.notified()).await;
            }
            None => shared.due.notified().await,
        }
    }
}

pub fn send<'a>(cluster: &'a Cluster, request: &'a Request) -> BoxFuture<'a, Result<Response, ClientFault>> {
    let kind = CoordinatorType::Group;
    Box::pin(cluster.send_to_coordinator(kind, &request.group_id, request, |response| response.error_code))
}

/// Completes a response with the tasks from the description of the group. Only the member's own heartbeats
/// change its assignment, so the description has the one that belongs to this response.
async fn add_assignment(
    cluster: &Cluster,
    request: &Request,
    response: &mut Response,
) -> Result<(), ClientFault> {
    let group = describe_streams_group(cluster, &request.group_id, false).await?;
    let member = group.members.into_iter().find(|member| member.member_id == request.member_id);
    let assignment = member.ok_or(ClientFault::refused(ErrorCode::UnknownMemberId))?.assignment;
    let ids = |described: streams_groups::TaskIds| TaskIds {
        subtopology_id: described.subtopology_id,
        partitions: described.partitions,
    };
    response.active_tasks = Some(assignment.active_tasks.into_iter().map(ids).collect());
    response.standby_tasks = Some(assignment.standby_tasks.into_iter().map(ids).collect());
    Ok(())
}

async fn send_description(cluster: &Cluster, request: &Description) -> Result<(), ClientFault> {
    let kind = CoordinatorType::Group;
    let response =
        cluster.send_to_coordinator(kind, &request.group_id, request, |response| response.error_code).await?;
    ClientFault::check(response.error_code, response.error_message)
}
