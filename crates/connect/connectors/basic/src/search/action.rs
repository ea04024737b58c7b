//! A record as the lines of a bulk request: an action, and for all but a delete a document.

use std::borrow::Cow;
use std::io::Write;

use klamm_connect_api::{Failure, Origin, Record, Value};
use klamm_connect_converters::json::write_string;
use serde_json::Value as Json;

use super::bulk::Item;
use super::document::Documents;
use super::options::{Ids, OnNull, Options, Routing};
use super::outcome::Operation;

/// The server refuses a whole request for one id that is empty or longer.
const ID_BYTES_MAX: usize = 512;
const TIMESTAMP_FIELD: &str = "@timestamp";

/// Where and how the records of a topic are written.
pub struct Target {
    pub index: String,
    pub ids: Ids,
    pub ignores_schema: bool,
}

/// Why a record has no action.
#[derive(Debug, PartialEq)]
pub enum Unfit {
    /// `drop.invalid.message` applies.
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
    /// The document of the current record, which precedes its action because the routing may be in it.
    document: Vec<u8>,
}

impl Actions {
    pub fn new(options: &Options) -> Actions {
        Actions { documents: Documents::new(options.has_compact_maps), document: Vec::new() }
    }

    /// Appends the lines of a record, or nothing if it is a tombstone without an effect or unfit. The item's record is 0.
    pub fn write(
        &mut self,
        out: &mut Vec<u8>,
        (mut record, origin): (Record, &Origin),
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
        let has_version = target.ids == Ids::Key && !options.is_upsert && operation != Operation::Create;
        let version = has_version.then(|| version(&record, origin, options)).transpose()?;

        let begin = out.len();
        out.extend_from_slice(opening(operation));
        let address_begin = out.len();
        write_string(out, &target.index);
        for (name, text) in [(&br#","_id":"#[..], &id), (br#","routing":"#, &routing)] {
            if let Some(text) = text {
                out.extend_from_slice(name);
                write_string(out, text);
            }
        }
        let document = id.map(|_| address_begin..out.len());
        self.write_rest(out, operation, version, options);
        Ok(Some(Item { record: 0, operation, version, lines: begin..out.len(), document }))
    }

    fn write_document(
        &mut self,
        record: &mut Record,
        target: &Target,
        options: &Options,
    ) -> Result<(), Unfit> {
        let stream =
            options.destination.data_stream.as_ref().filter(|it| it.timestamp_field == TIMESTAMP_FIELD);
        let lacks_timestamp = stream.is_some() && record.value.value.get(TIMESTAMP_FIELD).is_none();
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
            self.document.pop();
            let comma = if self.document.len() > 1 { "," } else { "" };
            // Writing to a vector cannot fail.
            let _ = write!(self.document, r#"{comma}"{TIMESTAMP_FIELD}":{timestamp}}}"#);
        }
        Ok(())
    }

    fn write_rest(&self, out: &mut Vec<u8>, operation: Operation, version: Option<i64>, options: &Options) {
        if let Some(version) = version {
            // A change by another client adds 1 to the version, which may be the offset of the key's next record.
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
        parts.iter().for_each(|part| out.extend_from_slice(part));
    }

    fn routing<'a>(&self, record: &'a Record, routing: &Routing) -> Result<Option<Cow<'a, str>>, Failure> {
        let pointer = match routing {
            Routing::Id => return Ok(None),
            Routing::Key => return key_text(&record.key.value).map(Some),
            Routing::Value(pointer) => pointer,
        };
        match serde_json::from_slice::<Json>(&self.document).unwrap_or_default().pointer(pointer) {
            Some(Json::String(text)) if !text.is_empty() => Ok(Some(text.clone().into())),
            Some(Json::Number(number)) => Ok(Some(number.to_string().into())),
            _ => Err(Failure::bad_record(format!(
                "the value has no text or number at {pointer} for its routing"
            ))),
        }
    }
}

fn operation(record: &Record, target: &Target, options: &Options) -> Result<Option<Operation>, Failure> {
    match options.on_null {
        _ if !record.value.value.is_null() => Ok(Some(match options.destination.data_stream {
            Some(_) => Operation::Create,
            None if options.is_upsert => Operation::Update,
            None => Operation::Index,
        })),
        OnNull::Fail => {
            Err(Failure::bad_record("the value is null; set behavior.on.null.values to ignore or delete"))
        }
        OnNull::Delete if target.ids == Ids::Key && !record.key.value.is_null() => {
            Ok(Some(Operation::Delete))
        }
        // Only a key can identify an earlier document.
        OnNull::Delete | OnNull::Ignore => Ok(None),
    }
}

fn opening(operation: Operation) -> &'static [u8] {
    match operation {
        Operation::Index => br#"{"index":{"_index":"#,
        Operation::Create => br#"{"create":{"_index":"#,
        Operation::Update => br#"{"update":{"_index":"#,
        Operation::Delete => br#"{"delete":{"_index":"#,
    }
}

fn id<'a>(record: &'a Record, origin: &Origin, ids: Ids) -> Result<Option<Cow<'a, str>>, Unfit> {
    let partition = record.partition.unwrap_or(origin.partition.partition);
    let id = match ids {
        Ids::Server => return Ok(None),
        Ids::Key => key_text(&record.key.value)?,
        Ids::Position => format!("{}+{partition}+{}", record.topic, origin.offset).into(),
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

fn version(record: &Record, origin: &Origin, options: &Options) -> Result<i64, Failure> {
    let Some(name) = &options.version_header else { return Ok(origin.offset) };
    let value = record.headers.iter().rfind(|header| *header.key == **name).map(|header| &header.value.value);
    let version = value.and_then(|value| value.as_i64().or_else(|| value.as_str()?.parse().ok()));
    let missing =
        || Failure::bad_record(format!("the header {name} is missing, or is not an integer of at least 0"));
    version.filter(|version| *version >= 0).ok_or_else(missing)
}
