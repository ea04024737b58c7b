//! A record as the lines of a bulk request: an action, and for all but a delete a document.

use std::borrow::Cow;
use std::io::Write;

use klamm_connect_api::plugin::Warnings;
use klamm_connect_api::{Failure, Origin, Record};
use klamm_connect_converters::json::write_string;
use serde_json::Value as Json;

use super::bulk::Item;
use super::change::Change;
use super::document::Documents;
use super::key::key_text;
use super::options::{IdSource, Options, Routing, Types};
use super::outcome::Operation;
use super::unchanged::{unchanged_fields, without_fields};
use super::version::version;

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
    /// The record cannot be converted, so `drop.invalid.message` applies; or its index cannot be prepared.
    Invalid(Failure),
    /// The server would refuse the document, so `behavior.on.malformed.documents` applies.
    Malformed(String),
    /// A request has failed, perhaps because of an earlier record.
    Failed(Failure),
}

impl From<Failure> for Unfit {
    fn from(failure: Failure) -> Unfit {
        Unfit::Invalid(failure)
    }
}

/// What identifies a document, unless the server chooses its id.
pub struct Address<'a> {
    pub index: &'a str,
    pub id: Option<Cow<'a, str>>,
    pub routing: Option<Cow<'a, str>>,
}

impl Address<'_> {
    pub fn write(&self, out: &mut Vec<u8>) {
        write_string(out, self.index);
        if let Some(id) = &self.id {
            out.extend_from_slice(br#","_id":"#);
            write_string(out, id);
        }
        if let Some(routing) = &self.routing {
            out.extend_from_slice(br#","routing":"#);
            write_string(out, routing);
        }
    }
}

pub struct Action<'a> {
    pub operation: Operation,
    pub address: Address<'a>,
    pub version: Option<i64>,
    pub types: Types,
    /// The fields that the document still lacks, because the record has placeholders for them.
    pub unchanged: Vec<String>,
}

pub struct Actions {
    documents: Documents,
    /// The document of the current record. It is made before its action, because the routing may be a field
    /// of it.
    document: Vec<u8>,
}

impl Actions {
    pub fn new(options: &Options, warnings: Warnings) -> Actions {
        Actions { documents: Documents::new(options, warnings), document: Vec::new() }
    }

    /// Returns the action of a write or a delete. The value of a write becomes the current document.
    pub fn begin<'a>(
        &mut self,
        change: Change,
        record: &'a mut Record,
        origin: &Origin,
        target: &'a Target,
        options: &Options,
    ) -> Result<Action<'a>, Unfit> {
        let operation = match change {
            Change::Delete => Operation::Delete,
            _ if options.destination.data_stream.is_some() => Operation::Create,
            _ if options.is_upsert => Operation::Update,
            _ => Operation::Index,
        };
        let can_replace = options.can_replace(target.ids);
        let types = options.types_of(&record.key.value, target.ids);
        let mut unchanged = Vec::new();
        self.document.clear();
        if operation != Operation::Delete {
            if can_replace {
                unchanged = unchanged_fields(&record.value.value, &options.changes.placeholders);
            }
            self.write_document(record, &unchanged, types, target, options)?;
        }
        let record: &'a Record = record;
        let id = id(record, origin, target.ids)?;
        let routing = self.routing(record, &options.routing)?;
        // Upserts have the server's versions, which cannot be compared with offsets.
        let has_version = can_replace && !options.is_upsert;
        let version = if has_version { Some(version(record, origin, options)?) } else { None };
        let address = Address { index: &target.index, id, routing };
        Ok(Action { operation, address, version, types, unchanged })
    }

    pub fn document(&self) -> &[u8] {
        &self.document
    }

    /// Adds a field at the end of the current document, in place of its closing brace.
    pub fn add_field(&mut self, name: &str, value: &Json) {
        self.document.pop();
        if self.document.len() > 1 {
            self.document.push(b',');
        }
        write_string(&mut self.document, name);
        // Writing to a vector cannot fail.
        let _ = write!(self.document, ":{value}}}");
    }

    fn write_document(
        &mut self,
        record: &mut Record,
        unchanged: &[String],
        types: Types,
        target: &Target,
        options: &Options,
    ) -> Result<(), Unfit> {
        let data_stream = options.destination.data_stream.as_ref();
        let needs_timestamp = data_stream.is_some_and(|stream| stream.timestamp_field == TIMESTAMP_FIELD);
        let lacks_timestamp = needs_timestamp && record.value.value.get(TIMESTAMP_FIELD).is_none();
        let type_name = record.value.value.type_name();
        let data = without_fields(std::mem::take(&mut record.value), unchanged);
        self.documents.write(&mut self.document, data, types, target.ignores_schema)?;
        if !self.document.starts_with(b"{") {
            return Err(Unfit::Malformed(format!(
                "a document must be a JSON object, but the value is of type {type_name}; check value.converter"
            )));
        }
        if lacks_timestamp {
            let timestamp =
                record.timestamp_ms.ok_or_else(|| Failure::bad_record("a data stream needs a timestamp"))?;
            self.add_field(TIMESTAMP_FIELD, &timestamp.into());
        }
        Ok(())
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

/// Appends the lines of an action, and returns their item, whose field `record` the caller must set.
pub fn write_item(
    out: &mut Vec<u8>,
    operation: Operation,
    address: &Address<'_>,
    version: Option<i64>,
    document: &[u8],
    options: &Options,
) -> Item {
    let begin = out.len();
    out.extend_from_slice(opening(operation));
    let address_begin = out.len();
    address.write(out);
    let address_range = if address.id.is_some() { Some(address_begin..out.len()) } else { None };
    if let Some(version) = version {
        // A change by another client adds 1 to the version, which may be the offset of the key's next record.
        // With `external_gte`, that record is written all the same.
        let kind = if options.version_header.is_some() { "external" } else { "external_gte" };
        let _ = write!(out, r#","version":{version},"version_type":"{kind}""#);
    }
    let parts: [&[u8]; 3] = match operation {
        Operation::Delete => [b"}}\n", b"", b""],
        Operation::Update => {
            [b",\"retry_on_conflict\":3}}\n{\"doc\":", document, b",\"doc_as_upsert\":true}\n"]
        }
        Operation::Index | Operation::Create => [b"}}\n", document, b"\n"],
    };
    for part in parts {
        out.extend_from_slice(part);
    }
    Item { record: 0, operation, version, lines: begin..out.len(), document: address_range }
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
