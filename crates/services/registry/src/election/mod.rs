//! Elects the node that writes, in a classic group that other registries can share.
//!
//! - `member`: the decisions of this node; `protocol`: metadata and assignments

mod member;
pub mod protocol;

use std::cell::RefCell;
use std::convert::Infallible;
use std::rc::Rc;
use std::time::Duration;

use klamm_client_core::group::classic::{Refusal, remove_member, remove_predecessors};
use klamm_client_core::runtime::RepeatedFaultLog;
use klamm_client_core::{ClientFault, Cluster};
use klamm_settings::RegistrySettings;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::info;

use crate::clock;
use member::Elector;
pub use member::{CLIENT_ID_PREFIX, Writer};
pub use protocol::Identity;

/// Maximum time between heartbeats, by which members learn of a rebalance.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);
/// Pause after a fault, and after one that lasts until an operator acts.
const PAUSE: Duration = Duration::from_millis(50);
const LONG_PAUSE: Duration = Duration::from_secs(1);

pub struct Election {
    settings: Rc<RegistrySettings>,
    elector: RefCell<Elector>,
    writer: watch::Sender<Writer>,
    /// The fault of the last request.
    fault: RefCell<Option<ClientFault>>,
}

impl Election {
    pub fn new(settings: Rc<RegistrySettings>, identity: Identity) -> Election {
        let session_timeout_ms = i32::try_from(settings.session_timeout.as_millis()).unwrap_or(i32::MAX);
        let elector = RefCell::new(Elector::new(settings.group_id.clone(), identity, session_timeout_ms));
        Election { settings, elector, writer: watch::Sender::default(), fault: RefCell::default() }
    }

    pub fn writer(&self) -> watch::Receiver<Writer> {
        self.writer.subscribe()
    }

    pub fn is_writer(&self) -> bool {
        self.writer.borrow().is_local_at(clock::now())
    }

    /// Why there is no writer.
    pub fn why_none(&self) -> String {
        let group = &self.settings.group_id;
        match &*self.fault.borrow() {
            Some(fault) => format!("cannot take part in group {group}: {fault}"),
            None => format!("group {group} is rebalancing, or has no member that may write"),
        }
    }

    /// Keeps this node in the group.
    pub async fn take_part(&self, cluster: Cluster) -> Infallible {
        let mut fault_log = RepeatedFaultLog::default();
        let mut is_first = true;
        loop {
            let result = match is_first {
                true => remove_predecessors(&cluster, &self.settings.group_id)
                    .await
                    .inspect(|()| is_first = false),
                false => self.exchange(&cluster).await,
            };
            self.publish();
            self.fault.replace(result.clone().err());
            let is_stable = self.elector.borrow().member().is_stable();
            match result {
                Ok(()) if is_stable => {
                    fault_log.end();
                    sleep(HEARTBEAT_INTERVAL.min(self.settings.session_timeout / 3)).await;
                }
                Ok(()) => {}
                Err(fault) => {
                    fault_log.report(self.why_none(), !fault.is_retriable());
                    sleep(if fault.is_retriable() { PAUSE } else { LONG_PAUSE }).await;
                }
            }
        }
    }

    /// Leaves the group, so that the others need not wait for the session's end. `cluster` needs connections of its own,
    /// since the coordinator may still hold a request.
    pub async fn leave(&self, cluster: Cluster) -> Result<(), ClientFault> {
        let id = self.elector.borrow().member().id().to_owned();
        if id.is_empty() {
            return Ok(());
        }
        remove_member(&cluster, &self.settings.group_id, id).await.map(drop)
    }

    /// Sends the member's next request, and passes the response to it.
    async fn exchange(&self, cluster: &Cluster) -> Result<(), ClientFault> {
        let (request, timeout) = {
            let elector = self.elector.borrow();
            (elector.member().request(), elector.member().response_timeout())
        };
        let sent = clock::now();
        let response = request.send(cluster, timeout).await;
        let response = response.inspect_err(|_| self.elector.borrow_mut().unanswered())?;
        match self.elector.borrow_mut().receive(response, sent) {
            Err(error) if Refusal::of(error) == Refusal::Fault => Err(ClientFault::refused(error)),
            _ => Ok(()),
        }
    }

    fn publish(&self) {
        let writer = self.elector.borrow().writer();
        match (self.writer.send_replace(writer.clone()), writer) {
            (Writer::Unknown, Writer::Local { .. }) => info!("this node is the registry's writer"),
            (Writer::Unknown, Writer::Remote(identity) | Writer::Fenced(identity)) => {
                info!("the registry's writer is {identity}")
            }
            _ => {}
        }
    }
}
