//! Sends a request to the node that has to answer it, and again after retriable faults.
//!
//! Only [`Cluster::send_to`] is compiled for each request. [`Dispatch`] connects, waits and decides about retries.

use klamm_base::ErrorCode;

use super::coordinators::is_about_coordinator;
use super::retries::Retries;
use super::{Cluster, CoordinatorType, Role};
use crate::connection::{Reply, Replying};
use crate::runtime::BoxFuture;
use crate::{Address, ClientFault, Connection, Request};

/// The node that has to answer a request.
#[derive(Clone, Copy)]
enum Target<'a> {
    Any,
    Node(i32),
    Controller,
    /// The active controller, through any broker.
    Quorum,
    Coordinator(CoordinatorType, &'a str),
}

impl Cluster {
    /// Sends a request to any node, with retries.
    ///
    /// # Errors
    /// [`ClientFault`]; error codes in the response are left to the caller.
    pub fn send_to_any<Q: Request>(
        &self,
        request: &Q,
    ) -> impl Future<Output = Result<Q::Response, ClientFault>> {
        self.send_to(Target::Any, request, i16::MAX, no_error)
    }

    /// Sends a request to the node with this id, with retries.
    ///
    /// # Errors
    /// [`ClientFault`]; error codes in the response are left to the caller.
    pub fn send_to_node<Q: Request>(
        &self,
        node_id: i32,
        request: &Q,
    ) -> impl Future<Output = Result<Q::Response, ClientFault>> {
        self.send_to(Target::Node(node_id), request, i16::MAX, no_error)
    }

    /// Sends a request to the controller, with retries. Brokers name a broker as the controller, which forwards the
    /// request; controllers name the active controller. `error_of` returns the error code of the response: after
    /// NOT_CONTROLLER and after a fault, the controller is looked up again.
    ///
    /// # Errors
    /// [`ClientFault`]; all other error codes are left to the caller.
    pub fn send_to_controller<Q: Request>(
        &self,
        request: &Q,
        error_of: impl Fn(&Q::Response) -> i16,
    ) -> impl Future<Output = Result<Q::Response, ClientFault>> {
        self.send_to(Target::Controller, request, i16::MAX, error_of)
    }

    /// Sends a request that only the active controller answers: to any broker, which forwards it, or to the controller
    /// itself if the bootstrap list names controllers. `error_of` as for [`Cluster::send_to_controller`]. After a refusal
    /// the others are asked in turn: Kafka's brokers may forward to a former controller until it answers NOT_CONTROLLER, which
    /// it does not for changes of voters.
    ///
    /// # Errors
    /// [`ClientFault`]; all other error codes are left to the caller.
    pub fn send_to_quorum<Q: Request>(
        &self,
        request: &Q,
        error_of: impl Fn(&Q::Response) -> i16,
    ) -> impl Future<Output = Result<Q::Response, ClientFault>> {
        let target =
            if self.options().role == Role::Controllers { Target::Controller } else { Target::Quorum };
        self.send_to(target, request, i16::MAX, error_of)
    }

    /// Sends a request to a coordinator, with retries. `error_of` returns the error code of the response.
    ///
    /// # Errors
    /// [`ClientFault`]; other error codes than those of a missing or moved coordinator are left to the caller.
    pub fn send_to_coordinator<Q: Request>(
        &self,
        kind: CoordinatorType,
        key: &str,
        request: &Q,
        error_of: impl Fn(&Q::Response) -> i16,
    ) -> impl Future<Output = Result<Q::Response, ClientFault>> {
        self.send_to(Target::Coordinator(kind, key), request, i16::MAX, error_of)
    }

    /// As [`Cluster::send_to_coordinator`], with no version above `version_max`.
    pub fn send_to_coordinator_at_most<Q: Request>(
        &self,
        kind: CoordinatorType,
        key: &str,
        request: &Q,
        version_max: i16,
        error_of: impl Fn(&Q::Response) -> i16,
    ) -> impl Future<Output = Result<Q::Response, ClientFault>> {
        self.send_to(Target::Coordinator(kind, key), request, version_max, error_of)
    }

    async fn send_to<Q: Request>(
        &self,
        target: Target<'_>,
        request: &Q,
        version_max: i16,
        error_of: impl Fn(&Q::Response) -> i16,
    ) -> Result<Q::Response, ClientFault> {
        let mut dispatch = Dispatch::new(self, target);
        loop {
            let connection = dispatch.connect().await?;
            let queued = connection.queue(request, version_max, connection.request_timeout());
            let reply = dispatch.reply(queued).await;
            match reply.and_then(Reply::decode::<Q>) {
                Ok(response) if dispatch.accepts(&connection, error_of(&response)) => return Ok(response),
                Ok(_) => {}
                Err(fault) => dispatch.fail(fault),
            }
        }
    }

    async fn controller(&self) -> Result<Connection, ClientFault> {
        if self.known().controller_id.is_none() {
            self.refresh().await?;
        }
        let id = self.known().controller_id;
        match id {
            Some(id) => self.node(id).await,
            None => Err(ClientFault::refused(ErrorCode::LeaderNotAvailable)),
        }
    }

    /// As [`Cluster::any`], but not to the refused addresses. Forgets them if no other one accepts a connection.
    async fn any_but(&self, refused: &mut Vec<Address>) -> Result<Connection, ClientFault> {
        let mut others = self.addresses();
        others.retain(|address| !refused.contains(address));
        if !refused.is_empty()
            && let Ok(connection) = self.first_of(others).await
        {
            return Ok(connection);
        }
        refused.clear();
        self.any().await
    }
}

fn no_error<R>(_: &R) -> i16 {
    0
}

/// The attempts to send one request.
struct Dispatch<'a> {
    cluster: &'a Cluster,
    target: Target<'a>,
    retries: Retries<'a>,
    /// Brokers that have not forwarded the request to the active controller.
    refused: Vec<Address>,
    /// The fault of the attempt that has just ended.
    fault: Option<ClientFault>,
}

impl<'a> Dispatch<'a> {
    fn new(cluster: &'a Cluster, target: Target<'a>) -> Dispatch<'a> {
        let retries = Retries::new(cluster.options(), cluster.options().api_timeout);
        Dispatch { cluster, target, retries, refused: Vec::new(), fault: None }
    }

    /// The connection for the next attempt.
    ///
    /// # Errors
    /// The first fault that is not retriable, or the last one.
    fn connect(&mut self) -> BoxFuture<'_, Result<Connection, ClientFault>> {
        Box::pin(async move {
            loop {
                if let Some(fault) = self.fault.take() {
                    self.retries.pause_after(fault).await?;
                }
                let cluster = self.cluster;
                let mut connecting = match self.target {
                    Target::Any => cluster.any(),
                    Target::Node(node_id) => cluster.node(node_id),
                    Target::Controller => Box::pin(cluster.controller()),
                    Target::Quorum => Box::pin(cluster.any_but(&mut self.refused)),
                    Target::Coordinator(kind, key) => cluster.boxed_coordinator(kind, key),
                };
                let connected = self.retries.until_deadline(connecting.as_mut()).await;
                drop(connecting);
                match connected {
                    Ok(connection) => return Ok(connection),
                    Err(fault) => self.fail(fault),
                }
            }
        })
    }

    /// Waits for the response of an attempt, until the deadline of all attempts.
    fn reply(&mut self, queued: Result<Replying, ClientFault>) -> BoxFuture<'_, Result<Reply, ClientFault>> {
        Box::pin(async move { self.retries.until_deadline(queued?.as_mut()).await })
    }

    /// Whether a response with this error code is that of the target. Otherwise the attempt has failed.
    fn accepts(&mut self, connection: &Connection, error_code: i16) -> bool {
        let error = ErrorCode::from_code(error_code);
        let is_not_controller = matches!(error, ErrorCode::NotController | ErrorCode::NotLeaderOrFollower);
        let error = match self.target {
            Target::Controller if is_not_controller => ErrorCode::NotController,
            Target::Quorum if is_not_controller => {
                self.refused.push(connection.address().clone());
                ErrorCode::NotController
            }
            Target::Coordinator(..) if is_about_coordinator(error) => error,
            _ => return true,
        };
        self.fail(ClientFault::refused(error));
        false
    }

    /// Ends an attempt. The next one looks the controller or coordinator up again.
    fn fail(&mut self, fault: ClientFault) {
        match self.target {
            Target::Controller => self.cluster.known().controller_id = None,
            Target::Coordinator(kind, key) => self.cluster.forget_coordinator(kind, key),
            Target::Any | Target::Node(_) | Target::Quorum => {}
        }
        self.fault = Some(fault);
    }
}
