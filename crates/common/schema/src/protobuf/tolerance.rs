//! What Confluent's registry accepts and protoc does not. It is removed from the copy of a file that is compiled.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use prost_reflect::DescriptorPool;
use prost_reflect::prost_types::uninterpreted_option::NamePart;
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, EnumValueDescriptorProto, FileDescriptorProto, UninterpretedOption,
};

use super::names::last_part;
use super::options::{self, name_of};

/// The fields of `FileOptions`, `FieldOptions` and the like.
static STANDARD_OPTIONS: LazyLock<HashSet<String>> = LazyLock::new(|| {
    let file = DescriptorPool::global().get_file_by_name(super::built_in::DESCRIPTOR_FILE);
    let messages =
        file.iter().flat_map(|file| file.messages()).filter(|message| message.name().ends_with("Options"));
    let names = |message: prost_reflect::MessageDescriptor| message.descriptor_proto().field.clone();
    messages.flat_map(names).filter_map(|field| field.name).collect()
});

/// Options that no file declares, by the position of their list in the file. They remain in the text of the schema.
#[derive(Clone, Debug, Default)]
pub(super) struct Undeclared(HashMap<usize, Vec<UninterpretedOption>>);

impl Undeclared {
    /// `extensions` has the names of all extensions, without their scopes.
    pub fn take(file: &mut FileDescriptorProto, extensions: &HashSet<String>) -> Undeclared {
        let is_declared = |part: &NamePart| {
            let names = if part.is_extension { extensions } else { &STANDARD_OPTIONS };
            names.contains(last_part(&part.name_part))
        };
        let mut taken = HashMap::new();
        let mut position = 0;
        options::for_each_list(file, &mut |list| {
            let undeclared: Vec<_> =
                list.extract_if(.., |option| !option.name.first().is_some_and(is_declared)).collect();
            taken.extend((!undeclared.is_empty()).then_some((position, undeclared)));
            position += 1;
        });
        Undeclared(taken)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// `file` has the declarations of the file from which the options were taken, in the same order.
    pub fn restore(&self, file: &mut FileDescriptorProto) {
        let mut position = 0;
        options::for_each_list(file, &mut |list| {
            list.extend(self.0.get(&position).into_iter().flatten().cloned());
            position += 1;
        });
    }
}

/// Allows reserved numbers, several names for a number in an enum, and enums that do not begin with 0.
pub(super) fn relax(messages: &mut [DescriptorProto], enums: &mut [EnumDescriptorProto], is_proto3: bool) {
    for message in messages {
        message.reserved_range.clear();
        relax(&mut message.nested_type, &mut message.enum_type, is_proto3);
    }
    for enumeration in enums {
        enumeration.reserved_range.clear();
        if is_proto3 {
            begin_with_zero(enumeration);
        }
        if super::rules::has_aliases(enumeration) {
            let name = vec![NamePart { name_part: "allow_alias".into(), is_extension: false }];
            let options = &mut enumeration.options.get_or_insert_default().uninterpreted_option;
            options.retain(|option| name_of(option) != "allow_alias");
            options.push(UninterpretedOption {
                name,
                identifier_value: Some("true".into()),
                ..Default::default()
            });
        }
    }
}

fn begin_with_zero(enumeration: &mut EnumDescriptorProto) {
    if enumeration.value.iter().all(|value| value.number() != 0) {
        let name = Some(format!("UNKNOWN_ENUM_VALUE_{}_0", enumeration.name()));
        enumeration.value.push(EnumValueDescriptorProto { name, number: Some(0), options: None });
    }
    enumeration.value.sort_by_key(|value| value.number() != 0);
}
