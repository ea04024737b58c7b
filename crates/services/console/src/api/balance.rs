//! Balancing, and the removal of brokers.

use klamm_operations::Result;
use klamm_operations::balance::{
    self, BalancePlan, BalanceStatus, ControlBalance, Decommission, Overrides, Recommission, StartBalance,
};

use crate::routing::{Call, Method, Routes};

pub fn routes(api: &mut Routes) {
    api.get("/balance", "Show the progress of balancing and decommissioning", status);
    api.get("/balance/plan", "Show what balancing would move", plan);
    api.change::<StartBalance>(Method::Post, "/balance", "Even out replicas, leaders and disks");
    api.change::<ControlBalance>(Method::Post, "/balance/control", "Pause, resume or cancel balancing");
    api.change::<Decommission>(Method::Post, "/balance/decommission", "Empty brokers or a log directory");
    api.change::<Recommission>(
        Method::Post,
        "/balance/recommission",
        "Use a broker or a log directory again",
    );
}

async fn status(call: Call, (): ()) -> Result<BalanceStatus> {
    balance::status(call.cluster()).await
}

async fn plan(call: Call, (): ()) -> Result<BalancePlan> {
    balance::preview(call.cluster(), &Overrides::new()).await
}
