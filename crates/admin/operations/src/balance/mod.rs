//! Balancing, and the removal of brokers. Klamm's active controller does the work; these operations preview it, store the
//! request in settings, and read the progress.
//!
//! - `survey`: the cluster as the planner needs it; `preview`: a plan for people; `status`: the controller's progress
//! - `runs`, `decommission`, `directories`: changes; `majority`: whether the quorum needs a node that leaves
//! - `driver`: does the controller's work under Kafka's controller

mod decommission;
mod directories;
mod driver;
mod majority;
mod preview;
mod runs;
mod status;
mod survey;

pub use decommission::{Decommission, Recommission, Recommissioned};
pub use directories::{DirectoryProgress, directory_progress};
pub use driver::Driver;
pub use preview::{BalancePlan, BrokerPlan, DirectoryMove, PlannedMove, Share, preview};
pub use runs::{Control, ControlBalance, Controlled, StartBalance};
pub use status::{BalanceState, BalanceStatus, LeavingBroker, objections_to_stop, status};

/// Values of `klamm.balance.*`, by their full names.
pub type Overrides = std::collections::BTreeMap<String, String>;
