//! Connects the channel to the active controller with this node's controller and its copy of the metadata log.

use std::sync::Arc;

use klamm_base::owned::Mutex;
use klamm_base::{Mono, Now};
use klamm_node_host::controller_channel::{Decides, Quorum};
use klamm_node_host::peers::Peer;
use klamm_node_host::waiting::tasks::Boxed;

use crate::controller::QuorumController;
use crate::controller::requests::ControllerRequest;
use crate::fetcher::MetadataFetcher;

pub struct OwnQuorum {
    pub controller: Arc<QuorumController>,
    pub fetcher: Arc<Mutex<MetadataFetcher>>,
}

impl<Q: ControllerRequest> Decides<Q> for OwnQuorum {
    fn decide(&self, request: &Q, now: Now) -> Boxed<'static, Q::Response> {
        Box::pin(self.controller.answer(request, now))
    }
}

impl Quorum for OwnQuorum {
    fn is_active(&self) -> bool {
        self.controller.is_active()
    }

    fn leader(&self) -> Option<Peer> {
        self.fetcher.lock().leader().cloned()
    }

    fn is_leader_silent(&self, now: Mono) -> bool {
        self.fetcher.lock().is_outdated(now)
    }

    fn has_committed(&self, end_offset: i64) -> bool {
        self.fetcher.lock().has_committed(end_offset)
    }
}
