//! The metadata of a node, from the log of the quorum to the published image, and the active controller. Every node has
//! it: a broker that is no controller copies the log from the quorum's leader.
//!
//! Modules, highest first:
//! * [`auto_topic_creation`] – creates the missing topics that a request names
//! * [`api`] – the APIs of the quorum and of the active controller; [`forward`] – sends clients' requests there
//! * [`manager`] – owns the following parts; [`own_quorum`] – lets the node's other parts send requests to them
//! * [`controller`] – decides requests; [`loader`] – feeds the images; [`raft_client`] – the quorum and the metadata log
//! * [`fetcher`] – copies the metadata log of the active controller on another node
//! * [`recovery`] – repairs the metadata of a stopped node

pub mod api;
pub mod auto_topic_creation;
pub mod controller;
pub mod fetcher;
pub mod forward;
pub mod loader;
pub mod manager;
pub mod own_quorum;
pub mod raft_client;
pub mod recovery;

pub use manager::MetadataManager;
