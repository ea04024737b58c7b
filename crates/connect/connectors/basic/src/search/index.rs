//! The index or data stream of a topic: its name, its creation and its mapping.

use klamm_base::percent::encode_segment;
use klamm_connect_api::{Failure, Schema};
use klamm_http::Method::{Get, Put};
use serde_json::{Value as Json, json};
use tracing::info;

use super::cluster::Cluster;
use super::mapping::mapping;
use super::options::{DataStream, Destination, Options, Types};
use super::outcome::ServerError;

const NAME_BYTES_MAX: usize = 255;
/// The priority of the index templates that the task creates. It is above that of the servers' own templates.
const TEMPLATE_PRIORITY: u32 = 200;

/// What a record needs of its index.
#[derive(Clone, Copy)]
pub enum Need<'a> {
    /// A delete needs only that the index exists; the server would otherwise create it. The next document
    /// supplies the mapping.
    Existence,
    /// A document whose schema is ignored needs no particular mapping.
    AnyMapping,
    /// Any other document needs a mapping. A missing one is derived from this schema, if the record has one.
    Mapping(Option<&'a Schema>, Types),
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
    let mut names = destination.existing.iter().chain(&destination.renamed);
    let name = match names.find(|(listed, _)| listed == topic) {
        Some((_, name)) => name.clone(),
        None if !destination.existing.is_empty() => {
            return Err(Failure::fatal(format!(
                "the topic {topic} is not in the list of existing resources"
            )));
        }
        None => match prefix {
            Some(prefix) => format!("{prefix}-{}", index_name(topic)),
            None => index_name(topic),
        },
    };
    if !is_valid_name(&name) {
        return Err(Failure::fatal(format!(
            "{name:?} for the topic {topic:?} is not a valid index name; rename it with the transform RegexRouter"
        )));
    }
    Ok(name)
}

/// Some of the forbidden names would select several indices, or another API.
fn is_valid_name(name: &str) -> bool {
    let is_forbidden = |character: char| character.is_control() || r#"\/*?"<>| ,#:"#.contains(character);
    let is_reserved = ["", ".", ".."].contains(&name);
    let has_forbidden_start = name.starts_with(['_', '-', '+']);
    !is_reserved && !has_forbidden_start && !name.contains(is_forbidden)
}

/// Adapts the name of a topic to the rules for the names of indices.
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
        let outcome = self.create_and_map(need).await;
        outcome.map_err(|failure| failure.context(format!("cannot prepare the index {}", self.name)))
    }

    async fn create_and_map(&self, need: Need<'_>) -> Result<(), Failure> {
        let mut state = self.state().await?;
        if state == State::Missing {
            state = self.create(need).await?;
        }
        match need {
            Need::Mapping(schema, types) if state == State::Unmapped => self.put_mapping(schema, types).await,
            _ => Ok(()),
        }
    }

    async fn state(&self) -> Result<State, Failure> {
        match self.cluster.call(Get, &self.path(""), None).await? {
            Ok(indices) if has_mapping(&indices) => Ok(State::Mapped),
            Ok(_) => Ok(State::Unmapped),
            Err(error) if error.status == 404 => Ok(State::Missing),
            // Aiven's version 4 never reads an index, so its user may lack the permission.
            Err(error) if error.status == 403 && self.options.maps_at_creation => {
                let must_exist = !self.options.destination.existing.is_empty();
                Ok(if must_exist { State::Mapped } else { State::Missing })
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
            Need::Mapping(schema, types) if self.options.maps_at_creation => {
                Some(self.mapping(schema, types)?)
            }
            Need::AnyMapping if self.options.maps_at_creation => Some(json!({ "dynamic": "true" })),
            _ => None,
        };
        let body = match &mapping {
            Some(mapping) => json!({ "mappings": mapping }),
            None => json!({}),
        };
        self.put_unless_exists(&self.path(""), &body).await?;
        if mapping.is_some() {
            return Ok(State::Mapped);
        }
        // A template may have supplied a mapping.
        self.state().await
    }

    /// The server creates a data stream only from an index template, so a missing one is created first.
    async fn create_stream(&self, stream: &DataStream) -> Result<State, Failure> {
        let default_template = format!("{}-connector-data-stream-template", self.name);
        let template = stream.template.as_ref().unwrap_or(&default_template);
        let template_path = format!("/_index_template/{}", encode_segment(template));
        let has_template = match self.cluster.call(Get, &template_path, None).await? {
            Ok(_) => true,
            Err(error) if error.status == 404 => false,
            Err(error) => return Err(error.failure()),
        };
        if !has_template {
            let data_stream = json!({ "timestamp_field": { "name": stream.timestamp_field } });
            let body = json!({
                "index_patterns": [self.name],
                "priority": TEMPLATE_PRIORITY,
                "data_stream": data_stream
            });
            self.put_unless_exists(&template_path, &body).await?;
        }
        let created =
            self.cluster.call(Put, &format!("/_data_stream/{}", encode_segment(self.name)), None).await?;
        match created {
            Ok(_) => Ok(State::Unmapped),
            Err(error) if exists_already(&error) => Ok(State::Mapped),
            Err(error) => Err(error.failure()),
        }
    }

    async fn put_mapping(&self, schema: Option<&Schema>, types: Types) -> Result<(), Failure> {
        let mapping = self.mapping(schema, types)?;
        match self.cluster.call(Put, &self.path("/_mapping"), Some(&mapping)).await? {
            Ok(_) => Ok(()),
            Err(error) => Err(error.failure()),
        }
    }

    async fn put_unless_exists(&self, path: &str, body: &Json) -> Result<(), Failure> {
        match self.cluster.call(Put, path, Some(body)).await? {
            Err(error) if !exists_already(&error) => Err(error.failure()),
            _ => Ok(()),
        }
    }

    fn mapping(&self, schema: Option<&Schema>, types: Types) -> Result<Json, Failure> {
        let Some(schema) = schema else {
            return Err(Failure::fatal(
                "the record has no schema to derive a mapping from; set schema.ignore=true, or create the \
                 mapping",
            ));
        };
        let mut mapping = mapping(schema, types);
        if let Some(stream) = &self.options.destination.data_stream
            && let Some(properties) = mapping.get_mut("properties").and_then(Json::as_object_mut)
        {
            // The data stream has already mapped this field as a date.
            properties.remove(&stream.timestamp_field);
        }
        Ok(mapping)
    }

    fn path(&self, rest: &str) -> String {
        format!("/{}{rest}", encode_segment(self.name))
    }
}

/// Whether one of the indices in a response has a mapping. An alias or a data stream can have several
/// indices.
fn has_mapping(indices: &Json) -> bool {
    let Some(indices) = indices.as_object() else { return false };
    indices.values().any(|index| index["mappings"].as_object().is_some_and(|mapping| !mapping.is_empty()))
}

fn exists_already(error: &ServerError) -> bool {
    error.kind == "resource_already_exists_exception" || error.reason.contains("already exists as")
}
