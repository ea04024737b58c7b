//! A controller as its configuration describes it.

use std::collections::BTreeMap;
use std::path::Path;

use klamm_base::Uuid;
use klamm_client_core::admin::quorum::ControllerEndpoint;
use klamm_config::Properties;

use klamm_tool_base::cluster::settings::load_properties;
use klamm_tool_base::command_line::exit::Exit;

const HINT: &str = "Is this a valid controller configuration file?";

fn get<'a>(properties: &'a Properties, name: &str) -> Option<&'a str> {
    properties.get(name).map(String::as_str)
}

/// `node.id`
///
/// # Errors
/// The end of the command: this is no controller's configuration.
pub fn id(properties: &Properties) -> Result<i32, Exit> {
    let text = get(properties, "node.id")
        .ok_or_else(|| Exit::line(format!("node.id not found in configuration file. {HINT}")))?;
    let id: i32 = text.trim().parse().map_err(|_| {
        let why = format!("For input string: \"{text}\"");
        klamm_tool_base::exception::Exception::new("java.lang.NumberFormatException", why)
    })?;
    if id < 0 {
        return Err(Exit::line(format!("node.id was negative in configuration file. {HINT}")));
    }
    if !get(properties, "process.roles").unwrap_or_default().contains("controller") {
        let why = format!("process.roles did not contain 'controller' in configuration file. {HINT}");
        return Err(Exit::line(why));
    }
    Ok(id)
}

/// Id of the directory with the metadata log.
///
/// # Errors
/// The end of the command: the directory is not formatted.
pub fn directory_id(properties: &Properties) -> Result<Uuid, Exit> {
    let directories =
        get(properties, "log.dirs").map(|dirs| dirs.trim().split(',').next().unwrap_or_default());
    let Some(directory) = get(properties, "metadata.log.dir").or(directories) else {
        return Err(Exit::line(format!("Neither metadata.log.dir nor log.dirs were found. {HINT}")));
    };
    let path = Path::new(directory).join("meta.properties");
    let meta = load_properties(&path.to_string_lossy())
        .map_err(|_| Exit::line(format!("Unable to read meta.properties from {directory}")))?;
    let id = get(&meta, "directory.id").and_then(|id| id.parse().ok());
    id.ok_or_else(|| Exit::line(format!("No directory id found in {directory}")))
}

/// Addresses of the controller's listeners, advertised ones first.
///
/// # Errors
/// The end of the command: a listener has no address.
pub fn endpoints(properties: &Properties) -> Result<Vec<ControllerEndpoint>, Exit> {
    let mut listeners = BTreeMap::new();
    for name in ["listeners", "advertised.listeners"] {
        for text in
            get(properties, name).unwrap_or_default().split(',').filter(|text| !text.trim().is_empty())
        {
            let endpoint = endpoint(text.trim()).ok_or_else(|| {
                let why = format!("Unable to parse {} to a broker endpoint", text.trim());
                klamm_tool_base::exception::Exception::new("org.apache.kafka.common.KafkaException", why)
            })?;
            listeners.insert(endpoint.listener.clone(), endpoint);
        }
    }
    let Some(names) = get(properties, "controller.listener.names") else {
        return Err(Exit::line(format!("controller.listener.names was not found. {HINT}")));
    };
    let find = |name: &str| {
        let name = name.to_uppercase();
        let found = listeners.get(&name).cloned();
        found.ok_or_else(|| {
            Exit::line(format!("Cannot find information about controller listener name: {name}"))
        })
    };
    names.split(',').map(find).collect()
}

/// Reads `CONTROLLER://host:9093`. Without a host it is `localhost`.
fn endpoint(text: &str) -> Option<ControllerEndpoint> {
    let (listener, address) = text.split_once("://")?;
    let (host, port) = address.rsplit_once(':')?;
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let host = if host.is_empty() { "localhost" } else { host };
    let listener = listener.to_uppercase();
    let host = host.to_owned();
    Some(ControllerEndpoint { listener, host, port: port.parse().ok()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn properties(entries: &[(&str, &str)]) -> Properties {
        entries.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn advertised_listeners_replace_others() {
        let found = endpoints(&properties(&[
            ("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"),
            ("advertised.listeners", "CONTROLLER://[::1]:9999"),
            ("controller.listener.names", "controller"),
        ]));
        let endpoint = ControllerEndpoint { listener: "CONTROLLER".into(), host: "::1".into(), port: 9999 };
        assert_eq!(found.expect("an address"), [endpoint]);
    }

    #[test]
    fn other_configurations_are_refused() {
        let refused = |entries: &[(&str, &str)]| match id(&properties(entries)) {
            Err(Exit::Line(line)) => line,
            other => panic!("{other:?}"),
        };
        assert!(refused(&[]).starts_with("node.id not found"));
        assert!(refused(&[("node.id", "-1")]).starts_with("node.id was negative"));
        assert!(
            refused(&[("node.id", "1"), ("process.roles", "broker")]).starts_with("process.roles did not")
        );
    }
}
