//! Sends the requests of a [`Machine`], on a thread that does not run the user's code.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use klamm_client_core::runtime::{BoxFuture, RepeatedFaultLog};
use klamm_client_core::{ClientFault, Cluster, CoordinatorType};
use klamm_wire::{
    StreamsGroupHeartbeatRequest as Request, StreamsGroupHeartbeatResponse as Response,
    StreamsGroupTopologyDescriptionUpdateRequest as Description,
};
use tokio::sync::Notify;

use super::machine::Machine;

/// What a member and its heartbeats share.
pub struct Shared {
    machine: Mutex<Machine>,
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

/// Runs until it is aborted. `cluster` must not repeat requests: the machine has to know of each lost response.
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
            let result = send(&cluster, &request).await;
            match &result {
                Err(fault) if fault.is_retriable() => {
                    log.report(format!("A heartbeat has failed: {fault}"), false)
                }
                _ => log.end(),
            }
            let is_asked = result.as_ref().is_ok_and(|response| response.topology_description_required);
            shared.machine().answered(shared.now(), result);
            shared.changed.notify_waiters();
            if let Some(description) = description.as_ref().filter(|_| is_asked)
                && let Err(fault) = describe(&cluster, description).await
            {
                // The coordinator asks again later.
                tracing::warn!("The group has not stored the description of the topology: {fault}");
            }
        }
    })
}

async fn next_request(shared: &Shared) -> Request {
    loop {
        let (request, due) = {
            let mut machine = shared.machine();
            (machine.request(shared.now()), machine.due())
        };
        match (request, due) {
            (Some(request), _) => return request,
            (None, Some(due)) => {
                drop(tokio::time::timeout(due.saturating_sub(shared.now()), shared.due.notified()).await)
            }
            (None, None) => shared.due.notified().await,
        }
    }
}

pub fn send<'a>(cluster: &'a Cluster, request: &'a Request) -> BoxFuture<'a, Result<Response, ClientFault>> {
    Box::pin(
        cluster.send_to_coordinator(CoordinatorType::Group, &request.group_id, request, |it| it.error_code),
    )
}

async fn describe(cluster: &Cluster, request: &Description) -> Result<(), ClientFault> {
    let response = cluster
        .send_to_coordinator(CoordinatorType::Group, &request.group_id, request, |it| it.error_code)
        .await?;
    ClientFault::check(response.error_code, response.error_message)
}
