//! A parsed JSON Schema.

use std::any::Any;

use super::compatibility::{Outermost, incompatibilities};
use super::graph::Graph;
use super::sources::{Sources, value_of};
use super::unevaluated;
use super::validation::Validator;
use crate::document::Document;
use crate::fault::{Incompatibility, SchemaFault};
use crate::parsed::{Dependency, Parsed};
use crate::rules::Rules;

#[derive(Debug)]
pub(crate) struct JsonSchema {
    canonical: String,
    title: Option<String>,
    graph: Graph,
    validator: Validator,
    /// Why the schema is invalid, although other registries accept it.
    defect: Option<SchemaFault>,
}

impl JsonSchema {
    pub fn parse(text: &str, dependencies: &[Dependency<'_>]) -> Result<JsonSchema, SchemaFault> {
        let json = Document::parse_relaxed(text)?;
        let sources = Sources::new(&json, dependencies)?;
        JsonSchema::compile(&json, &sources).or_else(|defect| {
            match JsonSchema::compile(&json, &sources.repaired()) {
                Ok(schema) => Ok(JsonSchema { defect: Some(defect), ..schema }),
                Err(_) => Err(defect),
            }
        })
    }

    fn compile(json: &Document, sources: &Sources) -> Result<JsonSchema, SchemaFault> {
        let registry = sources.registry()?;
        let mut graph = Graph::new(sources, &registry)?;
        unevaluated::replace(&mut graph);
        let validator = Validator::new(sources, &registry, graph.patterns().len())?;
        let title = json.get("title").and_then(Document::as_str).map(String::from);
        Ok(JsonSchema { canonical: json.to_string(), title, graph, validator, defect: None })
    }

    fn outermost(&self) -> Outermost<'_> {
        Outermost { graph: &self.graph, text: &self.canonical }
    }

    /// The compact text of a valid document.
    fn validated(&self, json: &Document) -> Result<String, SchemaFault> {
        let text = json.to_string();
        self.validator.validate(&value_of(&text)?, text.len(), self.graph.longest_chain)?;
        Ok(text)
    }
}

impl Parsed for JsonSchema {
    fn canonical(&self) -> &str {
        &self.canonical
    }

    fn normalized(&self) -> String {
        let Ok(mut json) = Document::parse(&self.canonical) else { return self.canonical.clone() };
        json.sort_keys();
        json.to_string()
    }

    fn name(&self) -> Option<String> {
        self.title.clone()
    }

    fn check_without_defaults(&self) -> Result<(), SchemaFault> {
        self.defect.clone().map_or(Ok(()), Err)
    }

    fn incompatibilities(&self, writer: &dyn Any, rules: Rules) -> Vec<Incompatibility> {
        let compare = |writer: &JsonSchema| incompatibilities(self.outermost(), writer.outermost(), rules);
        writer.downcast_ref().map(compare).unwrap_or_default()
    }

    fn encode(&self, json: &str) -> Result<Vec<u8>, SchemaFault> {
        self.validated(&Document::parse_relaxed(json)?).map(String::into_bytes)
    }

    fn decode(&self, payload: &[u8]) -> Result<String, SchemaFault> {
        let text = str::from_utf8(payload)
            .map_err(|error| SchemaFault(format!("the JSON is not UTF-8: {error}")))?;
        self.validated(&Document::parse(text)?)
    }
}
