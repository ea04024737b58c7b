//! Reads a connector from Strimzi's resource `KafkaConnector`. Errors quote no values, which may be secrets.
//!
//! - `yaml`: documents and mappings

#[cfg(test)]
mod tests;
mod yaml;

use klamm_java::properties::Properties;
use yaml::Entry;

const KIND: &str = "KafkaConnector";

/// The state in which a connector begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Running,
    Paused,
    Stopped,
}

/// The content of a resource.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct KafkaConnector {
    pub name: String,
    /// With `name`, `connector.class` and `tasks.max`.
    pub config: Properties,
    pub state: Option<State>,
}

/// Whether a text has a resource of Kubernetes. Such a text would also be valid as properties.
pub fn is_resource(text: &str) -> bool {
    let text = text.trim_start_matches('\u{feff}');
    let has_key = |key: &str| text.lines().any(|line| line.starts_with(key));
    has_key("kind:") && (has_key("apiVersion:") || has_key("spec:"))
}

/// Reads the only `KafkaConnector` among the documents of a text.
///
/// # Errors
/// There is none or more than one, or it is malformed.
pub fn parse(text: &str) -> Result<KafkaConnector, String> {
    let mut connectors = Vec::new();
    for entries in yaml::documents(text.trim_start_matches('\u{feff}'))? {
        if let Ok(kind) = find(&entries, "kind")
            && kind.text()? == KIND
        {
            connectors.push(connector(&entries)?);
        }
    }
    match connectors.len() {
        1 => Ok(connectors.remove(0)),
        0 => Err(format!("the YAML has no resource of the kind {KIND}")),
        count => Err(format!("the YAML has {count} connectors; put each into a file of its own")),
    }
}

fn connector(resource: &[Entry]) -> Result<KafkaConnector, String> {
    let metadata = find(resource, "metadata")?.entries()?;
    let name = find(metadata, "name")?.text()?;
    let mut config = Properties::new();
    // These replace the same settings in `config`.
    let mut of_resource = vec![("name", name.clone())];
    let mut state = None;
    for entry in find(resource, "spec")?.entries()? {
        match &*entry.key {
            "class" => of_resource.push(("connector.class", entry.text()?)),
            "tasksMax" => of_resource.push(("tasks.max", entry.text()?)),
            "version" => of_resource.push(("connector.plugin.version", entry.text()?)),
            "config" => {
                for setting in entry.entries()? {
                    config.insert(setting.key.to_string(), setting.text()?);
                }
            }
            "state" => state = Some(parse_state(entry)?),
            // `state` has replaced this field, and takes precedence.
            "pause" => state = state.or(Some(parse_pause(entry)?)),
            // These instruct Strimzi's operator, and never reach a worker.
            "autoRestart" | "listOffsets" | "alterOffsets" => {}
            _ => return Err(entry.fault("is not a field of spec; settings belong below config")),
        }
    }
    config.extend(of_resource.into_iter().map(|(setting, value)| (setting.to_owned(), value)));
    Ok(KafkaConnector { name, config, state })
}

fn parse_state(entry: &Entry) -> Result<State, String> {
    match entry.text()?.as_str() {
        "running" => Ok(State::Running),
        "paused" => Ok(State::Paused),
        "stopped" => Ok(State::Stopped),
        _ => Err(entry.fault("must be running, paused or stopped")),
    }
}

fn parse_pause(entry: &Entry) -> Result<State, String> {
    match entry.text()?.to_ascii_lowercase().as_str() {
        "true" => Ok(State::Paused),
        "false" => Ok(State::Running),
        _ => Err(entry.fault("must be true or false")),
    }
}

fn find<'a>(entries: &'a [Entry], key: &str) -> Result<&'a Entry, String> {
    entries.iter().find(|entry| &*entry.key == key).ok_or_else(|| format!("the {KIND} has no {key}"))
}
