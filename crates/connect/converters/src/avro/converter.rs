//! Confluent's `AvroConverter`.

use klamm_client_core::registry::Registry;
use klamm_connect_api::{
    Bytes, ConvertFault, Converter, Failure, LocalFuture, Role, SchemaAndValue, Settings,
};

use super::reading::Deserializer;
use super::settings::{of_client, options, registry_failure, strategy};
use super::writing::Serializer;

/// `encode` and `decode` do not wait for the registry. If they need an answer from it, they remember the
/// request and return [`ConvertFault::MustLookUp`]. The caller then awaits `look_up`, and repeats the call.
struct AvroConverter {
    writing: Serializer,
    reading: Deserializer,
}

pub(crate) fn make(settings: &Settings, role: Role) -> Result<Box<dyn Converter>, Failure> {
    let properties = of_client(settings);
    let options = options(settings);
    let is_key = role == Role::Key;
    let registry = Registry::new(&properties).map_err(Failure::fatal)?;
    Ok(Box::new(AvroConverter {
        writing: Serializer::new(properties, options, is_key),
        reading: Deserializer::new(registry, strategy(settings, role), options, is_key),
    }))
}

impl Converter for AvroConverter {
    fn encode(
        &mut self,
        topic: &str,
        data: &SchemaAndValue,
        out: &mut Vec<u8>,
    ) -> Result<bool, ConvertFault> {
        if data.value.is_null() {
            if data.schema.as_ref().is_some_and(|schema| !schema.is_optional) {
                return Err(Failure::bad_record("Found null value for non-optional schema").into());
            }
            return Ok(false);
        }
        self.writing.encode(topic, data, out)?;
        Ok(true)
    }

    fn decode(&mut self, topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, ConvertFault> {
        let Some(bytes) = bytes else { return Ok(SchemaAndValue::NULL) };
        self.reading.decode(topic, bytes)
    }

    fn look_up(&mut self) -> LocalFuture<'_, Result<(), Failure>> {
        Box::pin(async move {
            if let Some(lookup) = self.writing.pending.take() {
                lookup.wait().await.map_err(registry_failure)?;
            }
            match self.reading.pending.take() {
                Some((topic, id)) => self.reading.look_up(topic, id).await,
                None => Ok(()),
            }
        })
    }
}
