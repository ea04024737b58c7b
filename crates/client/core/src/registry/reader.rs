//! The schemas of consumed records.

use std::sync::Arc;

use klamm_config::Properties;
use klamm_schema::{Format, Schema};

use super::client::Registry;
use super::fault::{Cause, RegistryFault};
use super::framing::SchemaId;
use super::lookups::{Lookups, Miss};
use super::settings::Settings;
use super::text::SchemaText;

/// Finds the schemas of one format by their ids.
#[derive(Debug)]
pub struct SchemaReader {
    registry: Registry,
    format: Format,
    /// Schemas of other formats are kept as faults, so that each of their records does not cause a request.
    written: Lookups<SchemaId, Result<Schema, RegistryFault>>,
    own_text: Option<Arc<SchemaText>>,
    own: Lookups<(), Schema>,
}

impl SchemaReader {
    /// `own` is the schema into which the application wants records converted.
    pub fn new(
        properties: &Properties,
        format: Format,
        own: Option<SchemaText>,
    ) -> Result<SchemaReader, RegistryFault> {
        own.iter().try_for_each(|own| own.check(format).map(drop))?;
        Ok(SchemaReader {
            registry: Registry::new(properties)?,
            format,
            written: Lookups::new(Settings::read(properties)?.cache_capacity()?, None),
            own_text: own.map(Arc::new),
            own: Lookups::new(1, None),
        })
    }

    /// The schema with which a record was written.
    pub fn written(&self, id: SchemaId) -> Result<Schema, Miss> {
        Ok(self.written.get(&id, || find(self.registry.clone(), self.format, id))??)
    }

    /// The application's schema, with its references.
    pub fn own(&self) -> Result<Option<Schema>, Miss> {
        let Some(text) = &self.own_text else { return Ok(None) };
        let parse = || {
            let registry = self.registry.clone();
            let text = text.clone();
            async move { registry.parse(&text).await.map_err(|fault| fault.context("the reader's schema")) }
        };
        self.own.get(&(), parse).map(Some)
    }
}

async fn find(
    registry: Registry,
    format: Format,
    id: SchemaId,
) -> Result<Result<Schema, RegistryFault>, RegistryFault> {
    let text = registry.schema(id).await.map_err(|mut fault| {
        // Other data can look like a GUID or a negative id, for which not all registries have a resource.
        if !matches!(id, SchemaId::Number(0..)) && fault.cause == Cause::Status(404) && fault.code.is_some() {
            fault.cause = Cause::Data;
        }
        fault
    })?;
    if text.format != format {
        let cause = format_args!("schema id {id} is {}, and the deserializer reads {format}", text.format);
        return Ok(Err(RegistryFault::new(Cause::Data, cause)));
    }
    registry.parse(&text).await.map(Ok).map_err(|fault| fault.context(format_args!("schema id {id}")))
}
