//! Confluent's `AvroConverter`.

use klamm_client_core::registry::Registry;
use klamm_connect_api::{
    Bytes, ConvertFault, Converter, Failure, LocalFuture, Role, SchemaAndValue, Settings,
};

use super::reading::Reading;
use super::settings::{of_client, options, registry_failure, strategy};
use super::writing::Writing;

struct AvroConverter {
    writing: Writing,
    reading: Reading,
}

pub(crate) fn make(settings: &Settings, role: Role) -> Result<Box<dyn Converter>, Failure> {
    let properties = of_client(settings);
    let options = options(settings);
    let is_key = role == Role::Key;
    let registry = Registry::new(&properties).map_err(Failure::fatal)?;
    Ok(Box::new(AvroConverter {
        writing: Writing::new(properties, options, is_key),
        reading: Reading::new(registry, strategy(settings, role), options, is_key),
    }))
}

impl Converter for AvroConverter {
    fn encode(
        &mut self,
        topic: &str,
        data: &SchemaAndValue,
        out: &mut Vec<u8>,
    ) -> Result<bool, ConvertFault> {
        match &data.schema {
            _ if !data.value.is_null() => self.writing.encode(topic, data, out).map(|()| true),
            Some(schema) if !schema.is_optional => {
                Err(Failure::bad_record("Found null value for non-optional schema").into())
            }
            _ => Ok(false),
        }
    }

    fn decode(&mut self, topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, ConvertFault> {
        bytes.map_or(Ok(SchemaAndValue::NULL), |bytes| self.reading.decode(topic, bytes))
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
