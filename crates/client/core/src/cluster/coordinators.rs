//! Coordinators of groups and transactions (Kafka: `AbstractCoordinator`, `CoordinatorStrategy`).
//!
//! The address of a coordinator is cached until the node cannot be reached, closes the connection, does not respond in
//! time, or responds that it is not the coordinator. The next request then looks the coordinator up again.

use klamm_base::ErrorCode;
use klamm_wire::{ApiKey, FindCoordinatorRequest};

use super::{Cluster, Node, Purpose, SILENT_AFTER};
use crate::runtime::BoxFuture;
use crate::{Address, ClientFault, Connection};

/// Kinds of coordinators (Kafka: `FindCoordinatorRequest.CoordinatorType`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CoordinatorType {
    Group = 0,
    Transaction = 1,
}

impl Cluster {
    /// A connection to the coordinator of a group or a transactional id.
    ///
    /// # Errors
    /// [`ClientFault`]: COORDINATOR_NOT_AVAILABLE is retriable.
    pub async fn coordinator(&self, kind: CoordinatorType, key: &str) -> Result<Connection, ClientFault> {
        self.boxed_coordinator(kind, key).await
    }

    pub(super) fn boxed_coordinator<'a>(
        &'a self,
        kind: CoordinatorType,
        key: &'a str,
    ) -> BoxFuture<'a, Result<Connection, ClientFault>> {
        Box::pin(async move {
            let mut node = self.coordinator_node(kind, key).await?;
            loop {
                tokio::select! {
                    connected = self.connect(Purpose::Coordination, &node.address) => {
                        if connected.is_err() {
                            self.forget_coordinator(kind, key);
                        }
                        return connected;
                    }
                    moved = self.moved_coordinator(kind, key, &node) => node = moved,
                }
            }
        })
    }

    /// Looks the coordinator up every [`SILENT_AFTER`] until it has moved. Connecting to a failed node may take longer.
    async fn moved_coordinator(&self, kind: CoordinatorType, key: &str, from: &Node) -> Node {
        loop {
            tokio::time::sleep(SILENT_AFTER).await;
            match self.find_coordinator(kind, key).await {
                Ok(found) if found.address != from.address => return found,
                _ => {}
            }
        }
    }

    /// The node that coordinates a group or a transactional id.
    ///
    /// # Errors
    /// [`ClientFault`], as [`Cluster::coordinator`].
    pub async fn coordinator_node(&self, kind: CoordinatorType, key: &str) -> Result<Node, ClientFault> {
        self.boxed_coordinator_node(kind, key).await
    }

    fn boxed_coordinator_node<'a>(
        &'a self,
        kind: CoordinatorType,
        key: &'a str,
    ) -> BoxFuture<'a, Result<Node, ClientFault>> {
        Box::pin(async move {
            let known = self.known().coordinators.get(&(kind, key.to_owned())).cloned();
            match known {
                Some(node) => Ok(node),
                None => self.find_coordinator(kind, key).await,
            }
        })
    }

    fn find_coordinator<'a>(
        &'a self,
        kind: CoordinatorType,
        key: &'a str,
    ) -> BoxFuture<'a, Result<Node, ClientFault>> {
        Box::pin(async move {
            let any = self.any().await?;
            let batched = any.ranges().serves(ApiKey::FindCoordinator, 4);
            let request = FindCoordinatorRequest {
                key: if batched { String::new() } else { key.to_owned() },
                key_type: kind as i8,
                coordinator_keys: if batched { vec![key.to_owned()] } else { Vec::new() },
            };
            let response = any.call(&request).await?;
            let (error, message, id, host, port) = match response.coordinators.into_iter().next() {
                Some(found) => (found.error_code, found.error_message, found.node_id, found.host, found.port),
                None => (
                    response.error_code,
                    response.error_message,
                    response.node_id,
                    response.host,
                    response.port,
                ),
            };
            let is_denied = error == ErrorCode::GroupAuthorizationFailed.code();
            ClientFault::check(
                error,
                is_denied.then(|| format!("Not authorized to access group: {key}")).or(message),
            )?;
            // The metadata of the nodes may be older than this response.
            let port = u16::try_from(port).map_err(|_| ClientFault::UnknownNode { node_id: id })?;
            let node = Node { id, address: Address { host, port }, rack: None, is_fenced: false };
            self.known().coordinators.insert((kind, key.to_owned()), node.clone());
            Ok(node)
        })
    }

    /// Removes the cached coordinator: the next request looks it up again.
    pub fn forget_coordinator(&self, kind: CoordinatorType, key: &str) {
        self.known().coordinators.remove(&(kind, key.to_owned()));
    }

    /// Sends one request to a coordinator. The cached coordinator is removed when the request fails, or when the
    /// response has the error code of a missing or moved coordinator, which is returned as a fault.
    pub(crate) async fn try_coordinator<A, F: Future<Output = Result<A, ClientFault>>>(
        &self,
        kind: CoordinatorType,
        key: &str,
        call: impl FnOnce(Connection) -> F,
        error_of: impl Fn(&A) -> i16,
    ) -> Result<A, ClientFault> {
        let fault = match call(self.coordinator(kind, key).await?).await {
            Ok(response) => {
                let error = ErrorCode::from_code(error_of(&response));
                if !is_about_coordinator(error) {
                    return Ok(response);
                }
                ClientFault::refused(error)
            }
            Err(fault) => fault,
        };
        self.forget_coordinator(kind, key);
        Err(fault)
    }
}

/// Error codes of a coordinator that is missing, loading or has moved.
pub(super) fn is_about_coordinator(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable | ErrorCode::CoordinatorLoadInProgress
    )
}
