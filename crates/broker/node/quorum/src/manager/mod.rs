//! The metadata of the cluster on this node: the quorum, the images, and the active controller.
//!
//! * [`quorum_requests`], [`quorum_responses`] – what it says to the other controllers, and what they respond
//! * `leader_responses` – compares the metadata log with the leader's, and installs its snapshots
//! * `refused_topics` – why the controller has refused topics that this broker has requested

mod leader_responses;
mod quorum_requests;
mod quorum_responses;
mod refused_topics;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use klamm_base::Mono;
use klamm_base::owned::Mutex;
use klamm_node_host::Common;
use klamm_node_host::events::RequestEvent;
use klamm_node_host::peers::Peer;
use klamm_raft::VoterNode;

pub use quorum_responses::addresses;
pub use refused_topics::RefusedTopics;

use crate::controller::QuorumController;
use crate::fetcher::MetadataFetcher;
use crate::loader::MetadataLoader;
use crate::raft_client::RaftClient;

/// Owns the quorum, the images and the controller of this node.
pub struct MetadataManager {
    pub common: Arc<Common>,
    /// This node's replica of the metadata log.
    pub raft: Arc<RaftClient>,
    /// The images of the metadata.
    pub loader: Arc<MetadataLoader>,
    /// Decides while this node leads the quorum.
    pub controller: Arc<QuorumController>,
    /// Copies the metadata log of the active controller on another node.
    pub fetcher: Arc<Mutex<MetadataFetcher>>,
    /// Names of the topics in CreateTopics requests of this broker to the controller on another node.
    pub requested_topics: Mutex<BTreeSet<String>>,
    pub refused_topics: RefusedTopics,
    /// The last topic that could not be created automatically, by the setting with its replication factor.
    pub uncreated_topics: Mutex<BTreeMap<&'static str, UncreatedTopic>>,
    /// Voters that do not know yet that this node no longer leads the quorum.
    pub resignations: AtomicUsize,
}

/// A topic that a client needs, and that the controller has refused.
pub struct UncreatedTopic {
    pub name: String,
    pub event: RequestEvent,
    pub at: Mono,
    /// Number of brokers that could get replicas then.
    pub brokers: usize,
}

impl MetadataManager {
    pub fn new(
        common: Arc<Common>,
        raft: Arc<RaftClient>,
        loader: Arc<MetadataLoader>,
        controller: Arc<QuorumController>,
        fetcher: Arc<Mutex<MetadataFetcher>>,
    ) -> MetadataManager {
        MetadataManager {
            common,
            raft,
            loader,
            controller,
            fetcher,
            requested_topics: Mutex::default(),
            refused_topics: RefusedTopics::default(),
            uncreated_topics: Mutex::default(),
            resignations: AtomicUsize::new(0),
        }
    }

    /// On the active controller, the advertised addresses of the other voters that have fetched in the last five seconds.
    pub fn fetching_voters(&self, now_ms: i64) -> BTreeMap<i32, Peer> {
        const SILENCE_MS: i64 = 5_000;
        let quorum = self.raft.quorum();
        let fetching = quorum.voters.iter().filter(|voter| {
            let mut fetches = quorum.followers.iter();
            fetches.any(|(key, it)| voter.is_voter(key) && now_ms - it.last_fetch_ms < SILENCE_MS)
        });
        fetching.filter_map(|voter| Some((voter.key.id, self.advertised_address(voter)?))).collect()
    }

    /// The id and the advertised address of the active controller, also while this node cannot reach it there.
    pub fn leading_voter(&self) -> Option<(i32, Peer)> {
        let quorum = self.raft.quorum();
        let leader = quorum.voters.iter().find(|voter| voter.key.id == quorum.leader_id)?;
        Some((quorum.leader_id, self.advertised_address(leader)?))
    }

    fn advertised_address(&self, voter: &VoterNode) -> Option<Peer> {
        let endpoint =
            voter.listeners.get(self.common.static_settings.listeners.controller_names.first()?)?;
        Some(Peer { host: endpoint.host.clone(), port: endpoint.port })
    }

    /// The id of the active controller, -1 while there is none.
    pub fn active_controller_id(&self) -> i32 {
        self.raft.leader().id
    }

    /// Address of the active controller on another node. `None` while it is unknown, and on the active controller.
    pub fn controller_address(&self) -> Option<Peer> {
        self.common.controller_channel.address()
    }
}
