//! What background tasks tell a share consumer.

use super::acknowledgements::PartitionId;
use super::exchange::Response;
use crate::cluster::TopicsByName;
use crate::{ClientFault, Connection};

pub enum Event {
    /// The member has these partitions now.
    Assigned(Vec<PartitionId>),
    /// The heartbeats have ended: with a fault, or because the application has not polled.
    Left(Result<(), ClientFault>),
    /// The request for the metadata of the subscribed topics has ended.
    Metadata(Result<TopicsByName, ClientFault>),
    /// The request of the session with this node has ended.
    Answered { node: i32, result: Result<(Connection, Response), ClientFault> },
}
