//! The records of the config topic, as Java writes them (Kafka: `KafkaConfigBackingStore`).

use klamm_base::base64;
use klamm_connect_api::Properties;
use serde_json::{Value, json};

use crate::job::Job;
use crate::options::TargetState;

/// Each record but the session key begins with the name of a connector or a logger. They have no `Debug`
/// outside tests, because they contain secrets.
#[derive(Clone, PartialEq)]
#[cfg_attr(test, derive(Debug))]
pub enum ConfigRecord {
    /// `None` deletes the connector.
    Connector(String, Option<Properties>),
    /// The configuration of one task. It takes effect with the connector's next commit.
    Task {
        connector: String,
        task: u32,
        config: Properties,
    },
    /// Replaces the connector's tasks with this number of tasks, whose records precede it.
    Commit(String, u32),
    /// The state that the user wants for the connector. `None` removes it, when the connector is deleted.
    Target(String, Option<TargetState>),
    /// The producers of earlier tasks are fenced. The number is that of the tasks that may have producers
    /// from now on.
    Fenced(String, u32),
    Restart(String, Restart),
    SessionKey(SessionKey),
    /// Asks all workers to set the logger to this level.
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
        let includes_job = self.includes_tasks || job.task.is_none();
        let includes_state = has_failed || !self.is_only_failed;
        includes_job && includes_state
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
        let mut records = Vec::new();
        for (task, config) in (0..).zip(configs) {
            records.push(ConfigRecord::Task {
                connector: connector.to_owned(),
                task,
                config: config.clone(),
            });
        }
        records.push(ConfigRecord::Commit(connector.to_owned(), configs.len() as u32));
        records
    }

    pub fn key(&self) -> String {
        match self {
            ConfigRecord::Connector(name, _) => format!("connector-{name}"),
            ConfigRecord::Task { connector, task, .. } => format!("task-{connector}-{task}"),
            ConfigRecord::Commit(name, _) => format!("commit-{name}"),
            ConfigRecord::Target(name, _) => format!("target-state-{name}"),
            ConfigRecord::Fenced(name, _) => format!("tasks-fencing-{name}"),
            ConfigRecord::Restart(name, _) => format!("restart-connector-{name}"),
            ConfigRecord::SessionKey(_) => "session-key".to_owned(),
            ConfigRecord::LoggerLevel(name, _) => format!("logger-cluster-{name}"),
        }
    }

    /// `None` is a tombstone.
    pub fn value(&self) -> Option<String> {
        let value = match self {
            ConfigRecord::Connector(_, None) | ConfigRecord::Target(_, None) => return None,
            ConfigRecord::Connector(_, Some(config)) | ConfigRecord::Task { config, .. } => {
                json!({"properties": config})
            }
            ConfigRecord::Commit(_, count) => json!({"tasks": count}),
            ConfigRecord::Target(_, Some(TargetState::Started)) => {
                json!({"state": "STARTED", "state.v2": "STARTED"})
            }
            ConfigRecord::Target(_, Some(TargetState::Paused)) => {
                json!({"state": "PAUSED", "state.v2": "PAUSED"})
            }
            // Older workers read only `state`, and do not know STOPPED (KIP-875).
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
        let value: Value = match value {
            Some(bytes) => serde_json::from_slice(bytes).ok()?,
            None => Value::Null,
        };
        let name_after = |prefix: &str| key.strip_prefix(prefix).map(str::to_owned);
        let count = |field: &str| u32::try_from(value[field].as_u64()?).ok();
        if let Some(name) = name_after("connector-") {
            let config = if value.is_null() { None } else { Some(properties(&value)?) };
            return Some(ConfigRecord::Connector(name, config));
        }
        if let Some(name) = name_after("target-state-") {
            let state = if value.is_null() { None } else { Some(target_state(&value)?) };
            return Some(ConfigRecord::Target(name, state));
        }
        if let Some(name) = name_after("task-") {
            let Job { connector, task } = Job::parse_task(&name)?;
            return Some(ConfigRecord::Task { connector, task: task?, config: properties(&value)? });
        }
        if let Some(name) = name_after("commit-") {
            return Some(ConfigRecord::Commit(name, count("tasks")?));
        }
        if let Some(name) = name_after("tasks-fencing-") {
            return Some(ConfigRecord::Fenced(name, count("task-count")?));
        }
        if let Some(name) = name_after("restart-connector-") {
            return Some(ConfigRecord::Restart(name, restart(&value)?));
        }
        if let Some(name) = name_after("logger-cluster-") {
            return Some(ConfigRecord::LoggerLevel(name, value["level"].as_str()?.to_owned()));
        }
        if key == "session-key" {
            return Some(ConfigRecord::SessionKey(session_key(&value)?));
        }
        None
    }
}

/// Java's connectors may give their tasks nulls, which mean the same as missing settings.
fn properties(value: &Value) -> Option<Properties> {
    let mut properties = Properties::new();
    for (name, value) in value["properties"].as_object()? {
        if let Some(text) = value.as_str() {
            properties.insert(name.clone(), text.to_owned());
        }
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

/// A flag that is missing counts as false.
fn restart(value: &Value) -> Option<Restart> {
    if !value.is_object() {
        return None;
    }
    let includes_tasks = value["include-tasks"] == true;
    let is_only_failed = value["only-failed"] == true;
    Some(Restart { includes_tasks, is_only_failed })
}

fn session_key(value: &Value) -> Option<SessionKey> {
    Some(SessionKey {
        key: base64::decode_as_java(value["key"].as_str()?)?,
        algorithm: value["algorithm"].as_str()?.to_owned(),
        created_ms: value["creation-timestamp"].as_i64()?,
    })
}
