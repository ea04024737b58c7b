//! The private parsers that the targets in `fuzz/` call.

use klamm_connect_api::{Failure, SchemaAndValue, Value};
use klamm_schema::Schema;

use super::decoder::Decoder;
use super::encoder::Encoder;
use super::options::Options;

/// Reads what follows the schema id in a record, without a registry.
pub fn decode(schema: &Schema, options: Options, payload: &[u8]) -> Result<SchemaAndValue, Failure> {
    Decoder::new(schema, Some(1), options)?.decode(payload)
}

/// Writes what follows the schema id in a record.
pub fn encode(encoder: &Encoder, value: &Value) -> Result<Vec<u8>, Failure> {
    let mut payload = Vec::new();
    encoder.encode_payload(&mut payload, value)?;
    Ok(payload)
}
