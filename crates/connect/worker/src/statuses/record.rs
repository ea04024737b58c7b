//! The records of the status topic, as Java writes them (Kafka: `KafkaStatusBackingStore`).

use klamm_connect_runtime::State;
use serde_json::{Value, json};

use crate::job::Job;

/// What a worker has reported about a connector or a task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    pub state: State,
    /// The last error.
    pub trace: Option<String>,
    pub worker_id: String,
    pub generation: i32,
    /// The version of the plug-in.
    pub version: Option<String>,
    /// Java's workers read a status as a map, and ignore this field and the next.
    pub warnings: Vec<String>,
    pub progress: Vec<String>,
}

/// How a worker has learnt that a connector uses a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Discovery {
    /// The task that has used the topic.
    pub task: u32,
    pub time_ms: i64,
}

/// `None` removes a status or a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StatusRecord {
    Job(Job, Option<Status>),
    /// A connector uses a topic.
    Topic {
        connector: String,
        topic: String,
        found: Option<Discovery>,
    },
}

impl StatusRecord {
    pub fn key(&self) -> String {
        match self {
            StatusRecord::Job(job, _) if job.task.is_some() => format!("status-task-{job}"),
            StatusRecord::Job(job, _) => format!("status-connector-{job}"),
            StatusRecord::Topic { connector, topic, .. } => {
                format!("status-topic-{topic}:connector-{connector}")
            }
        }
    }

    /// `None` is a tombstone.
    pub fn value(&self) -> Option<String> {
        let value = match self {
            StatusRecord::Job(_, status) => {
                let Status { state, trace, worker_id, generation, version, warnings, progress } =
                    status.as_ref()?;
                let mut value = json!({
                    "state": state.name(), "trace": trace, "worker_id": worker_id,
                    "generation": generation, "version": version,
                });
                for (field, messages) in [("warnings", warnings), ("progress", progress)] {
                    if !messages.is_empty() {
                        value[field] = json!(messages);
                    }
                }
                value
            }
            StatusRecord::Topic { connector, topic, found } => {
                let Discovery { task, time_ms } = found.as_ref()?;
                json!({"topic": {"name": topic, "connector": connector, "task": task, "discoverTimestamp": time_ms}})
            }
        };
        Some(value.to_string())
    }

    /// `None` for a record that workers ignore: its key is unknown or its value malformed.
    pub fn decode(key: &str, value: Option<&[u8]>) -> Option<StatusRecord> {
        let value: Value = match value {
            Some(bytes) => serde_json::from_slice(bytes).ok()?,
            None => Value::Null,
        };
        if let Some(names) = key.strip_prefix("status-topic-") {
            let (topic, connector) = names.split_once(":connector-")?;
            let found = if value.is_null() { None } else { Some(discovery(&value["topic"])?) };
            return Some(StatusRecord::Topic {
                connector: connector.to_owned(),
                topic: topic.to_owned(),
                found,
            });
        }
        let job = match key.strip_prefix("status-connector-") {
            Some(name) => Job::connector(name),
            None => Job::parse_task(key.strip_prefix("status-task-")?)?,
        };
        let reported = if value.is_null() { None } else { Some(status(&value)?) };
        Some(StatusRecord::Job(job, reported))
    }
}

fn discovery(topic: &Value) -> Option<Discovery> {
    let task = u32::try_from(topic["task"].as_u64()?).ok()?;
    let time_ms = topic["discoverTimestamp"].as_i64()?;
    Some(Discovery { task, time_ms })
}

fn status(value: &Value) -> Option<Status> {
    let text = |field: &str| value[field].as_str().map(str::to_owned);
    let texts = |field: &str| {
        let items = value[field].as_array().into_iter().flatten();
        items.filter_map(Value::as_str).map(str::to_owned).collect()
    };
    Some(Status {
        state: State::ALL.into_iter().find(|state| value["state"] == state.name())?,
        trace: text("trace"),
        worker_id: text("worker_id")?,
        generation: value["generation"].as_i64()?.try_into().ok()?,
        version: text("version"),
        warnings: texts("warnings"),
        progress: texts("progress"),
    })
}
