//! The quorum of controllers and its voters (KIP-853).

use std::fmt;
use std::str::FromStr;

use klamm_client_core::admin::quorum::{self, ControllerEndpoint, ReplicaState};

use super::client::Admin;
use super::outcome::{cannot, known, known_id};
use crate::error::{Error, ErrorKind, Result};

/// The replicas of the metadata log, as its leader knows them.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// println!("the active controller is {}", admin.describe_quorum().await?.leader);
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Quorum {
    /// The id of the active controller.
    pub leader: i32,
    /// Grows with each election.
    pub leader_epoch: i32,
    /// The end of the committed records.
    pub high_watermark: i64,
    /// The controllers that vote, sorted by id.
    pub voters: Vec<QuorumReplica>,
    /// The other nodes that read the log, sorted by id.
    pub observers: Vec<QuorumReplica>,
}

/// A node that replicates the metadata log.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// for voter in admin.describe_quorum().await?.voters {
///     println!("{} is at {:?}", voter.id, voter.log_end_offset);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct QuorumReplica {
    /// Its `node.id`.
    pub id: i32,
    /// The id of its metadata directory; `None` for the voters of a static quorum.
    pub directory_id: Option<String>,
    /// The end of its log, if the leader knows it.
    pub log_end_offset: Option<i64>,
    /// Time of its last fetch, in milliseconds since 1970.
    pub last_fetch_ms: Option<i64>,
    /// Time at which it last had all records of the leader, in milliseconds since 1970.
    pub last_caught_up_ms: Option<i64>,
    /// The listeners of a voter.
    pub endpoints: Vec<Endpoint>,
}

/// The address of a controller on one of its listeners.
///
/// ```
/// let endpoint = klamm_client::admin::Endpoint::new("CONTROLLER", "controller-4", 9093);
/// assert_eq!(endpoint.port, 9093);
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Endpoint {
    /// The name of the listener.
    pub listener: String,
    /// A host name or an IP address.
    pub host: String,
    /// The port.
    pub port: u16,
}

impl Endpoint {
    /// An address on a listener of `controller.listener.names`.
    ///
    /// ```
    /// let endpoint = klamm_client::admin::Endpoint::new("CONTROLLER", "controller-4", 9093);
    /// ```
    pub fn new(listener: impl Into<String>, host: impl Into<String>, port: u16) -> Endpoint {
        Endpoint { listener: listener.into(), host: host.into(), port }
    }
}

fn replicas(states: &[ReplicaState], described: &quorum::QuorumDescription) -> Vec<QuorumReplica> {
    let replica = |state: &ReplicaState| {
        let nodes = described.nodes.iter().filter(|node| node.node_id == state.replica_id);
        let listeners = nodes.flat_map(|node| &node.listeners);
        QuorumReplica {
            id: state.replica_id,
            directory_id: known_id(state.replica_directory_id),
            log_end_offset: known(state.log_end_offset),
            last_fetch_ms: known(state.last_fetch_timestamp),
            last_caught_up_ms: known(state.last_caught_up_timestamp),
            endpoints: listeners.map(|it| Endpoint::new(&it.name, &it.host, it.port)).collect(),
        }
    };
    let mut replicas: Vec<QuorumReplica> = states.iter().map(replica).collect();
    replicas.sort_by_key(|replica| replica.id);
    replicas
}

fn directory<T: FromStr<Err: fmt::Display>>(text: &str) -> Result<T> {
    text.parse()
        .map_err(|cause| Error::new(ErrorKind::Usage, format_args!("{text} is not a directory id: {cause}")))
}

impl Admin {
    /// Describes the leader, the voters and the observers of the metadata log.
    ///
    /// # Errors
    /// The quorum has no leader.
    pub async fn describe_quorum(&self) -> Result<Quorum> {
        let described = quorum::describe_quorum(self.cluster()).await;
        let described = described.map_err(|fault| cannot("describe the quorum", fault))?;
        Ok(Quorum {
            leader: described.leader_id,
            leader_epoch: described.leader_epoch,
            high_watermark: described.high_watermark,
            voters: replicas(&described.voters, &described),
            observers: replicas(&described.observers, &described),
        })
    }

    /// Makes a controller a voter. It must be running, and have caught up as an observer.
    ///
    /// # Errors
    /// [`ErrorKind::Unsupported`] for a static quorum; `DUPLICATE_VOTER`; [`ErrorKind::Timeout`] if it has not caught up.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let endpoint = klamm_client::admin::Endpoint::new("CONTROLLER", "controller-4", 9093);
    /// admin.add_voter(4, "Y29udHJvbGxlcl9udW1fNA", &[endpoint]).await?;
    /// # Ok(()) }
    /// ```
    pub async fn add_voter(&self, id: i32, directory_id: &str, endpoints: &[Endpoint]) -> Result<()> {
        let endpoint = |Endpoint { listener, host, port }| ControllerEndpoint { listener, host, port };
        let endpoints: Vec<ControllerEndpoint> = endpoints.iter().cloned().map(endpoint).collect();
        let result = quorum::add_voter(self.cluster(), id, directory(directory_id)?, &endpoints).await;
        result.map_err(|fault| cannot(format_args!("add voter {id}"), fault))
    }

    /// Makes a voter an observer.
    ///
    /// # Errors
    /// [`ErrorKind::Unsupported`] for a static quorum; `VOTER_NOT_FOUND`.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// admin.remove_voter(4, "Y29udHJvbGxlcl9udW1fNA").await?;
    /// # Ok(()) }
    /// ```
    pub async fn remove_voter(&self, id: i32, directory_id: &str) -> Result<()> {
        let result = quorum::remove_voter(self.cluster(), id, directory(directory_id)?).await;
        result.map_err(|fault| cannot(format_args!("remove voter {id}"), fault))
    }
}
