//! The client's serializers as a codec.

use bytes::Bytes;
use klamm_client::{BoxError, Deserializer, Origin, Serializer};
use klamm_streams_task::{DataFault, Headers};

use super::codec::{Coding, Field};

pub struct Serializers<S, D>(pub S, pub D);

impl<T, S: Serializer<T>, D: Deserializer<T>> Coding<T> for Serializers<S, D> {
    fn encode(&self, field: Field<'_>, data: &T, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        let result = match field.is_key {
            true => self.0.serialize_key(field.topic, data).map(|bytes| out.extend_from_slice(&bytes)),
            false => self.0.serialize_into(field.topic, data, out),
        };
        result.map(|()| true).map_err(|cause| fault(field, cause))
    }

    fn decode(&self, field: Field<'_>, bytes: Option<&Bytes>, headers: &Headers) -> Result<T, DataFault> {
        let origin = Origin::new(field.topic, field.is_key, headers.as_slice());
        self.1.deserialize_from(&origin, field.required::<T>(bytes)?).map_err(|cause| fault(field, cause))
    }
}

fn fault(field: Field<'_>, cause: BoxError) -> DataFault {
    DataFault::bad(format!("{}: {cause}", field.name()))
}
