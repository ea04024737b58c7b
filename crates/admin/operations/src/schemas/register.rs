//! Registers a schema. The dry run is the check of compatibility.

use klamm_client_core::registry::{Format, Registry, SchemaText, SubjectVersion};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::change::SchemaChange;
use super::describe::differences;
use super::diff::DiffLine;
use super::terms::{SchemaFormat, SchemaReference, optional};
use crate::{CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

/// Maximum size of a schema in its command. A longer one is a file there.
const QUOTED_BYTES_MAX: usize = 400;
/// Maximum number of reasons in a refusal.
const REASONS_MAX: usize = 10;

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RegisterSchema {
    pub subject: String,
    pub text: String,
    /// The default is recognised in the text.
    pub format: Option<SchemaFormat>,
    #[serde(default)]
    pub references: Vec<SchemaReference>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct RegisteredSchema {
    pub subject: String,
    pub format: SchemaFormat,
    /// If false, the subject has this schema already, and nothing changes.
    pub is_new: bool,
    /// Null in the dry run of a new schema, like `id`.
    pub version: Option<i32>,
    pub id: Option<i32>,
    /// The latest version before the change.
    pub previous_version: Option<i32>,
    /// What a new schema changes in the previous version.
    pub diff: Vec<DiffLine>,
}

impl SchemaChange for RegisterSchema {
    type Outcome = RegisteredSchema;

    fn command(&self) -> CommandLine {
        let line = CommandLine::new("schema register").operand(&self.subject);
        let line = match self.text.len() <= QUOTED_BYTES_MAX {
            true => line.option("text", [&self.text]),
            false => line.operand("SCHEMA_FILE"),
        };
        line.option("format", self.format).option("reference", &self.references)
    }

    fn run<'a>(&'a self, registry: &'a Registry, mode: Mode) -> LocalBoxFuture<'a, Result<RegisteredSchema>> {
        Box::pin(async move {
            let subject = &self.subject;
            let previous = optional(registry.version(subject, None).await)?;
            let schema = self.schema(previous.as_ref())?;
            // Also finds invalid schemas for new subjects, which not every registry checks.
            let canonical =
                SchemaText { text: registry.parse(&schema).await?.canonical().to_owned(), ..schema.clone() };
            let mut stored = optional(registry.look_up(subject, &schema).await)?;
            let is_new = stored.is_none();
            if is_new {
                stored = self.add(registry, &schema, mode).await?;
            }
            Ok(RegisteredSchema {
                subject: subject.clone(),
                format: schema.format.into(),
                is_new,
                version: stored.as_ref().map(|it| it.version),
                id: stored.map(|it| it.id),
                previous_version: previous.as_ref().map(|it| it.version),
                diff: previous
                    .filter(|_| is_new)
                    .map(|it| differences(&it.schema, &canonical))
                    .unwrap_or_default(),
            })
        })
    }
}

impl RegisterSchema {
    fn schema(&self, previous: Option<&SubjectVersion>) -> Result<SchemaText> {
        let text = self.text.trim_start_matches('\u{feff}').trim();
        if text.is_empty() {
            return Err(Fault::invalid("the schema is empty"));
        }
        let format = self.format.map(Format::from).or_else(|| detect(text));
        let format = format.or(previous.map(|it| it.schema.format).filter(|it| *it != Format::Protobuf));
        let references = self.references.iter().cloned().map(Into::into).collect();
        Ok(SchemaText { references, ..SchemaText::new(format.unwrap_or(Format::Avro), text) })
    }

    async fn add(
        &self,
        registry: &Registry,
        schema: &SchemaText,
        mode: Mode,
    ) -> Result<Option<SubjectVersion>> {
        let subject = &self.subject;
        let messages = registry.incompatibilities(subject, schema).await?;
        if !messages.is_empty() {
            let level = registry.level(Some(subject)).await?.to_lowercase();
            let message = format!(
                "the compatibility level {level} of subject {subject} refuses the schema:{}",
                reasons(&messages)
            );
            return Err(Fault::new(FaultKind::Conflict, message)
                .with_remedy("Change the schema, or the subject's level."));
        }
        if mode.is_dry_run() {
            return Ok(None);
        }
        registry.register(subject, schema).await?;
        // The schema is registered even if this node cannot tell its version yet.
        Ok(registry.look_up(subject, schema).await.ok())
    }
}

/// `None` if the text may be Avro or JSON Schema.
fn detect(text: &str) -> Option<Format> {
    if !text.starts_with(['{', '[', '"']) {
        return Some(Format::Protobuf);
    }
    let json: Value = serde_json::from_str(text).ok()?;
    let keywords = ["$schema", "$id", "$ref", "properties", "oneOf", "anyOf", "allOf"];
    match json["type"].as_str() {
        Some("record" | "enum" | "fixed") => Some(Format::Avro),
        Some("object" | "integer" | "number") => Some(Format::Json),
        _ => keywords.iter().any(|keyword| json.get(keyword).is_some()).then_some(Format::Json),
    }
}

/// One line for each message, without the notation of the registry and its copy of the old schema.
fn reasons(messages: &[String]) -> String {
    let noise = ["{oldSchema:", "{oldSchemaVersion:", "{compatibility:", "{validateFields:"];
    let version =
        messages.iter().find_map(|text| text.strip_prefix("{oldSchemaVersion: ")?.strip_suffix('}'));
    let version = version.map(|number| format!(" (version {number})")).unwrap_or_default();
    let reasons =
        messages.iter().filter(|text| !noise.iter().any(|start| text.starts_with(start))).map(|text| {
            let description =
                text.split_once("description:'").and_then(|(_, rest)| rest.rsplit_once("', additionalInfo:"));
            format!("\n- {}{version}", description.map_or(text.as_str(), |(description, _)| description))
        });
    let more = reasons.clone().nth(REASONS_MAX).map(|_| "\n- and more".to_owned());
    reasons.take(REASONS_MAX).chain(more).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_format_is_recognised() {
        assert_eq!(detect("// trips\nsyntax = \"proto3\";"), Some(Format::Protobuf));
        assert_eq!(detect(r#"{"type": "record", "properties": 1}"#), Some(Format::Avro));
        assert_eq!(detect(r#"{"$schema": "", "type": "string"}"#), Some(Format::Json));
        assert_eq!([r#"{"type": "string"}"#, r#"["null"]"#, "{"].map(detect), [None; 3]);
    }

    #[test]
    fn reasons_are_sentences() {
        let messages = [
            "{errorType:'X', description:'The field 'a' has no default', additionalInfo:'/fields/1'}",
            "other text",
            "{oldSchemaVersion: 2}",
            "{oldSchema: '\"int\"'}",
        ];
        let expected = "\n- The field 'a' has no default (version 2)\n- other text (version 2)";
        assert_eq!(reasons(&messages.map(str::to_owned)), expected);
    }
}
