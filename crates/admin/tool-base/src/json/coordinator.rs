//! Keys and values of the coordinators' own topics as JSON (Kafka: `CoordinatorRecordSerde` and the generated
//! `CoordinatorRecordJsonConverters`).

use bytes::{Buf, Bytes};
use klamm_base::codec::{DecodeError, Kind, MessageType};

use crate::json::message::{Rename, quoted, to_json};

/// A record whose type is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CoordinatorRecord {
    pub id: i16,
    /// The key's JSON.
    pub key: String,
    /// Version and JSON; `None` for a tombstone.
    pub value: Option<(i16, String)>,
}

/// Why there is no JSON.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unreadable {
    UnknownType(i16),
    /// The record cannot be decoded. The text is the message of Kafka's exception.
    Malformed(String),
}

impl From<String> for Unreadable {
    fn from(why: String) -> Unreadable {
        Unreadable::Malformed(why)
    }
}

/// The fields of a value to be replaced, given the record type, the version and the value.
pub type Renames = fn(i16, i16, &Bytes) -> Rename;

/// Reads a record of the topic whose record types are `registry`.
///
/// # Errors
/// [`Unreadable`]
pub fn read(
    registry: &'static [MessageType],
    mut key: Bytes,
    value: Option<Bytes>,
    renames: Renames,
) -> Result<CoordinatorRecord, Unreadable> {
    let id = version(&mut key, "key")?;
    let schema_of = |kind| registry.iter().map(|message| message.schema).find(|schema| schema.kind == kind);
    let schemas = schema_of(Kind::CoordinatorKey { api_key: id })
        .zip(schema_of(Kind::CoordinatorValue { api_key: id }))
        .ok_or(Unreadable::UnknownType(id))?;
    let (key_schema, value_schema) = schemas;
    // Keys have only version 0: the number before them is the record type.
    let key = to_json(key_schema, 0, key, |_, _| None).map_err(unreadable(id, "key"))?;
    let Some(mut value) = value else { return Ok(CoordinatorRecord { id, key, value: None }) };
    let version = version(&mut value, "value")?;
    if !value_schema.versions.contains(version) {
        return Err(format!("Found an unknown record version {version} for {id} type").into());
    }
    let rename = renames(id, version, &value);
    let json = to_json(value_schema, version, value, rename).map_err(unreadable(version, "value"))?;
    Ok(CoordinatorRecord { id, key, value: Some((version, json)) })
}

fn version(bytes: &mut Bytes, name: &str) -> Result<i16, String> {
    bytes.try_get_i16().map_err(|_| format!("Could not read version from {name}'s buffer."))
}

fn unreadable(version: i16, name: &str) -> impl Fn(DecodeError) -> String {
    move |error| format!("Could not read record with version {version} from {name}'s buffer due to: {error}.")
}

/// The state of a transaction by its name.
pub fn transaction_status(name: &str, json: &str) -> Option<String> {
    const NAMES: [&str; 8] = [
        "Empty",
        "Ongoing",
        "PrepareCommit",
        "PrepareAbort",
        "CompleteCommit",
        "CompleteAbort",
        "Dead",
        "PrepareEpochFence",
    ];
    if name != "transactionStatus" {
        return None;
    }
    let known = json.parse::<usize>().ok().and_then(|id| NAMES.get(id));
    Some(quoted(known.copied().unwrap_or(json)))
}
