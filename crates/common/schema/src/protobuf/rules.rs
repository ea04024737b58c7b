//! Rules of the language that the compiler does not check, or checks although Confluent's registry does not.

use std::collections::HashSet;
use std::ops::RangeInclusive;

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto,
};

use super::limits::NAME_BYTES_MAX;
use super::names::{full_name, last_part};
use super::options::{is_true, options_of};

/// Maximum number of reserved ranges and extension ranges in a type. The compiler compares each with each field.
const RANGES_MAX: usize = 2000;

// Numbers of fields in descriptor.proto, of which the paths of declarations consist.
const FILE_MESSAGES: i32 = 4;
const FILE_ENUMS: i32 = 5;
const FILE_EXTENSIONS: i32 = 7;
const FIELDS: i32 = 2;
const MESSAGE_MESSAGES: i32 = 3;
const MESSAGE_ENUMS: i32 = 4;
const MESSAGE_EXTENSIONS: i32 = 6;

/// The path of a declaration, and what is wrong with it.
pub(super) type Violation = (Vec<i32>, String);
type Checked = Result<(), Violation>;

/// The extensions in all files.
#[derive(Clone, Default)]
pub(super) struct Extensions {
    /// The names of the extensions, without their scopes.
    pub names: HashSet<String>,
    /// The numbers of the extensions, each with the last part of the name of the extended message.
    numbers: HashSet<(String, i32)>,
}

/// Fails if the file cannot be compiled. Otherwise returns the first rule that only new schemas must follow and that it breaks.
pub(super) fn check(
    file: &FileDescriptorProto,
    extensions: &mut Extensions,
) -> Result<Option<Violation>, Violation> {
    let is_proto3 = file.syntax() == "proto3";
    Rules { is_proto3, is_new: false, extensions }.file(file)?;
    Ok(Rules { is_proto3, is_new: true, extensions: &mut Extensions::default() }.file(file).err())
}

fn each<T>(number: i32, declarations: &[T], mut check: impl FnMut(&T) -> Checked) -> Checked {
    (0..).zip(declarations).try_for_each(|(index, declaration)| {
        check(declaration).map_err(|(path, cause)| ([&[number, index], &path[..]].concat(), cause))
    })
}

fn require(holds: bool, name: &str, otherwise: &str) -> Checked {
    if holds { Ok(()) } else { Err((Vec::new(), format!("'{name}' {otherwise}"))) }
}

struct Rules<'a> {
    is_proto3: bool,
    is_new: bool,
    extensions: &'a mut Extensions,
}

impl Rules<'_> {
    fn file(&mut self, file: &FileDescriptorProto) -> Checked {
        each(FILE_MESSAGES, &file.message_type, |message| self.message(message, file.package()))?;
        each(FILE_ENUMS, &file.enum_type, |enumeration| self.enumeration(enumeration))?;
        each(FILE_EXTENSIONS, &file.extension, |field| self.extension(field))
    }

    fn message(&mut self, message: &DescriptorProto, scope: &str) -> Checked {
        let name = full_name(scope, message.name());
        require(name.len() <= NAME_BYTES_MAX, message.name(), "has a full name that is too long")?;
        let is_google = scope == "google.protobuf" && name.ends_with("Options");
        require(!is_google, &name, "is a name of google/protobuf/descriptor.proto")?;
        let is_entry = is_true(options_of!(message), "map_entry");
        require(!is_entry || is_valid_entry(message), &name, "is no valid entry of a map")?;
        few_ranges(&name, message.reserved_range.len() + message.extension_range.len())?;
        if self.is_new {
            self.new_message(message, &name)?;
        }
        each(FIELDS, &message.field, packing)?;
        each(MESSAGE_MESSAGES, &message.nested_type, |nested| self.message(nested, &name))?;
        each(MESSAGE_ENUMS, &message.enum_type, |enumeration| self.enumeration(enumeration))?;
        each(MESSAGE_EXTENSIONS, &message.extension, |field| self.extension(field))
    }

    fn new_message(&self, message: &DescriptorProto, name: &str) -> Checked {
        let has_extensions = !message.extension_range.is_empty();
        require(
            !(self.is_proto3 && has_extensions),
            name,
            "has extension ranges, which proto3 does not allow",
        )?;
        let reserved: Vec<_> =
            message.reserved_range.iter().map(|range| range.start()..=range.end() - 1).collect();
        let extended = message.extension_range.iter().map(|range| range.start()..=range.end() - 1);
        disjoint(name, extended.chain(reserved.clone()).collect())?;
        let names = message.reserved_name.iter().map(String::as_str).collect();
        each(FIELDS, &message.field, |field| not_reserved(field.name(), field.number(), &names, &reserved))
    }

    fn enumeration(&self, enumeration: &EnumDescriptorProto) -> Checked {
        let name = enumeration.name();
        require(!enumeration.value.is_empty(), name, "has no values")?;
        few_ranges(name, enumeration.reserved_range.len())?;
        if !self.is_new {
            return Ok(());
        }
        let starts_with_zero = enumeration.value.first().is_some_and(|value| value.number() == 0);
        require(starts_with_zero || !self.is_proto3, name, "must begin with the value 0 in proto3")?;
        let may_have_aliases = is_true(options_of!(enumeration), "allow_alias");
        require(
            may_have_aliases || !has_aliases(enumeration),
            name,
            "repeats a number without the option allow_alias",
        )?;
        let reserved: Vec<_> =
            enumeration.reserved_range.iter().map(|range| range.start()..=range.end()).collect();
        disjoint(name, reserved.clone())?;
        let names = enumeration.reserved_name.iter().map(String::as_str).collect();
        each(FIELDS, &enumeration.value, |value| {
            not_reserved(value.name(), value.number(), &names, &reserved)
        })
    }

    fn extension(&mut self, field: &FieldDescriptorProto) -> Checked {
        self.extensions.names.insert(field.name().into());
        let is_free = self.extensions.numbers.insert((last_part(field.extendee()).into(), field.number()));
        require(is_free, field.name(), "has the number of another extension").and(packing(field))
    }
}

pub(super) fn has_aliases(enumeration: &EnumDescriptorProto) -> bool {
    let mut numbers = HashSet::new();
    !enumeration.value.iter().all(|value| numbers.insert(value.number()))
}

fn few_ranges(name: &str, count: usize) -> Checked {
    require(count <= RANGES_MAX, name, &format!("has more than {RANGES_MAX} ranges of numbers"))
}

fn disjoint(name: &str, mut ranges: Vec<RangeInclusive<i32>>) -> Checked {
    require(!ranges.iter().any(RangeInclusive::is_empty), name, "has a range that ends before it begins")?;
    ranges.sort_by_key(|range| *range.start());
    require(ranges.windows(2).all(|pair| pair[0].end() < pair[1].start()), name, "has ranges that overlap")
}

fn not_reserved(name: &str, number: i32, names: &HashSet<&str>, numbers: &[RangeInclusive<i32>]) -> Checked {
    require(!names.contains(name), name, "is a reserved name")?;
    require(!numbers.iter().any(|range| range.contains(&number)), name, "has a reserved number")
}

fn packing(field: &FieldDescriptorProto) -> Checked {
    let has_length = matches!(field.r#type(), Type::String | Type::Bytes | Type::Message | Type::Group);
    let is_packable = field.label() == Label::Repeated && !has_length;
    let is_packed = is_true(options_of!(field), "packed");
    require(is_packable || !is_packed, field.name(), "is packed, but is no repeated number")
}

fn is_valid_entry(message: &DescriptorProto) -> bool {
    let [key, value] = message.field.as_slice() else { return false };
    let is_single =
        |field: &FieldDescriptorProto| field.label() != Label::Repeated && field.r#type() != Type::Group;
    let is_key = key.type_name.is_none() && !matches!(key.r#type(), Type::Double | Type::Float | Type::Bytes);
    (key.number(), value.number()) == (1, 2) && is_key && is_single(key) && is_single(value)
}
