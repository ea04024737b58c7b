//! Sends requests to the console of `klamm dev`.
//!
//! ```ignore
//! let dev = Dev::start();
//! let api = dev.api(); // with --secure as the super user; `dev.api_of("app")` has no rights
//! api.post("/topics", json!({"name": "orders"})).ok();
//! eventually("the topic is listed", || api.get("/topics").ok()["total"] == 1);
//! assert_eq!(api.get("/topics/other").fault(404)["kind"], "not_found");
//! ```

mod api;
mod document;

use std::path::PathBuf;

use klamm_client_core::{Address, Cluster, ClusterOptions, Security, properties};
use serde_json::json;

use crate::harness::Dev;
use crate::process::klamm;
pub use api::Api;

impl Dev {
    /// A file in the data directory, such as `client.properties`.
    pub fn data_file(&self, name: &str) -> PathBuf {
        self.dir().join(name)
    }

    /// The first node's API, with all rights.
    pub fn api(&self) -> Api {
        if self.is_secure() { self.api_of("admin") } else { self.anonymous() }
    }

    /// With `--secure`: the API as `admin` or `app`.
    pub fn api_of(&self, user: &str) -> Api {
        self.anonymous().with_password(user, &self.password(user))
    }

    /// A client with the cookie of a new session.
    pub fn log_in(&self, user: &str, password: &str) -> Api {
        let login = self.anonymous().post("/session", json!({"user": user, "password": password}));
        assert_eq!(login.ok()["user"], user);
        let cookie = login.field("set-cookie").and_then(|field| field.split(';').next());
        self.anonymous().with("cookie", cookie.expect("a cookie"))
    }

    pub fn anonymous(&self) -> Api {
        Api::new(&self.consoles[0], self.is_secure().then(|| self.data_file("ca.pem")))
    }

    pub fn password(&self, user: &str) -> String {
        self.properties("klamm-secrets.properties")[&format!("{user}.password")].clone()
    }

    /// A client with all rights. It must be used on one runtime.
    pub fn cluster(&self) -> Cluster {
        let address = |text: &str| {
            let (host, port) = text.rsplit_once(':').expect("host:port");
            Address::new(host, port.parse().expect("a port"))
        };
        let security = self.is_secure().then(|| Security::take(&mut self.properties("client.properties")));
        let options = ClusterOptions::new(self.bootstrap.split(',').map(address).collect());
        Cluster::with_security(options, security.transpose().expect("valid settings").unwrap_or_default())
    }

    /// Runs a tool such as `kafka-acls` with all rights, and returns its output. `input` is its standard input.
    pub fn tool(&self, arguments: &[&str], input: &str) -> String {
        let mut command = klamm();
        command.args(arguments).args(["--bootstrap-server", &self.bootstrap]);
        if self.is_secure() {
            command.arg("--command-config").arg(self.data_file("client.properties"));
        }
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&file, input).expect("the input is written");
        let output = command.stdin(file.reopen().expect("the input")).output().expect("the program runs");
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    fn is_secure(&self) -> bool {
        self.data_file("ca.pem").exists()
    }

    fn properties(&self, name: &str) -> std::collections::BTreeMap<String, String> {
        properties::parse_properties(&std::fs::read(self.data_file(name)).expect(name)).expect("properties")
    }
}
