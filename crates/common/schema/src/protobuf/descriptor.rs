//! Converts an encoded `FileDescriptorProto` to the form in which the parser returns a file, so that it can be printed.
//! Descriptors of clients are never compiled directly: their text passes the same checks as any other.

use std::collections::HashMap;

use klamm_base::text::Quoted;
use prost_reflect::prost_types::uninterpreted_option::NamePart;
use prost_reflect::prost_types::{FileDescriptorProto, UninterpretedOption};
use prost_reflect::{DescriptorPool, DynamicMessage, Kind, ReflectMessage, Value};

use super::built_in::DESCRIPTOR_FILE;
use super::literal::{float, quoted};
use super::simplify::Maps;

/// Options that `pool` does not declare are left out.
pub(super) fn decode(bytes: &[u8], pool: &DescriptorPool, maps: Maps) -> Result<FileDescriptorProto, String> {
    let declared = pool.get_file_by_name(DESCRIPTOR_FILE).map(|_| pool);
    let declared = declared.and_then(|pool| pool.get_message_by_name("google.protobuf.FileDescriptorProto"));
    let descriptor = declared.unwrap_or_else(|| FileDescriptorProto::default().descriptor());
    let mut dynamic = DynamicMessage::decode(descriptor, bytes).map_err(|error| error.to_string())?;
    dynamic.clear_field_by_name("source_code_info");
    rewrite(&mut dynamic)?;
    let mut file: FileDescriptorProto = dynamic.transcode_to().map_err(|error| error.to_string())?;
    super::simplify::file(&mut file, maps);
    Ok(file)
}

/// Checks the names in `descriptor` and all its parts, and makes their options uninterpreted.
fn rewrite(descriptor: &mut DynamicMessage) -> Result<(), String> {
    let is_file = descriptor.descriptor().name() == "FileDescriptorProto";
    for (field, value) in descriptor.fields_mut() {
        match (field.name(), value) {
            ("options", Value::Message(options)) => *options = uninterpreted(options),
            ("name", Value::String(name)) if !is_file => check_name(name)?,
            ("package" | "type_name" | "extendee" | "input_type" | "output_type", Value::String(name)) => {
                check_name(name)?
            }
            (_, Value::List(parts)) => {
                parts.iter_mut().filter_map(Value::as_message_mut).try_for_each(rewrite)?
            }
            _ => {}
        }
    }
    Ok(())
}

fn check_name(name: &str) -> Result<(), String> {
    let is_valid = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_.".contains(&byte));
    if is_valid { Ok(()) } else { Err(format!("the name {} is invalid", Quoted(name))) }
}

fn uninterpreted(options: &DynamicMessage) -> DynamicMessage {
    let mut rewritten = DynamicMessage::new(options.descriptor());
    let field = options.descriptor().get_field_by_name("uninterpreted_option");
    let Some((Kind::Message(option_type), field)) = field.map(|field| (field.kind(), field)) else {
        return rewritten;
    };
    let mut list = Vec::new();
    for (name, kind, value) in
        members(options).into_iter().filter(|(name, ..)| name.name_part != field.name())
    {
        for text in texts(value, &kind) {
            let mut option = UninterpretedOption { name: vec![name.clone()], ..Default::default() };
            match text.strip_prefix('{') {
                Some(fields) => option.aggregate_value = Some(fields.into()),
                None if text.trim_start_matches('-') == "inf" => option.double_value = text.parse().ok(),
                None => option.identifier_value = Some(text),
            }
            let mut dynamic = DynamicMessage::new(option_type.clone());
            list.extend(dynamic.transcode_from(&option).ok().map(|()| Value::Message(dynamic)));
        }
    }
    rewritten.set_field(&field, Value::List(list));
    rewritten
}

/// The fields and extensions that are set, in the order of their numbers.
fn members(message: &DynamicMessage) -> Vec<(NamePart, Kind, &Value)> {
    let name = |name: &str, is_extension| NamePart { name_part: name.into(), is_extension };
    let fields = message.fields().map(|(field, value)| match field.kind() {
        Kind::Message(group) if field.is_group() => (name(group.name(), false), field.kind(), value),
        kind => (name(field.name(), false), kind, value),
    });
    let extensions =
        message.extensions().map(|(field, value)| (name(field.full_name(), true), field.kind(), value));
    fields.chain(extensions).collect()
}

/// The text of a value, or of each element of a list or map, with a space between tokens.
fn texts(value: &Value, kind: &Kind) -> Vec<String> {
    let text = match value {
        Value::List(list) => return list.iter().flat_map(|element| texts(element, kind)).collect(),
        Value::Map(map) => return entry_texts(map, kind),
        Value::Message(message) => message_text(message),
        Value::Bool(value) => value.to_string(),
        Value::I32(value) => value.to_string(),
        Value::I64(value) => value.to_string(),
        Value::U32(value) => value.to_string(),
        Value::U64(value) => value.to_string(),
        // Debug format: only it writes large numbers with an exponent.
        Value::F32(value) => format!("{value:?}").to_lowercase(),
        Value::F64(value) => float(*value),
        Value::String(text) => quoted(text.as_bytes()),
        Value::Bytes(bytes) => quoted(bytes),
        Value::EnumNumber(number) => {
            let value = kind.as_enum().and_then(|values| values.get_value(*number));
            value.map_or(number.to_string(), |value| value.name().into())
        }
    };
    vec![text]
}

fn entry_texts(map: &HashMap<prost_reflect::MapKey, Value>, kind: &Kind) -> Vec<String> {
    let value_kind = kind.as_message().map_or(Kind::Bytes, |entry| entry.map_entry_value_field().kind());
    let entry = |(key, value): (&prost_reflect::MapKey, &Value)| {
        let key = texts(&key.clone().into(), kind).concat();
        format!("{{ key : {key} value : {} }}", texts(value, &value_kind).concat())
    };
    let mut entries: Vec<String> = map.iter().map(entry).collect();
    entries.sort();
    entries
}

fn message_text(message: &DynamicMessage) -> String {
    let fields = members(message).into_iter().map(|(name, kind, value)| {
        let name = if name.is_extension { format!("[ {} ]", name.name_part) } else { name.name_part };
        match (value, texts(value, &kind).join(" , ")) {
            (Value::List(_) | Value::Map(_), elements) => format!("{name} : [ {elements} ] "),
            (_, text) => format!("{name} : {text} "),
        }
    });
    format!("{{ {}}}", fields.collect::<String>())
}
