//! The index or data stream of a topic: its name, its creation and its mapping.

use klamm_base::percent::encode_segment;
use klamm_connect_api::{Failure, Schema};
use klamm_http::Method::{Get, Put};
use serde_json::{Value as Json, json};
use tracing::info;

use super::cluster::Cluster;
use super::mapping::mapping;
use super::options::{DataStream, Destination, Options};
use super::outcome::ServerError;

const NAME_BYTES_MAX: usize = 255;
/// Above that of the servers' own templates.
const TEMPLATE_PRIORITY: u32 = 200;

/// What a record needs of its index.
#[derive(Clone, Copy)]
pub enum Need<'a> {
    /// A delete, which would otherwise create the index. The next document supplies the mapping.
    Existence,
    /// A document whose schema is ignored.
    AnyMapping,
    /// A document, with its schema if it has one.
    Mapping(Option<&'a Schema>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Missing,
    Unmapped,
    Mapped,
}

/// The name of the index, alias or data stream for a topic. A failure would concern all its records, so it is fatal.
pub fn name_of(topic: &str, destination: &Destination) -> Result<String, Failure> {
    let prefix = destination.data_stream.as_ref().and_then(|stream| stream.prefix.as_ref());
    let name = match destination.existing.iter().find(|(listed, _)| listed == topic) {
        Some((_, name)) => name.clone(),
        None if !destination.existing.is_empty() => {
            return Err(Failure::fatal(format!(
                "the topic {topic} is not in the list of existing resources"
            )));
        }
        None => prefix.map(|prefix| format!("{prefix}-")).unwrap_or_default() + &index_name(topic),
    };
    // Some of these would select several indices, or another API.
    let is_forbidden = |character: char| character.is_control() || r#"\/*?"<>| ,#:"#.contains(character);
    if ["", ".", ".."].contains(&name.as_str())
        || name.starts_with(['_', '-', '+'])
        || name.contains(is_forbidden)
    {
        return Err(Failure::fatal(format!(
            "{name:?} for the topic {topic:?} is not a valid index name; rename it with the transform RegexRouter"
        )));
    }
    Ok(name)
}

fn index_name(topic: &str) -> String {
    let name = topic.to_lowercase().replace(':', "_");
    let name = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
    match name.strip_prefix(['-', '_', '+']).unwrap_or(name) {
        dots @ ("." | "..") => dots.replace('.', "dot"),
        name => name.to_owned(),
    }
}

/// An index that is being prepared.
pub struct Index<'a> {
    pub name: &'a str,
    pub cluster: Cluster<'a>,
    pub options: &'a Options,
}

impl Index<'_> {
    /// Creates the index if it is missing, and its mapping if it has none. An existing mapping is never changed.
    pub async fn prepare(&self, need: Need<'_>) -> Result<(), Failure> {
        let prepare = async {
            let state = match self.state().await? {
                State::Missing => self.create(need).await?,
                state => state,
            };
            match need {
                Need::Mapping(schema) if state == State::Unmapped => self.put_mapping(schema).await,
                _ => Ok(()),
            }
        };
        prepare
            .await
            .map_err(|failure: Failure| failure.context(format!("cannot prepare the index {}", self.name)))
    }

    async fn state(&self) -> Result<State, Failure> {
        let is_mapped =
            |index: &Json| index["mappings"].as_object().is_some_and(|mapping| !mapping.is_empty());
        match self.cluster.call(Get, &self.path(""), None).await? {
            Ok(indices) if indices.as_object().is_some_and(|all| all.values().any(is_mapped)) => {
                Ok(State::Mapped)
            }
            Ok(_) => Ok(State::Unmapped),
            Err(error) if error.status == 404 => Ok(State::Missing),
            // Aiven's version 4 never reads an index, so its user may lack the permission.
            Err(error) if error.status == 403 && self.options.maps_at_creation => {
                Ok(if self.options.destination.existing.is_empty() { State::Missing } else { State::Mapped })
            }
            Err(error) => Err(error.failure()),
        }
    }

    async fn create(&self, need: Need<'_>) -> Result<State, Failure> {
        if !self.options.destination.existing.is_empty() {
            return Err(Failure::fatal(
                "it does not exist, and the settings say that it is not to be created",
            ));
        }
        info!("creating the index {}", self.name);
        if let Some(stream) = &self.options.destination.data_stream {
            return self.create_stream(stream).await;
        }
        let mapping = match need {
            Need::Mapping(schema) if self.options.maps_at_creation => Some(self.mapping(schema)?),
            Need::AnyMapping if self.options.maps_at_creation => Some(json!({ "dynamic": "true" })),
            _ => None,
        };
        let body = mapping.as_ref().map_or(json!({}), |mapping| json!({ "mappings": mapping }));
        self.put_unless_exists(&self.path(""), &body).await?;
        // A template may have supplied a mapping.
        if mapping.is_some() { Ok(State::Mapped) } else { self.state().await }
    }

    async fn create_stream(&self, stream: &DataStream) -> Result<State, Failure> {
        let own_template = format!("{}-connector-data-stream-template", self.name);
        let template =
            format!("/_index_template/{}", encode_segment(stream.template.as_ref().unwrap_or(&own_template)));
        let exists = match self.cluster.call(Get, &template, None).await? {
            Err(error) if error.status != 404 => return Err(error.failure()),
            response => response.is_ok(),
        };
        if !exists {
            let data_stream = json!({ "timestamp_field": { "name": stream.timestamp_field } });
            let body = json!({ "index_patterns": [self.name], "priority": TEMPLATE_PRIORITY, "data_stream": data_stream });
            self.put_unless_exists(&template, &body).await?;
        }
        let created =
            self.cluster.call(Put, &format!("/_data_stream/{}", encode_segment(self.name)), None).await?;
        match created {
            Ok(_) => Ok(State::Unmapped),
            Err(error) if exists_already(&error) => Ok(State::Mapped),
            Err(error) => Err(error.failure()),
        }
    }

    async fn put_mapping(&self, schema: Option<&Schema>) -> Result<(), Failure> {
        let response = self.cluster.call(Put, &self.path("/_mapping"), Some(&self.mapping(schema)?)).await?;
        response.map(drop).map_err(|error| error.failure())
    }

    async fn put_unless_exists(&self, path: &str, body: &Json) -> Result<(), Failure> {
        match self.cluster.call(Put, path, Some(body)).await? {
            Err(error) if !exists_already(&error) => Err(error.failure()),
            _ => Ok(()),
        }
    }

    fn mapping(&self, schema: Option<&Schema>) -> Result<Json, Failure> {
        let remedy = "the record has no schema to derive a mapping from; set schema.ignore=true, or create the mapping";
        let mut mapping = mapping(schema.ok_or_else(|| Failure::fatal(remedy))?);
        let properties = mapping.get_mut("properties").and_then(Json::as_object_mut);
        if let Some((properties, stream)) = properties.zip(self.options.destination.data_stream.as_ref()) {
            // The data stream has mapped it as a date.
            properties.remove(&stream.timestamp_field);
        }
        Ok(mapping)
    }

    fn path(&self, rest: &str) -> String {
        format!("/{}{rest}", encode_segment(self.name))
    }
}

fn exists_already(error: &ServerError) -> bool {
    error.kind == "resource_already_exists_exception" || error.reason.contains("already exists as")
}
