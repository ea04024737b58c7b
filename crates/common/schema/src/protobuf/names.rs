//! Names that Protobuf derives from other names.

use prost_reflect::prost_types::field_descriptor_proto::Type;
use prost_reflect::prost_types::{DescriptorProto, FieldDescriptorProto};

pub(super) fn last_part(name: &str) -> &str {
    name.rsplit('.').next().unwrap_or(name)
}

pub(super) fn full_name(scope: &str, name: &str) -> String {
    if scope.is_empty() { name.into() } else { format!("{scope}.{name}") }
}

/// The name in JSON of a field without the option `json_name`.
pub(super) fn json_name(field: &str) -> String {
    let mut words = field.split('_');
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |name, word| name + &capitalized(word))
}

/// The name of the message that is generated for a field `map<K, V>`.
pub(super) fn entry_name(field: &str) -> String {
    field.split('_').map(capitalized).collect::<String>() + "Entry"
}

fn capitalized(word: &str) -> String {
    let mut characters = word.chars();
    characters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(characters).collect()
}

/// The type of a field as it is written.
pub(super) fn type_name(field: &FieldDescriptorProto) -> String {
    match field.r#type.and_then(|number| Type::try_from(number).ok()) {
        Some(scalar) if field.type_name().is_empty() => scalar.as_str_name()["TYPE_".len()..].to_lowercase(),
        _ => field.type_name().into(),
    }
}

/// Whether the parser generated `message` for a field `map<K, V>`. An entry that is written as a message, as Java's
/// serializer does, has its option among the uninterpreted ones.
pub(super) fn is_generated_entry(message: &DescriptorProto) -> bool {
    message.options.as_ref().is_some_and(|options| options.map_entry())
}
