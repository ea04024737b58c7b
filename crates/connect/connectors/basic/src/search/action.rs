//! A record as the lines of a bulk request: an action, and for all but a delete a document.

use std::borrow::Cow;
use std::io::Write;

use klamm_connect_api::{Failure, Origin, Record, Value};
use klamm_connect_converters::json::write_string;
use serde_json::Value as Json;

use super::bulk::Item;
use super::document::Documents;
use super::options::{IdSource, OnNull, Options, Routing};
use super::outcome::Operation;

/// The server refuses a whole request for one id that is empty or longer.
const ID_BYTES_MAX: usize = 512;
const TIMESTAMP_FIELD: &str = "@timestamp";

/// Where and how the records of a topic are written.
pub struct Target {
    pub index: String,
    pub ids: IdSource,
    pub ignores_schema: bool,
}

/// Why a record has no action.
#[derive(Debug, PartialEq)]
pub enum Unfit {
    /// The record cannot be converted, so `drop.invalid.message` applies.
    Invalid(Failure),
    /// The server would refuse the document, so `behavior.on.malformed.documents` applies.
    Malformed(String),
}

impl From<Failure> for Unfit {
    fn from(failure: Failure) -> Unfit {
        Unfit::Invalid(failure)
    }
}

pub struct Actions {
    documents: Documents,
    /// The document of the current record. It is made before its action, because the routing may be a field
    /// of it.
    document: Vec<u8>,
}

impl Actions {
    pub fn new(options: &Options) -> Actions {
        Actions { documents: Documents::new(options.has_compact_maps), document: Vec::new() }
    }

    /// Appends the lines of a record, and returns their item, whose field `record` the caller must set.
    /// Nothing is appended for a tombstone without an effect, or for an unfit record.
    pub fn write(
        &mut self,
        out: &mut Vec<u8>,
        mut record: Record,
        origin: &Origin,
        target: &Target,
        options: &Options,
    ) -> Result<Option<Item>, Unfit> {
        let Some(operation) = operation(&record, target, options)? else { return Ok(None) };
        self.document.clear();
        if operation != Operation::Delete {
            self.write_document(&mut record, target, options)?;
        }
        let id = id(&record, origin, target.ids)?;
        let routing = self.routing(&record, &options.routing)?;
        // Upserts have the server's versions, which cannot be compared with offsets.
        let has_version = target.ids == IdSource::Key && !options.is_upsert && operation != Operation::Create;
        let version = if has_version { Some(version(&record, origin, options)?) } else { None };

        let begin = out.len();
        out.extend_from_slice(opening(operation));
        let address_begin = out.len();
        write_string(out, &target.index);
        if let Some(id) = &id {
            out.extend_from_slice(br#","_id":"#);
            write_string(out, id);
        }
        if let Some(routing) = &routing {
            out.extend_from_slice(br#","routing":"#);
            write_string(out, routing);
        }
        // Index, id and routing identify the document, unless the server chooses the id.
        let document = if id.is_some() { Some(address_begin..out.len()) } else { None };
        self.write_rest(out, operation, version, options);
        Ok(Some(Item { record: 0, operation, version, lines: begin..out.len(), document }))
    }

    fn write_document(
        &mut self,
        record: &mut Record,
        target: &Target,
        options: &Options,
    ) -> Result<(), Unfit> {
        let data_stream = options.destination.data_stream.as_ref();
        let needs_timestamp = data_stream.is_some_and(|stream| stream.timestamp_field == TIMESTAMP_FIELD);
        let lacks_timestamp = needs_timestamp && record.value.value.get(TIMESTAMP_FIELD).is_none();
        let type_name = record.value.value.type_name();
        self.documents.write(&mut self.document, std::mem::take(&mut record.value), target.ignores_schema)?;
        if !self.document.starts_with(b"{") {
            return Err(Unfit::Malformed(format!(
                "a document must be a JSON object, but the value is of type {type_name}; check value.converter"
            )));
        }
        if lacks_timestamp {
            let timestamp =
                record.timestamp_ms.ok_or_else(|| Failure::bad_record("a data stream needs a timestamp"))?;
            // The field is added at the end of the object, in place of its closing brace.
            self.document.pop();
            let comma = if self.document.len() > 1 { "," } else { "" };
            // Writing to a vector cannot fail.
            let _ = write!(self.document, r#"{comma}"{TIMESTAMP_FIELD}":{timestamp}}}"#);
        }
        Ok(())
    }

    /// Appends what follows the address in the line of the action, and then the line of the document.
    fn write_rest(&self, out: &mut Vec<u8>, operation: Operation, version: Option<i64>, options: &Options) {
        if let Some(version) = version {
            // A change by another client adds 1 to the version, which may be the offset of the key's next
            // record. With `external_gte`, that record is written all the same.
            let kind = if options.version_header.is_some() { "external" } else { "external_gte" };
            let _ = write!(out, r#","version":{version},"version_type":"{kind}""#);
        }
        let parts: [&[u8]; 3] = match operation {
            Operation::Delete => [b"}}\n", b"", b""],
            Operation::Update => {
                [b",\"retry_on_conflict\":3}}\n{\"doc\":", &self.document, b",\"doc_as_upsert\":true}\n"]
            }
            Operation::Index | Operation::Create => [b"}}\n", &self.document, b"\n"],
        };
        for part in parts {
            out.extend_from_slice(part);
        }
    }

    fn routing<'a>(&self, record: &'a Record, routing: &Routing) -> Result<Option<Cow<'a, str>>, Failure> {
        let pointer = match routing {
            Routing::Id => return Ok(None),
            Routing::Key => return key_text(&record.key.value).map(Some),
            Routing::Value(pointer) => pointer,
        };
        let document: Json = serde_json::from_slice(&self.document).unwrap_or_default();
        match document.pointer(pointer) {
            Some(Json::String(text)) if !text.is_empty() => Ok(Some(text.clone().into())),
            Some(Json::Number(number)) => Ok(Some(number.to_string().into())),
            _ => Err(Failure::bad_record(format!(
                "the value has no text or number at {pointer} for its routing"
            ))),
        }
    }
}

/// Returns `None` for a tombstone without an effect.
fn operation(record: &Record, target: &Target, options: &Options) -> Result<Option<Operation>, Failure> {
    let is_tombstone = record.value.value.is_null();
    if !is_tombstone {
        let operation = match options.destination.data_stream {
            Some(_) => Operation::Create,
            None if options.is_upsert => Operation::Update,
            None => Operation::Index,
        };
        return Ok(Some(operation));
    }
    match options.on_null {
        OnNull::Fail => {
            Err(Failure::bad_record("the value is null; set behavior.on.null.values to ignore or delete"))
        }
        OnNull::Delete if target.ids == IdSource::Key && !record.key.value.is_null() => {
            Ok(Some(Operation::Delete))
        }
        // Only a key can identify an earlier document.
        OnNull::Delete | OnNull::Ignore => Ok(None),
    }
}

/// The beginning of an action's line, up to the name of the index.
fn opening(operation: Operation) -> &'static [u8] {
    match operation {
        Operation::Index => br#"{"index":{"_index":"#,
        Operation::Create => br#"{"create":{"_index":"#,
        Operation::Update => br#"{"update":{"_index":"#,
        Operation::Delete => br#"{"delete":{"_index":"#,
    }
}

/// The id of a record's document; `None` if the server chooses it.
fn id<'a>(record: &'a Record, origin: &Origin, ids: IdSource) -> Result<Option<Cow<'a, str>>, Unfit> {
    let partition = record.partition.unwrap_or(origin.partition.partition);
    let id = match ids {
        IdSource::Server => return Ok(None),
        IdSource::Key => key_text(&record.key.value)?,
        IdSource::Position => format!("{}+{partition}+{}", record.topic, origin.offset).into(),
    };
    match id.len() {
        1..=ID_BYTES_MAX => Ok(Some(id)),
        length => {
            Err(Unfit::Malformed(format!("an id must have 1 to {ID_BYTES_MAX} bytes, but has {length}")))
        }
    }
}

fn key_text(key: &Value) -> Result<Cow<'_, str>, Failure> {
    match key {
        Value::String(text) => Ok(Cow::Borrowed(text)),
        Value::Null => {
            Err(Failure::bad_record("the key is null, but the document needs it; consider key.ignore=true"))
        }
        _ if key.as_i64().or(key.as_millis()).is_some() => Ok(key.to_string().into()),
        _ => Err(Failure::bad_record(format!(
            "the key must be a string or an integer, but is of type {}; consider the transform ExtractField$Key",
            key.type_name()
        ))),
    }
}

/// The external version of a record's document: its offset, or the value of `external.version.header`.
fn version(record: &Record, origin: &Origin, options: &Options) -> Result<i64, Failure> {
    let Some(name) = &options.version_header else { return Ok(origin.offset) };
    match integer_header(record, name) {
        Some(version) if version >= 0 => Ok(version),
        _ => Err(Failure::bad_record(format!(
            "the header {name} is missing, or is not an integer of at least 0"
        ))),
    }
}

/// The value of the last header with this name, if it is an integer or the text of one.
fn integer_header(record: &Record, name: &str) -> Option<i64> {
    let header = record.headers.iter().rfind(|header| *header.key == *name)?;
    let value = &header.value.value;
    if let Some(number) = value.as_i64() {
        return Some(number);
    }
    value.as_str()?.parse().ok()
}
