//! The description of an API: its versions, listeners, rights and cost.

use std::ops::RangeInclusive;

use bytes::Bytes;
use klamm_wire::ApiKey;

use super::call::Handler;
use crate::access::authorizer::{Operation, ResourceType};
use crate::request::ListenerRole;

/// The row of an API whose handler works with the state in `S`. Declare it as a `static`: the handler of a `const`
/// would be compiled in the crate with the table, and with that crate's optimisation.
pub type Api<S> = Row<Handler<S>>;

/// Everything about an API. The type of the handler may be unsized, so that one table can list the rows of all crates.
pub struct Row<H: ?Sized> {
    pub key: ApiKey,
    /// Versions that are served and advertised.
    pub versions: RangeInclusive<i16>,
    pub owner: Owner,
    pub listeners: Listeners,
    pub authorization: Authorization,
    pub cost: Cost,
    pub handler: H,
}

impl Row<()> {
    pub const fn with_handler<S>(self, handler: Handler<S>) -> Api<S> {
        let Row { key, versions, owner, listeners, authorization, cost, .. } = self;
        Row { key, versions, owner, listeners, authorization, cost, handler }
    }
}

/// Owner of the state that an API needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    /// Any node, from its own state.
    Node,
    PartitionLeader,
    GroupCoordinator,
    TransactionCoordinator,
    ShareCoordinator,
    /// The active controller. A broker on another node forwards the request unchanged.
    Controller,
    /// The active controller, after the broker has handled a part of the request. A broker on another node forwards the
    /// rest.
    ControllerAfterBroker,
}

/// Which kinds of listeners serve an API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Listeners {
    pub broker: bool,
    pub controller: bool,
}

impl Listeners {
    pub const BROKER: Listeners = Listeners { broker: true, controller: false };
    pub const CONTROLLER: Listeners = Listeners { broker: false, controller: true };
    pub const BOTH: Listeners = Listeners { broker: true, controller: true };

    pub fn serve(self, role: ListenerRole) -> bool {
        match role {
            ListenerRole::Broker => self.broker,
            ListenerRole::Controller => self.controller,
        }
    }
}

/// Rights that a request needs. Without an authorizer every client has them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Authorization {
    None,
    /// A right to the cluster. The pipeline checks it, and refuses the whole request.
    Cluster(Operation),
    /// Rights to resources that the request names. The handler checks each resource, and refuses it alone.
    Resources(&'static [(Operation, ResourceType)]),
}

/// What the time and memory of a request grow with.
#[derive(Clone, Copy, Debug)]
pub enum Cost {
    /// The cost grows with the request's records, which remain in the frame.
    Records,
    /// The cost grows with the size of the frame.
    Request,
    /// The cost grows with the size of the frame and with the fetch session of the connection.
    FetchSession,
    /// The cost grows with the number of topics and partitions in the cluster.
    Cluster,
    /// Like [`Cost::Cluster`]; other nodes send it.
    ClusterForNode,
    /// Like [`Cost::Cluster`]; the response lists what this node knows, and the request waits for no other.
    Listing,
    /// [`Cost::Listing`] for the frames and versions for which the function returns true, otherwise [`Cost::Request`].
    ListingIf(fn(&Bytes, i16) -> bool),
}
