//! What background tasks tell a share consumer.

use super::acknowledgements::PartitionId;
use super::exchange::Response;
use crate::cluster::TopicsByName;
use crate::{ClientFault, Connection};

pub enum Event {
    /// The member's partitions.
    Assigned(Vec<PartitionId>),
    /// The heartbeats have ended: with a fault, or because the application has not polled.
    Left(Result<(), ClientFault>),
    Metadata(Result<TopicsByName, ClientFault>),
    /// The end of a session's request.
    Answered {
        node: i32,
        result: Result<(Connection, Response), ClientFault>,
    },
}
