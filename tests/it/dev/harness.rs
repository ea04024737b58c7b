//! Starts `klamm dev --test`, and calls its control API.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use crate::process::{klamm, run};

pub struct TestCluster {
    pub process: Child,
    pub description: Value,
}

impl TestCluster {
    pub fn start(flags: &[&str]) -> TestCluster {
        TestCluster::spawn(klamm().args(["dev", "--test"]).args(flags))
    }

    pub fn spawn(command: &mut Command) -> TestCluster {
        let mut process = command.stdout(Stdio::piped()).spawn().expect("the program runs");
        let mut line = String::new();
        BufReader::new(process.stdout.take().expect("a pipe")).read_line(&mut line).expect("text");
        TestCluster { process, description: serde_json::from_str(&line).expect(&line) }
    }

    pub fn field(&self, name: &str) -> &str {
        self.description[name].as_str().expect(name)
    }

    pub fn call(&self, method: &str, path: &str) -> (u16, String) {
        request(method, &format!("{}{path}", self.field("control_url")))
    }

    pub fn get(&self, path: &str) -> Value {
        self.succeed("GET", path)
    }

    pub fn post(&self, path: &str) -> Value {
        self.succeed("POST", path)
    }

    fn succeed(&self, method: &str, path: &str) -> Value {
        let (status, text) = self.call(method, path);
        assert_eq!(status, 200, "{path}: {text}{}", self.call("GET", "/logs").1);
        serde_json::from_str(&text).expect("JSON")
    }

    /// Runs one of Kafka's tools with this cluster. The words of `line` are separated by spaces.
    pub fn tool(&self, line: &str) {
        let servers = ["--bootstrap-server", self.field("bootstrap_servers")];
        let output = klamm().args(line.split(' ')).args(servers).output().expect("the program runs");
        assert!(output.status.success(), "{line}: {output:?}");
    }

    /// Runs a command of `klamm` with this cluster, and returns its output.
    pub fn client(&self, line: &str) -> String {
        let words: Vec<&str> = line.split(' ').chain(["-b", self.field("bootstrap_servers")]).collect();
        let output = run(&words);
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).expect("text")
    }
}

impl Drop for TestCluster {
    fn drop(&mut self) {
        if matches!(self.process.try_wait(), Ok(None)) {
            signal("TERM", &self.process.id().to_string());
            let _ = self.process.wait();
        }
    }
}

/// Returns the status and the body.
pub fn request(method: &str, url: &str) -> (u16, String) {
    let agent = ureq::Agent::config_builder().proxy(None).http_status_as_error(false).build().new_agent();
    let request = ureq::http::Request::builder().method(method).uri(url).body(()).expect("a valid URL");
    let mut response = agent.run(request).expect("a response");
    (response.status().as_u16(), response.body_mut().read_to_string().expect("text"))
}

/// A negative `target` is a process group.
pub fn signal(name: &str, target: &str) {
    assert!(Command::new("kill").args(["-s", name, "--", target]).status().expect("kill runs").success());
}
