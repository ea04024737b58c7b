//! Writes keys or values with the ids of their schemas.

use std::sync::Arc;

use klamm_client_core::registry::{Format, Lookup, Miss, SchemaText, SchemaWriter, Target};
use klamm_connect_api::{ConvertFault, Failure, Properties, Schema, SchemaAndValue, SchemaCache, Value};

use super::encoder::Encoder;
use super::options::Options;
use super::settings::registry_failure;

pub(super) struct Writing {
    client: Client,
    by_schema: SchemaCache<SchemaUse>,
    schemaless: Option<SchemaUse>,
    /// What the last call has lacked.
    pub pending: Option<Lookup>,
}

struct Client {
    properties: Properties,
    options: Options,
    is_key: bool,
}

struct SchemaUse {
    encoder: Encoder,
    ids: SchemaWriter,
    /// The last target, and whether the registry has exactly the encoder's schema for it.
    last: Option<(Arc<Target>, bool)>,
}

impl Writing {
    pub fn new(properties: Properties, options: Options, is_key: bool) -> Writing {
        Writing {
            client: Client { properties, options, is_key },
            by_schema: SchemaCache::default(),
            schemaless: None,
            pending: None,
        }
    }

    pub fn encode(
        &mut self,
        topic: &str,
        data: &SchemaAndValue,
        out: &mut Vec<u8>,
    ) -> Result<(), ConvertFault> {
        let used = match (&data.schema, &mut self.schemaless) {
            (Some(schema), _) => {
                self.by_schema.get_or_derive(schema, || self.client.prepare(Some(schema)))?
            }
            (None, Some(used)) => used,
            (None, unused) => unused.insert(self.client.prepare(None)?),
        };
        match used.ids.target(topic, self.client.is_key) {
            Ok(target) => Ok(used.write(target, &data.value, out)?),
            Err(Miss::Failed(fault)) => Err(registry_failure(fault).into()),
            Err(Miss::Pending(lookup)) => {
                self.pending = Some(lookup);
                Err(ConvertFault::MustLookUp)
            }
        }
    }
}

impl Client {
    fn prepare(&self, schema: Option<&Schema>) -> Result<SchemaUse, Failure> {
        let encoder = Encoder::new(schema, &self.options)?;
        let text = SchemaText::new(Format::Avro, encoder.schema_text());
        let ids =
            SchemaWriter::new(&self.properties, Format::Avro, Some(text), None).map_err(registry_failure)?;
        Ok(SchemaUse { encoder, ids, last: None })
    }
}

impl SchemaUse {
    /// With `use.latest.version` or `use.schema.id`, the data is converted by Avro's rules if the schemas differ.
    fn write(&mut self, target: Arc<Target>, value: &Value, out: &mut Vec<u8>) -> Result<(), Failure> {
        let own = self.encoder.avro_schema();
        let selected = target.schema();
        let is_own = match &self.last {
            Some((last, is_own)) if Arc::ptr_eq(last, &target) => *is_own,
            _ => self.last.insert((target.clone(), own.canonical() == selected.canonical())).1,
        };
        out.extend_from_slice(&target.prefix);
        let start = out.len();
        self.encoder.encode_payload(out, value)?;
        if !is_own {
            let converted = own
                .resolve_avro(selected, &out[start..])
                .map_err(|fault| Failure::bad_record(target.mismatch(fault)))?;
            out.truncate(start);
            out.extend(converted);
        }
        Ok(())
    }
}
