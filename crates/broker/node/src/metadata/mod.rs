//! The metadata of this node, from the log of the quorum to the published image, and the active controller.
//!
//! * [`controller`] – decides requests; above [`loader`], which feeds the images; above [`raft_client`], which has the
//!   quorum and the metadata log
//! * [`fetcher`] – copies the metadata log of the active controller on another node
//! * [`controller_channel`] – requests of this node to the active controller, on another node or this one
//! * [`image`] – the published image
//! * [`recovery`] – repairs the metadata of a stopped node

pub mod controller;
pub mod controller_channel;
pub mod fetcher;
pub mod image;
pub mod loader;
pub mod raft_client;
pub mod recovery;
