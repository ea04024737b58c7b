//! Parses a schema together with those to which it refers.

use std::collections::HashSet;
use std::fmt;

use klamm_base::text::Quoted;
use klamm_schema::{Dependency, Format, Schema, SchemaFault};

use super::content::{Content, Digests, Entry, Reference};
use super::guid::Guid;
use super::state::State;
use super::{json, name};

enum Step<'a> {
    /// A reference, and the context of the schema that has it.
    Visit(&'a str, &'a Reference),
    /// Everything to which this dependency refers is in the list.
    Add(&'a str, &'a Entry),
}

impl Digests {
    pub fn of(schema: &Schema) -> Digests {
        Digests::of_texts(schema.canonical(), &schema.normalized())
    }

    /// The digests of the comparable forms of a text and of its normalized text.
    pub fn of_comparable(format: Format, text: &str, normalized: &str) -> Option<Digests> {
        let text = Schema::comparable_text(format, text)?;
        Some(Digests::of_texts(&text, &Schema::comparable_text(format, normalized)?))
    }

    fn of_texts(text: &str, normalized: &str) -> Digests {
        let canonical = Guid::of(text);
        let sorted = json::sorted(text).map_or(canonical, Guid::of);
        Digests { canonical, sorted, normalized: Guid::of(normalized) }
    }
}

/// Why the content of a version or a request is not a schema.
pub(crate) enum ParseFault {
    UnknownType(String),
    MissingReference(Reference),
    Invalid(SchemaFault),
}

impl fmt::Display for ParseFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ParseFault::UnknownType(kind) => write!(f, "the type {kind} is unknown"),
            ParseFault::MissingReference(reference) => f.write_str(&missing(reference)),
            ParseFault::Invalid(fault) => fault.fmt(f),
        }
    }
}

impl State {
    /// Parses the content with its dependencies, or takes the schema from the cache.
    pub(crate) fn parse(&self, subject: &str, content: &Content) -> Result<Schema, ParseFault> {
        let format = content.format().ok_or_else(|| ParseFault::UnknownType(content.kind.to_string()))?;
        let entries = self.dependencies(name::context_of(subject), &content.references)?;
        let key = cache_key(format, &content.text, &entries);
        let dependencies: Vec<Dependency<'_>> =
            entries.iter().map(|(name, entry)| Dependency { name, text: &entry.content().text }).collect();
        let bytes = content.text.len() + dependencies.iter().map(|found| found.text.len()).sum::<usize>();
        if let Some(schema) = self.cache.lock().get(key, bytes) {
            return Ok(schema);
        }
        let schema = Schema::parse(format, &content.text, &dependencies).map_err(ParseFault::Invalid)?;
        self.cache.lock().insert(key, bytes, schema.clone());
        Ok(schema)
    }

    /// The size of all schemas to which this one refers, directly or not.
    pub(super) fn dependency_bytes(&self, subject: &str, content: &Content) -> usize {
        let entries = self.dependencies(name::context_of(subject), &content.references).unwrap_or_default();
        entries.iter().map(|(_, entry)| entry.content().text.len()).sum()
    }

    /// The subjects to which a schema of `subject` refers, directly or not.
    pub(crate) fn referenced_by<'a>(
        &'a self,
        subject: &'a str,
        content: &'a Content,
    ) -> impl Iterator<Item = &'a str> {
        let entries = self.dependencies(name::context_of(subject), &content.references);
        entries.unwrap_or_default().into_iter().map(|(_, entry)| &*entry.subject)
    }

    /// Returns `None` if the schema cannot be parsed.
    pub(super) fn digests(&self, entry: &Entry) -> Option<Digests> {
        if let Some(digests) = entry.stored.digests.get() {
            return Some(*digests);
        }
        let schema = self.parse(&entry.subject, entry.content()).ok()?;
        Some(*entry.stored.digests.get_or_init(|| Digests::of(&schema)))
    }

    /// Returns `None` if the syntax of the schema is invalid.
    pub(super) fn comparable_digests(&self, entry: &Entry) -> Option<Digests> {
        *entry.stored.comparable_digests.get_or_init(|| {
            let content = entry.content();
            let normalized = self.parse(&entry.subject, content).map(|schema| schema.normalized());
            Digests::of_comparable(
                content.format()?,
                &content.text,
                normalized.as_ref().unwrap_or(&content.text),
            )
        })
    }

    /// Lists the dependencies, each after those to which it refers. A name is taken once, which also ends cycles.
    fn dependencies<'a>(
        &'a self,
        context: &'a str,
        references: &'a [Reference],
    ) -> Result<Vec<(&'a str, &'a Entry)>, ParseFault> {
        let visits = |context, references: &'a [Reference]| {
            references.iter().rev().map(move |reference| Step::Visit(context, reference))
        };
        let mut steps: Vec<Step<'a>> = visits(context, references).collect();
        let mut names = HashSet::new();
        let mut entries = Vec::new();
        while let Some(step) = steps.pop() {
            match step {
                Step::Add(name, entry) => entries.push((name, entry)),
                Step::Visit(context, reference) if names.insert(&reference.name) => {
                    let entry = self.entry(&name::qualify(context, &reference.subject), reference.version);
                    let entry = entry.ok_or_else(|| ParseFault::MissingReference(reference.clone()))?;
                    steps.push(Step::Add(&reference.name, entry));
                    steps.extend(visits(name::context_of(&entry.subject), &entry.content().references));
                }
                Step::Visit(..) => {}
            }
        }
        Ok(entries)
    }
}

pub fn missing(reference: &Reference) -> String {
    let Reference { name, subject, version } = reference;
    format!(
        "No schema reference found for subject \"{subject}\" and version {version} (the reference \"{name}\")"
    )
}

/// The key covers the dependencies, because a version can be deleted and registered again with another schema.
fn cache_key(format: Format, text: &str, dependencies: &[(&str, &Entry)]) -> Guid {
    let mut key = format!("{format} {}", Guid::of(text));
    for (name, entry) in dependencies {
        key += &format!(" {} {}", Quoted(name), entry.stored.guid);
    }
    Guid::of(key)
}
