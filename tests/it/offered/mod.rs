//! What a release offers must work in every later one. These tests compare `klamm` and the two libraries with the lists
//! in `tests/offered`, whose README says how to extend them.

mod commands;
mod libraries;
mod node;
mod routes;
mod settings;

use crate::dev::harness::TestCluster;
use crate::process::{free_port, klamm};

/// Starts `klamm dev --test` with all its services. Also returns the URL of its metrics and health checks.
fn start(options: &[&str]) -> (TestCluster, String) {
    let http = format!("127.0.0.1:{}", free_port());
    let mut command = klamm();
    command.args(["dev", "--test", "--console-port", "0", "--registry-port", "0", "--rest-port", "0"]);
    command.args(["--override", &format!("klamm.http.listener={http}")]).args(options);
    (TestCluster::spawn(&mut command), format!("http://{http}"))
}
