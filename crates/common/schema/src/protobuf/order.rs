//! The order of the declarations in a parsed file.

use std::collections::HashSet;

use prost_reflect::prost_types::field_descriptor_proto::Type;
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto,
};

use super::names::is_generated_entry;
use super::options;

/// Message indexes count only the messages that are written as such. When the messages that are generated for maps and
/// groups come last, the indexes are positions in the descriptor.
pub(super) fn generated_messages_last(file: &mut FileDescriptorProto) {
    generated_last(&mut file.message_type, file.extension.iter());
}

fn generated_last<'a>(
    messages: &mut [DescriptorProto],
    fields: impl Iterator<Item = &'a FieldDescriptorProto>,
) {
    let groups: HashSet<&str> =
        fields.filter(|field| field.r#type() == Type::Group).map(|field| field.type_name()).collect();
    messages.sort_by_cached_key(|message| is_generated_entry(message) || groups.contains(message.name()));
    for message in messages {
        generated_last(&mut message.nested_type, [&message.field, &message.extension].into_iter().flatten());
    }
}

/// Sorts what has no meaningful order. Messages keep theirs because of the message indexes.
pub(super) fn normalize(file: &mut FileDescriptorProto) {
    file.syntax.take_if(|syntax| syntax == "proto2");
    options::for_each_list(file, &mut |list| list.sort_by_cached_key(options::name_of));
    sort_imports(file);
    sort_scope(&mut file.message_type, &mut file.enum_type, &mut file.extension);
}

fn sort_imports(file: &mut FileDescriptorProto) {
    let written = file.dependency.clone();
    file.dependency.sort();
    for index in file.public_dependency.iter_mut().chain(&mut file.weak_dependency) {
        let sorted = written.get(*index as usize).and_then(|name| file.dependency.binary_search(name).ok());
        *index = sorted.map_or(*index, |sorted| sorted as i32);
    }
}

fn sort_scope(
    messages: &mut [DescriptorProto],
    enums: &mut [EnumDescriptorProto],
    extensions: &mut [FieldDescriptorProto],
) {
    messages.iter_mut().for_each(sort_message);
    enums.iter_mut().for_each(sort_enum);
    extensions.sort_by(|a, b| (a.extendee(), a.number()).cmp(&(b.extendee(), b.number())));
}

fn sort_message(message: &mut DescriptorProto) {
    message.field.sort_by_key(|field| field.number());
    message.reserved_range.sort_by_key(|range| range.start());
    message.reserved_name.sort();
    message.extension_range.sort_by_key(|range| range.start());
    sort_scope(&mut message.nested_type, &mut message.enum_type, &mut message.extension);
}

/// The first value stays the first, because it is the default.
fn sort_enum(enumeration: &mut EnumDescriptorProto) {
    enumeration.value.get_mut(1..).unwrap_or_default().sort_by_key(|value| value.number());
    enumeration.reserved_range.sort_by_key(|range| range.start());
    enumeration.reserved_name.sort();
}
