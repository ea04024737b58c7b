//! Reads keys or values with the schemas that their ids name.

use std::collections::HashMap;

use klamm_client_core::registry::{
    Cause, Format, Framed, Registry, RegistryFault, SchemaId, SchemaText, Strategy,
};
use klamm_connect_api::{ConvertFault, Failure, SchemaAndValue};

use super::decoder::Decoder;
use super::options::Options;
use super::settings::registry_failure;

/// Maximum number of pairs of a topic and an id. A cache that has them begins again.
const SCHEMAS_MAX: usize = 10_000;
/// The error codes of a registry for a reference that it cannot resolve.
const SUBJECT_NOT_FOUND: i32 = 40401;
const VERSION_NOT_FOUND: i32 = 40402;

pub(super) struct Reading {
    registry: Registry,
    strategy: Strategy,
    options: Options,
    is_key: bool,
    /// By topic, because the version of a schema depends on the subject. Schemas that cannot be used are kept too.
    decoders: HashMap<String, HashMap<SchemaId, Result<Decoder, Failure>>>,
    count: usize,
    /// An id whose schema, or one that it refers to, the registry lacks. Only one call reports it, because it may be added later.
    unknown: Option<(SchemaId, Failure)>,
    /// What the last call has lacked.
    pub pending: Option<(String, SchemaId)>,
}

impl Reading {
    pub fn new(registry: Registry, strategy: Strategy, options: Options, is_key: bool) -> Reading {
        Reading {
            registry,
            strategy,
            options,
            is_key,
            decoders: HashMap::new(),
            count: 0,
            unknown: None,
            pending: None,
        }
    }

    pub fn decode(&mut self, topic: &str, bytes: &[u8]) -> Result<SchemaAndValue, ConvertFault> {
        let framed = Framed::read(bytes, None).map_err(Failure::bad_record)?;
        if let Some(decoder) = self.decoders.get(topic).and_then(|by_id| by_id.get(&framed.id)) {
            let decoded = decoder.as_ref().map_err(Failure::clone)?.decode(&framed.payload);
            return Ok(decoded.map_err(|failure| Failure::bad_record(framed.mismatch(failure)))?);
        }
        if let Some((_, failure)) = self.unknown.take_if(|(id, _)| *id == framed.id) {
            return Err(failure.into());
        }
        self.pending = Some((topic.to_owned(), framed.id));
        Err(ConvertFault::MustLookUp)
    }

    /// Its failures are never bad records: the next `decode` returns those.
    pub async fn look_up(&mut self, topic: String, id: SchemaId) -> Result<(), Failure> {
        let decoder = match self.decoder(&topic, id).await {
            Err(fault) if is_unknown(id, &fault) => {
                self.unknown = Some((id, Failure::bad_record(fault)));
                return Ok(());
            }
            found => found.map_err(registry_failure)?,
        };
        if self.count == SCHEMAS_MAX {
            self.decoders = HashMap::new();
            self.count = 0;
        }
        self.count += 1;
        self.decoders
            .entry(topic)
            .or_default()
            .insert(id, decoder.map_err(|it| it.context(format_args!("schema id {id}"))));
        Ok(())
    }

    /// The inner error is that of a schema that can never be used.
    async fn decoder(&self, topic: &str, id: SchemaId) -> Result<Result<Decoder, Failure>, RegistryFault> {
        let text = &self.registry.schema(id).await?;
        if text.format != Format::Avro {
            return Ok(Err(Failure::bad_record(format!(
                "the schema is {}, and the converter reads Avro",
                text.format
            ))));
        }
        let avro = match self.registry.parse(text).await {
            Err(fault) if fault.cause == Cause::Schema => return Ok(Err(Failure::bad_record(fault))),
            parsed => parsed?,
        };
        let version = match self.strategy.subject(topic, self.is_key, avro.name().as_deref()) {
            Some(subject) => self.version(&subject, text).await?,
            None => None,
        };
        Ok(Decoder::new(&avro, version, self.options))
    }

    /// `None` if the subject lacks the schema, as after records were copied from another topic.
    async fn version(&self, subject: &str, text: &SchemaText) -> Result<Option<i32>, RegistryFault> {
        match self.registry.look_up(subject, text).await {
            Err(fault) if fault.cause == Cause::Status(404) && fault.code.is_some() => Ok(None),
            found => found.map(|found| Some(found.version)),
        }
    }
}

/// Other data can look like a GUID or a negative id, for which not all registries have a resource.
fn is_unknown(id: SchemaId, fault: &RegistryFault) -> bool {
    fault.is_of_record()
        || matches!(fault.code, Some(SUBJECT_NOT_FOUND | VERSION_NOT_FOUND))
        || (!matches!(id, SchemaId::Number(0..)) && fault.cause == Cause::Status(404) && fault.code.is_some())
}
