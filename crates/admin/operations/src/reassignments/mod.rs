//! Moves of partitions between brokers.
//!
//! - `list`: the running ones with their progress
//! - `start`, `cancel`: changes; `moves`: their outcome; `plan`: chooses the brokers; `throttle`: limits the traffic

mod cancel;
mod list;
mod moves;
mod plan;
mod start;
mod throttle;

pub use cancel::CancelReassignments;
pub use list::{BrokerThrottle, ReassignmentList, ReassignmentQuery, ReassignmentSort, RunningMove, list};
pub use moves::{Move, Moves, verify};
pub use start::StartReassignment;
pub use throttle::{RemoveThrottle, SetThrottle, Throttled};
