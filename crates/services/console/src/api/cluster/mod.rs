//! The cluster and its nodes.
//!
//! - `overview`: state and problems; `history`: throughput and disks over time
//! - `local`: what only this node knows; `peers`: the same from the consoles of other nodes

mod history;
mod local;
mod overview;
mod peers;

use crate::routing::Routes;

pub fn routes(api: &mut Routes) {
    api.get("/cluster", "Describe the cluster and its problems", overview::overview);
    api.get("/cluster/summary", "Describe the cluster without waiting for other nodes", overview::summary);
    api.get("/cluster/history", "Get the throughput of the last hour and the disk usage", history::history);
    api.get("/cluster/consoles", "List the consoles of the running brokers", peers::consoles);
    api.get("/nodes/{id}", "Describe the log directories and features of a broker", overview::broker);
    api.get(
        "/nodes/{id}/activity",
        "Get the requests, connections and resources of a broker",
        peers::activity,
    );
    api.get("/local/history", "Get the samples of the console's own node", local::history);
    api.get("/local/activity", "Get the activity of the console's own node", local::activity);
    api.get("/local/logs", "List the recent log lines of the console's own node", local::logs);
}
