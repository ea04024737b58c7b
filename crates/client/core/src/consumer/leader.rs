//! Requests to the leader of partitions in the background: one of each kind for each node at a time.

use std::collections::BTreeMap;

use klamm_base::TopicPartition;

use super::position::Leader;
use crate::cluster::ByPartition;
use crate::{ClientFault, Cluster, Connection};

/// Kinds of requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Find,
    Validate,
    Fetch,
}

/// The position that a request is about.
#[derive(Clone, Copy, Debug)]
pub struct Asked {
    pub leader: Leader,
    /// The value of `Position::version` when the request was sent.
    pub version: u64,
}

/// Partitions of one request with their positions.
pub type AskedPartitions = BTreeMap<TopicPartition, Asked>;

/// The end of a request.
pub struct Answered<T> {
    pub node: i32,
    pub asked: AskedPartitions,
    /// The result of each partition that the response contains.
    pub result: Result<ByPartition<T>, ClientFault>,
}

/// Connects to a node and sends it a request.
pub async fn ask<T, F: Future<Output = Result<ByPartition<T>, ClientFault>>>(
    cluster: Cluster,
    node: i32,
    asked: AskedPartitions,
    call: impl FnOnce(Connection) -> F,
) -> Answered<T> {
    let result = match cluster.node(node).await {
        Ok(connection) => call(connection).await,
        Err(fault) => Err(fault),
    };
    Answered { node, asked, result }
}
