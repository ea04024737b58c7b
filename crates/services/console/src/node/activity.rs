//! What a node is doing.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The requests, connections and resources of a node.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Activity {
    pub node_id: i32,
    /// The version of Klamm.
    pub version: String,
    pub uptime_ms: i64,
    /// Time that rates and latencies cover: 30 to 60 seconds while this is requested regularly. The first request
    /// after a pause covers the whole pause.
    pub window_ms: i64,
    /// The APIs with requests in the window or waiting ones, the most frequent first.
    pub requests: Vec<ApiActivity>,
    pub listeners: Vec<ListenerActivity>,
    /// Number of fetch sessions.
    pub fetch_sessions: usize,
    /// Number of partitions in them.
    pub fetch_session_partitions: usize,
    /// Memory of the clients' requests and responses in progress.
    pub buffer_bytes: usize,
    /// Null on systems without `/proc`, as are `cpu_cores_used` and `open_files`.
    pub resident_bytes: Option<u64>,
    /// CPU time per time in the window.
    pub cpu_cores_used: Option<f64>,
    /// Number of cores that the node can use.
    pub cpu_cores: usize,
    /// Number of open file descriptors.
    pub open_files: Option<usize>,
    /// Maximum number of open file descriptors.
    pub open_files_max: Option<u64>,
}

/// The requests of one API.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ApiActivity {
    /// Kafka's name. Fetch includes the requests of other nodes.
    pub api: String,
    pub per_second: f64,
    /// A response can have an error for each partition.
    pub errors_per_second: f64,
    /// Median time until the response, including the wait for records or replicas; null without responses.
    pub median_ms: Option<f64>,
    /// 99th percentile of that time.
    pub p99_ms: Option<f64>,
    /// Number of requests that wait now.
    pub waiting: usize,
    /// Age of the oldest of them.
    pub longest_wait_ms: Option<i64>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ListenerActivity {
    pub name: String,
    /// Number of open connections.
    pub connections: usize,
    /// Number of connections since the start.
    pub accepted: u64,
    /// Number of connections that were refused because of `max.connections.per.ip`.
    pub refused: u64,
}
