//! Earlier names of the methods that send requests.

use std::collections::BTreeSet;

use klamm_base::TopicPartition;

use super::{ByPartition, Cluster, CoordinatorType};
use crate::{ClientFault, Connection, Request};

#[doc(hidden)]
impl Cluster {
    #[deprecated(note = "use `send_to_controller`")]
    pub async fn ask_controller<Q: Request>(
        &self,
        request: &Q,
        error_of: impl Fn(&Q::Response) -> i16,
    ) -> Result<Q::Response, ClientFault> {
        self.send_to_controller(request, error_of).await
    }

    #[deprecated(note = "use `send_to_any`")]
    pub async fn ask_any<Q: Request>(&self, request: &Q) -> Result<Q::Response, ClientFault> {
        self.send_to_any(request).await
    }

    #[deprecated(note = "use `send_to_node`")]
    pub async fn ask_node<Q: Request>(&self, node_id: i32, request: &Q) -> Result<Q::Response, ClientFault> {
        self.send_to_node(node_id, request).await
    }

    #[deprecated(note = "use `send_to_quorum`")]
    pub async fn ask_quorum<Q: Request>(
        &self,
        request: &Q,
        error_of: impl Fn(&Q::Response) -> i16,
    ) -> Result<Q::Response, ClientFault> {
        self.send_to_quorum(request, error_of).await
    }

    #[deprecated(note = "use `send_to_coordinator`")]
    pub async fn ask_coordinator<Q: Request>(
        &self,
        kind: CoordinatorType,
        key: &str,
        request: &Q,
        error_of: impl Fn(&Q::Response) -> i16,
    ) -> Result<Q::Response, ClientFault> {
        self.send_to_coordinator(kind, key, request, error_of).await
    }

    #[deprecated(note = "use `send_to_coordinator_at_most`")]
    pub async fn ask_coordinator_at_most<Q: Request>(
        &self,
        kind: CoordinatorType,
        key: &str,
        request: &Q,
        version_max: i16,
        error_of: impl Fn(&Q::Response) -> i16,
    ) -> Result<Q::Response, ClientFault> {
        self.send_to_coordinator_at_most(kind, key, request, version_max, error_of).await
    }

    #[deprecated(note = "use `send_to_leaders`")]
    pub async fn ask_leaders<T, F>(
        &self,
        partitions: BTreeSet<TopicPartition>,
        ask: impl Fn(Connection, BTreeSet<TopicPartition>) -> F,
    ) -> ByPartition<T>
    where
        F: Future<Output = Result<ByPartition<T>, ClientFault>>,
    {
        self.send_to_leaders(partitions, ask).await
    }
}
