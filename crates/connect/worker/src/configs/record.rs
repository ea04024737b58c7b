//! The records of the config topic, as Java writes them (Kafka: `KafkaConfigBackingStore`).

use klamm_base::base64;
use klamm_connect_api::Properties;
use serde_json::{Value, json};

use crate::job::Job;
use crate::options::TargetState;

/// Each record but the session key begins with the name of a connector or a logger. They have no `Debug` outside tests,
/// because they contain secrets.
#[derive(Clone, PartialEq)]
#[cfg_attr(test, derive(Debug))]
pub enum ConfigRecord {
    /// `None` deletes the connector.
    Connector(String, Option<Properties>),
    /// Takes effect with the next commit.
    Task(String, u32, Properties),
    /// With the number of tasks.
    Commit(String, u32),
    Target(String, Option<TargetState>),
    /// The producers of earlier tasks are fenced. With the number of tasks that may have producers from now on.
    Fenced(String, u32),
    Restart(String, Restart),
    SessionKey(SessionKey),
    LoggerLevel(String, String),
}

/// Which parts of a connector are restarted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Restart {
    pub includes_tasks: bool,
    pub is_only_failed: bool,
}

impl Restart {
    pub fn applies_to(self, job: &Job, has_failed: bool) -> bool {
        (self.includes_tasks || job.task.is_none()) && (has_failed || !self.is_only_failed)
    }
}

/// The key with which workers sign their requests to the leader.
#[derive(Clone, PartialEq)]
#[cfg_attr(test, derive(Debug))]
pub struct SessionKey {
    pub key: Vec<u8>,
    pub algorithm: String,
    pub created_ms: i64,
}

impl ConfigRecord {
    /// The records that replace the tasks of a connector.
    pub fn tasks(connector: &str, configs: &[Properties]) -> Vec<ConfigRecord> {
        let tasks = (0..)
            .zip(configs)
            .map(|(task, config)| ConfigRecord::Task(connector.to_owned(), task, config.clone()));
        tasks.chain([ConfigRecord::Commit(connector.to_owned(), configs.len() as u32)]).collect()
    }

    pub fn key(&self) -> String {
        match self {
            ConfigRecord::Connector(name, _) => format!("connector-{name}"),
            ConfigRecord::Task(name, task, _) => format!("task-{name}-{task}"),
            ConfigRecord::Commit(name, _) => format!("commit-{name}"),
            ConfigRecord::Target(name, _) => format!("target-state-{name}"),
            ConfigRecord::Fenced(name, _) => format!("tasks-fencing-{name}"),
            ConfigRecord::Restart(name, _) => format!("restart-connector-{name}"),
            ConfigRecord::SessionKey(_) => "session-key".to_owned(),
            ConfigRecord::LoggerLevel(name, _) => format!("logger-cluster-{name}"),
        }
    }

    pub fn value(&self) -> Option<String> {
        let value = match self {
            ConfigRecord::Connector(_, None) | ConfigRecord::Target(_, None) => return None,
            ConfigRecord::Connector(_, Some(config)) | ConfigRecord::Task(_, _, config) => {
                json!({"properties": config})
            }
            ConfigRecord::Commit(_, count) => json!({"tasks": count}),
            ConfigRecord::Target(_, Some(TargetState::Started)) => {
                json!({"state": "STARTED", "state.v2": "STARTED"})
            }
            ConfigRecord::Target(_, Some(TargetState::Paused)) => {
                json!({"state": "PAUSED", "state.v2": "PAUSED"})
            }
            ConfigRecord::Target(_, Some(TargetState::Stopped)) => {
                json!({"state": "PAUSED", "state.v2": "STOPPED"})
            }
            ConfigRecord::Fenced(_, count) => json!({"task-count": count}),
            ConfigRecord::Restart(_, restart) => {
                json!({"include-tasks": restart.includes_tasks, "only-failed": restart.is_only_failed})
            }
            ConfigRecord::SessionKey(SessionKey { key, algorithm, created_ms }) => {
                json!({"key": base64::encode(key), "algorithm": algorithm, "creation-timestamp": created_ms})
            }
            ConfigRecord::LoggerLevel(_, level) => json!({"level": level}),
        };
        Some(value.to_string())
    }

    /// `None` for a record that workers ignore: its key is unknown or its value malformed.
    pub fn decode(key: &str, value: Option<&[u8]>) -> Option<ConfigRecord> {
        let value: Value = value.map_or(Some(Value::Null), |bytes| serde_json::from_slice(bytes).ok())?;
        let after = |prefix: &str| key.strip_prefix(prefix).map(str::to_owned);
        let count = |field: &str| u32::try_from(value[field].as_u64()?).ok();
        Some(if let Some(name) = after("connector-") {
            ConfigRecord::Connector(name, if value.is_null() { None } else { Some(properties(&value)?) })
        } else if let Some(name) = after("target-state-") {
            ConfigRecord::Target(name, if value.is_null() { None } else { Some(target_state(&value)?) })
        } else if let Some(task) = after("task-") {
            let job = Job::parse_task(&task)?;
            ConfigRecord::Task(job.connector, job.task?, properties(&value)?)
        } else if let Some(name) = after("commit-") {
            ConfigRecord::Commit(name, count("tasks")?)
        } else if let Some(name) = after("tasks-fencing-") {
            ConfigRecord::Fenced(name, count("task-count")?)
        } else if let Some(name) = after("restart-connector-").filter(|_| value.is_object()) {
            let includes_tasks = value["include-tasks"] == true;
            let is_only_failed = value["only-failed"] == true;
            ConfigRecord::Restart(name, Restart { includes_tasks, is_only_failed })
        } else if let Some(name) = after("logger-cluster-") {
            ConfigRecord::LoggerLevel(name, value["level"].as_str()?.to_owned())
        } else {
            ConfigRecord::SessionKey(session_key(&value).filter(|_| key == "session-key")?)
        })
    }
}

/// Java's connectors may give their tasks nulls, which mean the same as missing settings.
fn properties(value: &Value) -> Option<Properties> {
    let mut properties = Properties::new();
    for (name, value) in value["properties"].as_object()? {
        properties.extend(value.as_str().map(|text| (name.clone(), text.to_owned())));
    }
    Some(properties)
}

fn target_state(value: &Value) -> Option<TargetState> {
    match value["state.v2"].as_str().or(value["state"].as_str())? {
        "STARTED" => Some(TargetState::Started),
        "PAUSED" => Some(TargetState::Paused),
        "STOPPED" => Some(TargetState::Stopped),
        _ => None,
    }
}

fn session_key(value: &Value) -> Option<SessionKey> {
    Some(SessionKey {
        key: base64::decode_as_java(value["key"].as_str()?)?,
        algorithm: value["algorithm"].as_str()?.to_owned(),
        created_ms: value["creation-timestamp"].as_i64()?,
    })
}
