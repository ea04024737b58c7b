//! Runs `klamm dev`, and sends requests to its REST API with the client of the console's tests.

use serde_json::{Value, json};

pub use crate::console::harness::Api;
use crate::harness::Dev;

/// The longest wait of a `receive` that is expected to get a job.
pub const WAIT_MS: u32 = 20_000;

/// Starts nodes, and returns a client with all rights for each.
pub fn start(arguments: &[&str]) -> (Dev, Vec<Api>) {
    let mut dev = Dev::with_arguments(arguments);
    let line = dev.node.line_with("records and queues on ");
    let apis = line.split(' ').filter(|word| word.contains("://")).map(|url| dev.api().at(url)).collect();
    (dev, apis)
}

/// The status and the body of a response.
pub fn ask(api: &Api, method: &str, path: &str, body: &str) -> (u16, Value) {
    let answer = api.raw(method, path, body);
    (answer.status, serde_json::from_slice(&answer.body).unwrap_or_else(|_| panic!("{}", answer.text())))
}

#[derive(Clone)]
pub struct Queue {
    pub api: Api,
    pub path: String,
}

impl Queue {
    /// `name` is `topic/group`.
    pub fn named(api: &Api, name: &str) -> Queue {
        Queue { api: api.clone(), path: format!("/queues/{name}") }
    }

    pub fn create(api: &Api, name: &str, body: Value) -> Queue {
        let queue = Queue::named(api, name);
        api.raw("PUT", &queue.path, &body.to_string()).ok();
        queue
    }

    /// The same queue through another client.
    pub fn through(&self, api: &Api) -> Queue {
        Queue { api: api.clone(), path: self.path.clone() }
    }

    pub fn post(&self, verb: &str, body: Value) -> (u16, Value) {
        ask(&self.api, "POST", &format!("{}/{verb}", self.path), &body.to_string())
    }

    #[track_caller]
    pub fn ok(&self, verb: &str, body: Value) -> Value {
        let (status, response) = self.post(verb, body);
        assert_eq!(status, 200, "{verb}: {response}");
        response
    }

    /// Returns the message.
    #[track_caller]
    pub fn refused(&self, verb: &str, body: Value, expected: (u16, &str)) -> String {
        let (status, response) = self.post(verb, body);
        assert_eq!((status, response["error"].as_str().unwrap_or_default()), expected, "{verb}: {response}");
        response["message"].as_str().expect("a message").to_owned()
    }

    pub fn send(&self, value: Value) {
        self.ok("send", json!({"jobs": [{"value": value}]}));
    }

    #[track_caller]
    pub fn receive(&self, body: Value) -> Vec<Value> {
        self.ok("receive", body)["jobs"].as_array().expect("jobs").clone()
    }

    /// Waits for this number of jobs, and returns them sorted by partition and offset.
    #[track_caller]
    pub fn take(&self, count: usize, mut body: Value) -> Vec<Value> {
        let mut jobs = Vec::new();
        body["wait_ms"] = json!(WAIT_MS);
        while jobs.len() < count {
            body["max_jobs"] = json!(count - jobs.len());
            let more = self.receive(body.clone());
            assert!(!more.is_empty(), "only {} of {count} jobs", jobs.len());
            jobs.extend(more);
        }
        assert_eq!(jobs.len(), count);
        jobs.sort_by_key(|job| (job["partition"].as_i64(), job["offset"].as_i64()));
        jobs
    }

    /// Waits for a job, and locks it for an hour.
    #[track_caller]
    pub fn next(&self) -> Value {
        self.take(1, json!({"lock_ms": 3_600_000})).remove(0)
    }
}

/// The body with the receipts of these jobs.
pub fn receipts<'a>(jobs: impl IntoIterator<Item = &'a Value>) -> Value {
    json!({"receipts": Vec::from_iter(jobs.into_iter().map(|job| &job["receipt"]))})
}
