//! Gets the schemas to which a schema refers, and parses it with them.

use std::collections::BTreeSet;

use klamm_schema::{Dependency, Schema};

use super::client::Registry;
use super::fault::{Cause, RegistryFault};
use super::text::SchemaText;
use crate::runtime::BoxFuture;

/// Maximum number of schemas to which one refers, directly or not.
const REFERENCES_MAX: usize = 10_000;
/// Maximum size of their texts.
const TEXT_BYTES_MAX: usize = 64 << 20;

impl Registry {
    /// Makes requests only for a schema with references.
    pub fn parse<'a>(&'a self, schema: &'a SchemaText) -> BoxFuture<'a, Result<Schema, RegistryFault>> {
        Box::pin(async move {
            let found = self.dependencies(schema).await?;
            let format = schema.format;
            let text = schema.text.clone();
            let parsed = tokio::task::spawn_blocking(move || {
                let dependencies: Vec<_> =
                    found.iter().map(|(name, text)| Dependency { name, text }).collect();
                Schema::parse(format, &text, &dependencies).map_err(|fault| fault.to_string())
            });
            let parsed = parsed.await.unwrap_or_else(|error| Err(error.to_string()));
            parsed.map_err(|cause| {
                RegistryFault::new(Cause::Schema, format_args!("invalid {format} schema: {cause}"))
            })
        })
    }

    /// Names and texts, each after those to which it refers. A name is resolved once, which also ends cycles.
    async fn dependencies(&self, schema: &SchemaText) -> Result<Vec<(String, String)>, RegistryFault> {
        let mut found = Vec::new();
        let mut names = BTreeSet::new();
        let mut bytes = 0;
        let mut path = vec![(None, schema.references.clone().into_iter())];
        while let Some((_, unvisited)) = path.last_mut() {
            let Some(reference) = unvisited.next() else {
                found.extend(path.pop().and_then(|(dependency, _)| dependency));
                continue;
            };
            if !names.insert(reference.name.clone()) {
                continue;
            }
            let version = self.stored_version(&reference.subject, reference.version).await;
            let SchemaText { text, references, .. } =
                version.map_err(|fault| fault.context(format_args!("reference {}", reference.name)))?.schema;
            bytes += text.len() + references.iter().map(|it| it.name.len() + it.subject.len()).sum::<usize>();
            check_limits(names.len(), bytes)?;
            path.push((Some((reference.name, text)), references.into_iter()));
        }
        Ok(found)
    }
}

fn check_limits(count: usize, bytes: usize) -> Result<(), RegistryFault> {
    if count <= REFERENCES_MAX && bytes <= TEXT_BYTES_MAX {
        return Ok(());
    }
    let text =
        format_args!("the schema refers to more than {REFERENCES_MAX} schemas or {TEXT_BYTES_MAX} bytes");
    Err(RegistryFault::new(Cause::Schema, text))
}
