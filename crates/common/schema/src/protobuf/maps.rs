//! Sorts the entries of maps, which a `DynamicMessage` has in a random order. Equal keys of records must have equal bytes to
//! reach the same partition, and a record should always be printed the same.

use prost::Message;
use prost::encoding::{WireType, encode_key, encode_varint};
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, ReflectMessage, Value};

use crate::document::Document;

pub(super) fn has_entries_to_sort(message: &DynamicMessage) -> bool {
    message.fields().any(|(_, value)| value.as_map().is_some_and(|map| map.len() > 1))
}

pub(super) fn encode_sorted(mut message: DynamicMessage) -> Vec<u8> {
    let mut bytes = Vec::new();
    let fields: Vec<_> = message.take_fields().collect();
    for (field, value) in fields {
        if let Kind::Message(inner) = field.kind() {
            messages_in(value, &inner).into_iter().for_each(|inner| encode_field(&field, inner, &mut bytes));
        } else {
            let mut alone = DynamicMessage::new(message.descriptor());
            alone.set_field(&field, value);
            bytes.extend(alone.encode_to_vec());
        }
    }
    // The extensions remain.
    [bytes, message.encode_to_vec()].concat()
}

/// The message of a field, or the elements of its list, or the entries of its map.
fn messages_in(value: Value, descriptor: &MessageDescriptor) -> Vec<DynamicMessage> {
    match value {
        Value::Message(message) => vec![message],
        Value::List(list) => list.into_iter().flat_map(|element| messages_in(element, descriptor)).collect(),
        Value::Map(map) => {
            let mut pairs: Vec<_> = map.into_iter().collect();
            pairs.sort_by(|a, b| a.0.cmp(&b.0));
            let entry = |(key, value): (prost_reflect::MapKey, Value)| {
                let mut entry = DynamicMessage::new(descriptor.clone());
                entry.set_field_by_number(1, key.into());
                entry.set_field_by_number(2, value);
                entry
            };
            pairs.into_iter().map(entry).collect()
        }
        _ => Vec::new(),
    }
}

fn encode_field(field: &FieldDescriptor, message: DynamicMessage, bytes: &mut Vec<u8>) {
    let inner = encode_sorted(message);
    if field.is_group() {
        encode_key(field.number(), WireType::StartGroup, bytes);
        bytes.extend(inner);
        encode_key(field.number(), WireType::EndGroup, bytes);
    } else {
        encode_key(field.number(), WireType::LengthDelimited, bytes);
        encode_varint(inner.len() as u64, bytes);
        bytes.extend(inner);
    }
}

/// `json` is a message of the type `descriptor`, a list of them, or the map whose entries have that type.
pub(super) fn sort_json(json: &mut Document, descriptor: &MessageDescriptor) {
    match json {
        _ if matches!(descriptor.full_name(), "google.protobuf.Struct" | "google.protobuf.Value") => {
            json.sort_keys()
        }
        Document::Array(items) => items.iter_mut().for_each(|item| sort_json(item, descriptor)),
        Document::Object(members) => {
            let is_map = descriptor.is_map_entry();
            if is_map {
                members.sort_by(|a, b| a.0.cmp(&b.0));
            }
            for (name, value) in members {
                let field =
                    if is_map { descriptor.get_field(2) } else { descriptor.get_field_by_json_name(name) };
                if let Some(Kind::Message(inner)) = field.map(|field| field.kind()) {
                    sort_json(value, &inner);
                }
            }
        }
        _ => {}
    }
}
