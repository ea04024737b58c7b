//! Reads the properties of workers and connectors. Errors are whole lines.

use std::collections::BTreeMap;
use std::path::Path;

use klamm_config::{Properties, parse_properties};
use klamm_connect_worker::{NewConnector, TargetState};
use klamm_process::variables::service_properties;
use klamm_strimzi::{self as strimzi, KafkaConnector};

use crate::arguments::Overrides;
use crate::debezium_image;

/// The properties of a file, or else of the variables of Confluent's and Debezium's images.
pub fn worker(
    file: Option<&Path>,
    overrides: &Overrides,
    variables: &BTreeMap<String, String>,
) -> Result<Properties, String> {
    let mut merged = match file {
        Some(file) => properties(file)?,
        None => service_properties(variables, "CONNECT_"),
    };
    let mut own = merged.clone();
    own.extend(overrides.pairs.iter().cloned());
    if file.is_none() && debezium_image::is_used(variables, &own) {
        debezium_image::apply(variables, &mut merged)?;
    }
    merged.extend(overrides.pairs.iter().cloned());
    if file.is_none() && merged.is_empty() {
        let line = "name the worker's properties file, or set CONNECT_BOOTSTRAP_SERVERS and other variables";
        return Err(line.to_owned());
    }
    Ok(merged)
}

pub fn properties(file: &Path) -> Result<Properties, String> {
    parse_properties(&read(file)?).map_err(|fault| format!("{}: {fault}", file.display()))
}

/// A connector from a file of properties, JSON or Strimzi's YAML.
pub fn connector(file: &Path) -> Result<NewConnector, String> {
    parse_connector(&read(file)?).map_err(|cause| format!("{}: {cause}", file.display()))
}

fn parse_connector(text: &[u8]) -> Result<NewConnector, String> {
    let without_byte_order_mark = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
    let is_json = without_byte_order_mark.trim_ascii_start().starts_with(b"{");
    if is_json {
        return NewConnector::from_json(text);
    }
    if let Ok(yaml) = str::from_utf8(text)
        && strimzi::is_resource(yaml)
    {
        return strimzi::parse(yaml).map(of_resource);
    }
    let config = parse_properties(text).map_err(|fault| fault.to_string())?;
    let name = config.get("name").ok_or("the connector has no name; add a line name=...")?;
    let name = name.trim().to_owned();
    Ok(NewConnector { name, config, initial_state: None })
}

fn of_resource(KafkaConnector { name, config, state }: KafkaConnector) -> NewConnector {
    let initial_state = state.map(|state| match state {
        strimzi::State::Running => TargetState::Started,
        strimzi::State::Paused => TargetState::Paused,
        strimzi::State::Stopped => TargetState::Stopped,
    });
    NewConnector { name, config, initial_state }
}

fn read(file: &Path) -> Result<Vec<u8>, String> {
    std::fs::read(file).map_err(|error| format!("cannot read {}: {error}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connector_is_read_from_properties_and_from_both_kinds_of_json() {
        for text in [
            "\u{feff}name = a \r\ntasks.max=2\r\n",
            "\u{feff}\r\n{\"name\": \"a\", \"tasks.max\": \"2\"}",
            r#"{"name": "a", "config": {"tasks.max": 2}}"#,
            "kind: KafkaConnector\nmetadata:\n  name: a\nspec:\n  tasksMax: 2",
        ] {
            let connector = parse_connector(text.as_bytes()).expect(text);
            assert_eq!((&*connector.name, &*connector.config["tasks.max"]), ("a", "2"), "{text}");
        }
        assert!(parse_connector(b"tasks.max=2").is_err_and(|line| line.contains("no name")));
    }

    #[test]
    fn the_variables_of_debeziums_image_have_its_defaults() {
        let read = |text: &str| {
            worker(None, &Overrides { pairs: vec![] }, &parse_properties(text.as_bytes()).unwrap())
        };
        let found = read(
            "BOOTSTRAP_SERVERS=a:1\nCONFIG_STORAGE_TOPIC=c\nCONNECT_OFFSET_STORAGE_REPLICATION_FACTOR=3",
        )
        .unwrap();
        let names = [
            "bootstrap.servers",
            "group.id",
            "config.storage.replication.factor",
            "offset.storage.replication.factor",
        ];
        assert_eq!(names.map(|name| found[name].as_str()), ["a:1", "1", "1", "3"]);
        assert!(read("CONFIG_STORAGE_TOPIC=c\nCONNECT_KEY_CONVERTER=Avro").unwrap_err().contains("ignores"));
        assert_eq!(
            read("CONNECT_BOOTSTRAP_SERVERS=a:1\nBOOTSTRAP_SERVERS=b:1\nGROUP_ID=100").unwrap().len(),
            1
        );
    }

    #[test]
    fn stray_variables_do_not_select_debeziums_image() {
        let overrides = Overrides { pairs: vec![("bootstrap.servers".to_owned(), "a:1".to_owned())] };
        for stray in ["BOOTSTRAP_SERVERS=b:1", "BOOTSTRAP_SERVERS=b:1\nCONFIG_STORAGE_TOPIC=d"] {
            let text = format!("CONNECT_GROUP_ID=g\nCONNECT_CONFIG_STORAGE_TOPIC=c\n{stray}");
            let variables = parse_properties(text.as_bytes()).unwrap();
            assert_eq!(worker(None, &overrides, &variables).unwrap().len(), 3);
        }
    }

    #[test]
    fn variables_count_only_without_a_file() {
        let variables = parse_properties(b"CONNECT_GROUP_ID=a\nCONNECT_SERVICE_HOST=b").unwrap();
        let (none, file) = (Overrides { pairs: vec![] }, tempfile::NamedTempFile::new().unwrap());
        assert_eq!(worker(None, &none, &variables), Ok(parse_properties(b"group.id=a").unwrap()));
        assert_eq!(worker(Some(file.path()), &none, &variables), Ok(Properties::new()));
        assert!(worker(None, &none, &BTreeMap::new()).is_err());
    }
}
