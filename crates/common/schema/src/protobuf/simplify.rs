//! Removes what a compiler has added to a file: derived names in JSON, and the entries of maps.

use std::collections::{HashMap, HashSet};

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{
    DescriptorProto, FieldDescriptorProto, FileDescriptorProto, MessageOptions,
};

use super::limits::NAME_BYTES_MAX;
use super::names::{entry_name, full_name, json_name};
use super::options::{is_true, options_of};

/// Which entries of maps become `map<K, V>`. The others are printed as messages, as Confluent's registry prints all.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Maps {
    All,
    /// Serializers count the entries in a descriptor for message indexes, and deserializers count the messages in the text.
    /// So an entry stays a message if another message follows it.
    KeepingIndexes,
}

pub(super) fn file(file: &mut FileDescriptorProto, maps: Maps) {
    let mut uses = Uses::default();
    uses.count_fields(&file.extension);
    uses.count_messages(&file.message_type);
    for method in file.service.iter().flat_map(|service| &service.method) {
        uses.shared.extend([method.input_type().into(), method.output_type().into()]);
    }
    let package = format!(".{}", file.package());
    file.extension.iter_mut().for_each(remove_derived_json_name);
    for declared in &mut file.message_type {
        message(declared, package.trim_end_matches('.'), maps, &uses.shared);
    }
}

/// Full names of types. An entry that something other than its map refers to must stay a message.
#[derive(Default)]
struct Uses {
    seen: HashSet<String>,
    shared: HashSet<String>,
}

impl Uses {
    fn count_messages(&mut self, messages: &[DescriptorProto]) {
        for message in messages {
            self.count_fields(&message.field);
            self.count_fields(&message.extension);
            self.count_messages(&message.nested_type);
        }
    }

    fn count_fields(&mut self, fields: &[FieldDescriptorProto]) {
        for name in fields.iter().map(|field| field.type_name()).filter(|name| name.starts_with('.')) {
            if !self.seen.insert(name.into()) {
                self.shared.insert(name.into());
            }
        }
    }
}

fn message(declared: &mut DescriptorProto, scope: &str, maps: Maps, shared: &HashSet<String>) {
    let name = format!("{scope}.{}", declared.name());
    declared.field.iter_mut().chain(&mut declared.extension).for_each(remove_derived_json_name);
    if name.len() <= NAME_BYTES_MAX {
        declared.nested_type.iter_mut().for_each(|nested| message(nested, &name, maps, shared));
        restore_maps(declared, &name, maps, shared);
    }
}

fn restore_maps(message: &mut DescriptorProto, name: &str, maps: Maps, shared: &HashSet<String>) {
    let repeated = message.field.iter_mut().filter(|field| field.label() == Label::Repeated);
    let repeated =
        repeated.filter(|field| field.r#type() != Type::Group && !shared.contains(field.type_name()));
    // Confluent's Java classes call the entry of the field `tags` `tagsEntry`, and protoc calls it `TagsEntry`.
    let mut fields: HashMap<_, _> =
        repeated.map(|field| (entry_name(field.name()).to_lowercase(), field)).collect();
    for nested in message.nested_type.iter_mut().rev() {
        let is_type = |field: &&mut FieldDescriptorProto| {
            field.type_name() == nested.name() || field.type_name() == full_name(name, nested.name())
        };
        match fields.remove(&nested.name().to_lowercase()).filter(is_type).filter(|_| is_plain_entry(nested))
        {
            Some(field) => {
                field.r#type = Some(Type::Message.into());
                field.type_name = nested.name.clone();
                nested.options = Some(MessageOptions { map_entry: Some(true), ..Default::default() });
            }
            None if maps == Maps::KeepingIndexes => break,
            None => {}
        }
    }
}

fn is_plain_entry(message: &DescriptorProto) -> bool {
    let fields = message.field.iter().map(|field| (field.name(), field.number()));
    is_true(options_of!(message), "map_entry")
        && fields.eq([("key", 1), ("value", 2)])
        && message.nested_type.is_empty()
        && message.enum_type.is_empty()
}

fn remove_derived_json_name(field: &mut FieldDescriptorProto) {
    if field.json_name() == json_name(field.name()) {
        field.json_name = None;
    }
}
