//! Reassignments of partitions, and their throttle.

use klamm_operations::Result;
use klamm_operations::reassignments::{
    self, CancelReassignments, ReassignmentList, ReassignmentQuery, RemoveThrottle, SetThrottle,
    StartReassignment,
};

use crate::routing::{Call, Method, Routes};

pub fn routes(api: &mut Routes) {
    api.get("/reassignments", "List the running reassignments with their progress", list);
    api.change::<StartReassignment>(Method::Post, "/reassignments", "Move replicas to other brokers");
    api.change::<CancelReassignments>(Method::Post, "/reassignments/cancel", "Cancel reassignments");
    api.change::<SetThrottle>(Method::Put, "/reassignments/throttle", "Throttle the running reassignments");
    api.change::<RemoveThrottle>(
        Method::Delete,
        "/reassignments/throttle",
        "Remove all throttles of replication",
    );
}

async fn list(call: Call, query: ReassignmentQuery) -> Result<ReassignmentList> {
    reassignments::list(call.cluster(), &query).await
}
