//! What a release offers must work in every later one. These tests compare `klamm` and the two libraries with the lists
//! in `tests/offered`, whose README says how to extend them.

mod commands;
mod libraries;
mod node;
mod routes;
mod settings;

use serde_json::Value;

use crate::process::{Node, free_port, klamm};

/// A node of `klamm dev --test` with all its services.
struct Dev {
    /// Dropping it ends the node.
    process: Option<Node>,
    /// The line of JSON with its addresses.
    description: Value,
    /// The URL of its metrics and health checks.
    http_url: String,
}

impl Dev {
    fn start(options: &[&str]) -> Dev {
        let http = format!("127.0.0.1:{}", free_port());
        let mut command = klamm();
        command.args(["dev", "--test", "--console-port", "0", "--registry-port", "0", "--rest-port", "0"]);
        command.args(["--override", &format!("klamm.http.listener={http}")]).args(options);
        let mut process = Node::spawn(&mut command);
        let description = serde_json::from_str(&process.line_with("bootstrap_servers")).expect("JSON");
        Dev { process: Some(process), description, http_url: format!("http://{http}") }
    }

    fn address(&self, name: &str) -> &str {
        self.description[name].as_str().unwrap_or_else(|| panic!("{} has no {name}", self.description))
    }

    /// Runs one of Kafka's tools on this node. The words of `line` are separated by spaces.
    fn run(&self, line: &str) {
        let servers = ["--bootstrap-server", self.address("bootstrap_servers")];
        let output = klamm().args(line.split(' ')).args(servers).output().expect("the program runs");
        assert!(output.status.success(), "{line}: {output:?}");
    }
}

impl Drop for Dev {
    fn drop(&mut self) {
        // After a clean stop, the temporary directory is gone.
        self.process.take().map(Node::stop_and_read);
    }
}
