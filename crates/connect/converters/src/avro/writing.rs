//! Writes keys or values with the ids of their schemas.

use std::sync::Arc;

use klamm_client_core::registry::{Format, Lookup, Miss, SchemaText, SchemaWriter, Target};
use klamm_connect_api::{ConvertFault, Failure, Properties, Schema, SchemaAndValue, SchemaCache, Value};

use super::encoder::Encoder;
use super::options::Options;
use super::settings::registry_failure;

pub(super) struct Serializer {
    config: WriterConfig,
    by_schema: SchemaCache<RecordWriter>,
    /// The writer for values without a schema. It is created for the first such value.
    schemaless: Option<RecordWriter>,
    /// The request to the registry whose answer the last `encode` needs.
    pub pending: Option<Lookup>,
}

/// The settings from which each [`RecordWriter`] is created.
struct WriterConfig {
    /// The properties for the registry's client.
    properties: Properties,
    options: Options,
    is_key: bool,
}

/// Writes the keys or values that have one schema of Connect.
struct RecordWriter {
    encoder: Encoder,
    /// Finds the target for a topic: the id and the Avro schema with which its records are written.
    ids: SchemaWriter,
    /// The last target, and whether its schema equals the encoder's. This saves a comparison for each record.
    last_target: Option<(Arc<Target>, bool)>,
}

impl Serializer {
    pub fn new(properties: Properties, options: Options, is_key: bool) -> Serializer {
        Serializer {
            config: WriterConfig { properties, options, is_key },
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
        let writer = match (&data.schema, &mut self.schemaless) {
            (Some(schema), _) => {
                self.by_schema.get_or_derive(schema, || self.config.writer_for(Some(schema)))?
            }
            (None, Some(writer)) => writer,
            (None, missing) => missing.insert(self.config.writer_for(None)?),
        };
        match writer.ids.target(topic, self.config.is_key) {
            Ok(target) => Ok(writer.write(target, &data.value, out)?),
            Err(Miss::Failed(fault)) => Err(registry_failure(fault).into()),
            Err(Miss::Pending(lookup)) => {
                self.pending = Some(lookup);
                Err(ConvertFault::MustLookUp)
            }
        }
    }
}

impl WriterConfig {
    fn writer_for(&self, schema: Option<&Schema>) -> Result<RecordWriter, Failure> {
        // All records with this schema fail alike. As bad records, a whole table could be skipped.
        let encoder = Encoder::new(schema, &self.options).map_err(Failure::fatal)?;
        let text = SchemaText::new(Format::Avro, encoder.schema_text());
        let ids =
            SchemaWriter::new(&self.properties, Format::Avro, Some(text), None).map_err(registry_failure)?;
        Ok(RecordWriter { encoder, ids, last_target: None })
    }
}

impl RecordWriter {
    /// Appends the id of the target and the value.
    ///
    /// With `use.latest.version` or `use.schema.id`, the target can have another schema than the encoder. The
    /// value is then encoded with the encoder's schema, and converted by Avro's rules of schema resolution.
    fn write(&mut self, target: Arc<Target>, value: &Value, out: &mut Vec<u8>) -> Result<(), Failure> {
        let encoder_schema = self.encoder.avro_schema();
        let target_schema = target.schema();
        let is_same_schema = match &self.last_target {
            Some((last, is_same)) if Arc::ptr_eq(last, &target) => *is_same,
            _ => {
                let is_same = encoder_schema.canonical() == target_schema.canonical();
                self.last_target = Some((target.clone(), is_same));
                is_same
            }
        };
        out.extend_from_slice(&target.prefix);
        let start = out.len();
        self.encoder.encode_payload(out, value)?;
        if !is_same_schema {
            let converted = encoder_schema
                .resolve_avro(target_schema, &out[start..])
                .map_err(|fault| Failure::bad_record(target.mismatch(fault)))?;
            out.truncate(start);
            out.extend(converted);
        }
        Ok(())
    }
}
