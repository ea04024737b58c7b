//! Converts messages between Protobuf's JSON mapping and the binary encoding.

use std::fmt;
use std::io;

use prost_reflect::{
    DynamicMessage, FieldDescriptor, MessageDescriptor, ReflectMessage, SerializeOptions, Value,
};
use serde_json::ser::Formatter;

use super::maps;
use crate::document::Document;

/// Maximum depth of objects in the output. The decoder's own limit begins again in each `Any`.
const DEPTH_MAX: usize = 100;
/// Maximum size of the output. An empty message has two bytes, and its JSON has all its fields.
const BYTES_MAX: usize = 256 << 20;
/// Approximate memory for a field in a `DynamicMessage`.
const FIELD_BYTES: usize = 64;

/// Why JSON or bytes are not a message of a given type.
pub(super) enum MessageFault {
    Json(serde_json::Error),
    Binary(prost::DecodeError),
    MissingField(FieldDescriptor),
    TooLarge,
}

impl fmt::Display for MessageFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MessageFault::Json(error) => error.fmt(f),
            MessageFault::Binary(error) => error.fmt(f),
            MessageFault::MissingField(field) => {
                write!(f, "the required field '{}' is missing", field.full_name())
            }
            MessageFault::TooLarge => write!(f, "its JSON has more than {BYTES_MAX} bytes"),
        }
    }
}

pub(super) fn encode(descriptor: &MessageDescriptor, json: &str) -> Result<Vec<u8>, MessageFault> {
    let mut reader = serde_json::Deserializer::from_str(json);
    let message = DynamicMessage::deserialize(descriptor.clone(), &mut reader);
    let mut message =
        message.and_then(|message| reader.end().map(|()| message)).map_err(MessageFault::Json)?;
    for_each_message(&mut message, &mut |message| check_required(message))?;
    Ok(maps::encode_sorted(message))
}

/// Like Java's console consumer, also prints fields that are not set, except messages and members of oneofs.
pub(super) fn decode(descriptor: &MessageDescriptor, bytes: &[u8]) -> Result<String, MessageFault> {
    let mut message = DynamicMessage::decode(descriptor.clone(), bytes).map_err(MessageFault::Binary)?;
    let mut added = 0;
    let mut has_maps = false;
    for_each_message(&mut message, &mut |message| {
        check_required(message)?;
        has_maps |= maps::has_entries_to_sort(message);
        added += set_defaults(message);
        if added > BYTES_MAX { Err(MessageFault::TooLarge) } else { Ok(()) }
    })?;
    let json = print(&message)?;
    let Some(mut document) = has_maps.then(|| Document::parse(&json).ok()).flatten() else { return Ok(json) };
    maps::sort_json(&mut document, descriptor);
    Ok(document.to_string())
}

fn print(message: &DynamicMessage) -> Result<String, MessageFault> {
    let mut writer = serde_json::Serializer::with_formatter(Output(Vec::new()), Depth(0));
    let options = SerializeOptions::new().skip_default_fields(false);
    message.serialize_with_options(&mut writer, &options).map_err(MessageFault::Json)?;
    String::from_utf8(writer.into_inner().0)
        .map_err(|error| MessageFault::Json(serde_json::Error::io(io::Error::other(error))))
}

type Visitor<'a> = &'a mut dyn FnMut(&mut DynamicMessage) -> Result<(), MessageFault>;

fn for_each_message(message: &mut DynamicMessage, visitor: Visitor<'_>) -> Result<(), MessageFault> {
    message.fields_mut().try_for_each(|(_, value)| visit_value(value, visitor))?;
    message.extensions_mut().try_for_each(|(_, value)| visit_value(value, visitor))?;
    visitor(message)
}

fn visit_value(value: &mut Value, visitor: Visitor<'_>) -> Result<(), MessageFault> {
    match value {
        Value::Message(message) => for_each_message(message, visitor),
        Value::List(list) => list.iter_mut().try_for_each(|value| visit_value(value, visitor)),
        Value::Map(map) => map.values_mut().try_for_each(|value| visit_value(value, visitor)),
        _ => Ok(()),
    }
}

fn check_required(message: &DynamicMessage) -> Result<(), MessageFault> {
    let missing =
        message.descriptor().fields().find(|field| field.is_required() && !message.has_field(field));
    missing.map_or(Ok(()), |field| Err(MessageFault::MissingField(field)))
}

/// Sets the optional fields of proto2, which the serializer would leave out. Returns the size of all defaults.
fn set_defaults(message: &mut DynamicMessage) -> usize {
    let mut bytes = 0;
    for field in message.descriptor().fields() {
        if message.has_field(&field) {
            continue;
        }
        if field.supports_presence()
            && field.containing_oneof().is_none()
            && field.kind().as_message().is_none()
        {
            message.set_field(&field, field.default_value());
            bytes += FIELD_BYTES + field.field_descriptor_proto().default_value().len();
        }
        bytes += 1;
    }
    bytes
}

struct Output(Vec<u8>);

impl io::Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > BYTES_MAX {
            Err(io::Error::other(MessageFault::TooLarge.to_string()))
        } else {
            self.0.write(bytes)
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes compact JSON and counts the open objects.
struct Depth(usize);

impl Formatter for Depth {
    fn begin_object<W: ?Sized + io::Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0 += 1;
        if self.0 > DEPTH_MAX {
            return Err(io::Error::other(format!("messages are nested more than {DEPTH_MAX} levels deep")));
        }
        writer.write_all(b"{")
    }

    fn end_object<W: ?Sized + io::Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0 -= 1;
        writer.write_all(b"}")
    }
}
