//! Prints a file in the layout of Confluent's registry. The file is in the form in which the parser returns it: types and
//! options are as they were written.

use std::collections::HashMap;

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto, MethodDescriptorProto,
    ServiceDescriptorProto,
};

use super::literal::{float, quoted, unescaped};
use super::names::{is_generated_entry, last_part, type_name};
use super::options::{in_brackets, indented, options_of, statements};

const FIELD_NUMBER_MAX: i32 = (1 << 29) - 1;

pub(super) fn file(file: &FileDescriptorProto) -> String {
    let mut scope = Scope::new(&file.message_type, file.syntax() == "proto3");
    let syntax = file.syntax.iter().map(|syntax| format!("syntax = {};\n", quoted(syntax.as_bytes())));
    let package =
        file.package.iter().filter(|name| !name.is_empty()).map(|name| format!("package {name};\n"));
    let extensions = scope.extensions(&file.extension);
    let rest = sections([
        imports(file),
        statements(options_of!(file)),
        scope.types(&file.message_type, &file.enum_type),
        extensions,
        file.service.iter().map(service).collect(),
    ]);
    syntax.chain(package).chain([format!("\n{rest}")]).collect::<String>().trim_end().to_owned() + "\n"
}

/// Joins parts of a text with empty lines.
fn sections(sections: impl IntoIterator<Item = String>) -> String {
    sections.into_iter().filter(|section| !section.is_empty()).collect::<Vec<_>>().join("\n")
}

fn block(head: &str, body: &[String]) -> String {
    match sections(body.iter().map(|section| indented(section))) {
        body if body.is_empty() => format!("{head} {{}}\n"),
        body => format!("{head} {{\n{body}}}\n"),
    }
}

fn imports(file: &FileDescriptorProto) -> String {
    let mut imports: Vec<_> = file.dependency.iter().map(|name| ("", name)).collect();
    for (kind, indexes) in [("weak ", &file.weak_dependency), ("public ", &file.public_dependency)] {
        for index in indexes {
            imports.get_mut(*index as usize).into_iter().for_each(|import| import.0 = kind);
        }
    }
    imports.sort_by(|a, b| a.0.cmp(b.0));
    imports.iter().map(|(kind, name)| format!("import {kind}{};\n", quoted(name.as_bytes()))).collect()
}

/// The inside of a file or a message.
struct Scope<'a> {
    is_proto3: bool,
    /// The messages that have not been printed as part of a map or a group.
    messages: HashMap<&'a str, &'a DescriptorProto>,
}

impl<'a> Scope<'a> {
    fn new(messages: &'a [DescriptorProto], is_proto3: bool) -> Self {
        Scope { is_proto3, messages: messages.iter().map(|message| (message.name(), message)).collect() }
    }

    fn types(&self, messages: &[DescriptorProto], enums: &[EnumDescriptorProto]) -> String {
        let messages = messages.iter().filter(|message| self.messages.contains_key(message.name()));
        let messages = messages
            .map(|message| block(&format!("message {}", message.name()), &body(message, self.is_proto3)));
        messages.chain(enums.iter().map(enumeration)).collect()
    }

    fn extensions(&mut self, fields: &[FieldDescriptorProto]) -> String {
        let extend = |fields: &[FieldDescriptorProto]| {
            let body: String = fields.iter().map(|field| self.field(field, false)).collect();
            block(&format!("extend {}", fields[0].extendee()), &[body])
        };
        fields.chunk_by(|a, b| a.extendee == b.extendee).map(extend).collect()
    }

    /// The fields outside of oneofs, and the oneofs.
    fn fields(&mut self, message: &DescriptorProto) -> (String, String) {
        let mut plain = String::new();
        let mut members = vec![String::new(); message.oneof_decl.len()];
        for field in &message.field {
            let index = field.oneof_index.filter(|_| !field.proto3_optional());
            match index.and_then(|index| members.get_mut(index as usize)) {
                Some(members) => *members += &self.field(field, true),
                None => plain += &self.field(field, false),
            }
        }
        let oneofs = message.oneof_decl.iter().zip(members).filter(|(_, members)| !members.is_empty());
        let oneofs = oneofs.map(|(oneof, members)| {
            block(&format!("oneof {}", oneof.name()), &[sections([statements(options_of!(oneof)), members])])
        });
        (plain, oneofs.collect())
    }

    fn field(&mut self, field: &FieldDescriptorProto, in_oneof: bool) -> String {
        let label = match field.label() {
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if field.proto3_optional() || !(self.is_proto3 || in_oneof) => "optional ",
            Label::Optional => "",
        };
        let end = format!("= {}{}", field.number(), field_options(field));
        match self.take_generated(field) {
            Some(group) if field.r#type() == Type::Group => {
                block(&format!("{label}group {} {end}", group.name()), &body(group, self.is_proto3))
            }
            Some(entry) => {
                let types: Vec<_> = entry.field.iter().map(type_name).collect();
                format!("map<{}> {} {end};\n", types.join(", "), field.name())
            }
            None => format!("{label}{} {} {end};\n", type_name(field), field.name()),
        }
    }

    /// The message that is declared by a map or a group.
    fn take_generated(&mut self, field: &FieldDescriptorProto) -> Option<&'a DescriptorProto> {
        let name = last_part(field.type_name());
        let is_map = field.r#type() == Type::Message && field.type_name() == name;
        let is_map = is_map && is_generated_entry(self.messages.get(name)?);
        if is_map || field.r#type() == Type::Group { self.messages.remove(name) } else { None }
    }
}

fn body(message: &DescriptorProto, is_proto3: bool) -> [String; 7] {
    let mut scope = Scope::new(&message.nested_type, is_proto3);
    let (fields, oneofs) = scope.fields(message);
    let extensions = scope.extensions(&message.extension);
    let numbers = |start: i32, end: i32| range(start, end.saturating_sub(1), FIELD_NUMBER_MAX);
    let extension_ranges = message.extension_range.iter().map(|range| {
        let options = in_brackets(options_of!(range), Vec::new());
        format!("extensions {}{options};\n", numbers(range.start(), range.end()))
    });
    let ranges = message.reserved_range.iter().map(|range| numbers(range.start(), range.end()));
    [
        reserved(ranges.collect(), &message.reserved_name),
        statements(options_of!(message)),
        fields,
        oneofs,
        extension_ranges.collect(),
        extensions,
        scope.types(&message.nested_type, &message.enum_type),
    ]
}

fn field_options(field: &FieldDescriptorProto) -> String {
    let default =
        field.default_value.iter().map(|value| format!("default = {}", default_value(field, value)));
    let json_name = field.json_name.iter().map(|name| format!("json_name = {}", quoted(name.as_bytes())));
    in_brackets(options_of!(field), default.chain(json_name).collect())
}

fn default_value(field: &FieldDescriptorProto, value: &str) -> String {
    match (field.r#type(), value.parse::<f64>()) {
        (Type::String, _) => quoted(value.as_bytes()),
        (Type::Bytes, _) => quoted(&unescaped(value)),
        (Type::Double | Type::Float, Ok(number)) if field.type_name().is_empty() => {
            float(number).trim_end_matches(".0").into()
        }
        _ if value.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte)) => value.into(),
        _ => quoted(value.as_bytes()),
    }
}

fn range(first: i32, last: i32, max: i32) -> String {
    match last {
        _ if last == first => first.to_string(),
        _ if last >= max => format!("{first} to max"),
        _ => format!("{first} to {last}"),
    }
}

fn reserved(ranges: Vec<String>, names: &[String]) -> String {
    let lists = [ranges, names.iter().map(|name| quoted(name.as_bytes())).collect()];
    lists
        .iter()
        .filter(|list| !list.is_empty())
        .map(|list| format!("reserved {};\n", list.join(", ")))
        .collect()
}

fn enumeration(enumeration: &EnumDescriptorProto) -> String {
    let ranges =
        enumeration.reserved_range.iter().map(|numbers| range(numbers.start(), numbers.end(), i32::MAX));
    let values = enumeration.value.iter().map(|value| {
        format!("{} = {}{};\n", value.name(), value.number(), in_brackets(options_of!(value), Vec::new()))
    });
    let reserved = reserved(ranges.collect(), &enumeration.reserved_name);
    let body = [reserved, statements(options_of!(enumeration)), values.collect()].concat();
    block(&format!("enum {}", enumeration.name()), &[body])
}

fn service(service: &ServiceDescriptorProto) -> String {
    let body = [statements(options_of!(service)), service.method.iter().map(method).collect()];
    block(&format!("service {}", service.name()), &body)
}

fn method(method: &MethodDescriptorProto) -> String {
    let side = |is_stream, name| if is_stream { format!("(stream {name})") } else { format!("({name})") };
    let input = side(method.client_streaming(), method.input_type());
    let output = side(method.server_streaming(), method.output_type());
    let head = format!("rpc {} {input} returns {output}", method.name());
    match statements(options_of!(method)) {
        options if options.is_empty() => head + ";\n",
        options => format!("{};\n", block(&head, &[options]).trim_end()),
    }
}
