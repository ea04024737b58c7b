//! Finds and prints options.

use std::iter::Peekable;
use std::vec::IntoIter;

use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FileDescriptorProto, UninterpretedOption,
};

use super::literal::{float, quoted, unescaped};

/// The options in the field `options` of a descriptor. Each kind of descriptor has its own type for that field.
macro_rules! options_of {
    ($descriptor:expr) => {
        $descriptor.options.as_ref().map_or(&[][..], |options| options.uninterpreted_option.as_slice())
    };
}
pub(super) use options_of;

type Visitor<'a> = &'a mut dyn FnMut(&mut Vec<UninterpretedOption>);

/// Calls the visitor with the options of each of the descriptors, also if there are none.
macro_rules! visit {
    ($visitor:ident, $descriptors:expr) => {
        for descriptor in $descriptors {
            let mut options = descriptor.options.take().unwrap_or_default();
            $visitor(&mut options.uninterpreted_option);
            descriptor.options = Some(options).filter(|options| *options != Default::default());
        }
    };
}

pub(super) fn for_each_list(file: &mut FileDescriptorProto, visitor: Visitor<'_>) {
    visit!(visitor, [&mut *file]);
    visit!(visitor, &mut file.extension);
    visit!(visitor, &mut file.service);
    visit!(visitor, file.service.iter_mut().flat_map(|service| &mut service.method));
    visit_types(&mut file.message_type, &mut file.enum_type, visitor);
}

fn visit_types(messages: &mut [DescriptorProto], enums: &mut [EnumDescriptorProto], visitor: Visitor<'_>) {
    visit!(visitor, &mut *enums);
    visit!(visitor, enums.iter_mut().flat_map(|enumeration| &mut enumeration.value));
    visit!(visitor, &mut *messages);
    for message in messages {
        visit!(visitor, message.field.iter_mut().chain(&mut message.extension));
        visit!(visitor, &mut message.oneof_decl);
        visit!(visitor, &mut message.extension_range);
        visit_types(&mut message.nested_type, &mut message.enum_type, visitor);
    }
}

/// The value of an option such as `packed = true`.
pub(super) fn is_true(options: &[UninterpretedOption], name: &str) -> bool {
    options.iter().any(|option| option.identifier_value() == "true" && name_of(option) == name)
}

/// Also indents empty lines, as Confluent's registry does.
pub(super) fn indented(text: &str) -> String {
    text.lines().flat_map(|line| ["  ", line, "\n"]).collect()
}

/// A line `option name = value;` for each option.
pub(super) fn statements(options: &[UninterpretedOption]) -> String {
    options.iter().map(|option| format!("option {};\n", assignment(option))).collect()
}

/// The options after the number of a field, with a space before them.
pub(super) fn in_brackets(options: &[UninterpretedOption], more: Vec<String>) -> String {
    let all: Vec<String> = options.iter().map(assignment).chain(more).collect();
    match all.as_slice() {
        [] => String::new(),
        [only] => format!(" [{only}]"),
        _ => format!(" [{}]", lines(&all)),
    }
}

fn lines(items: &[String]) -> String {
    if items.is_empty() { String::new() } else { format!("\n{}", indented(&items.join(",\n"))) }
}

pub(super) fn name_of(option: &UninterpretedOption) -> String {
    let parts = option
        .name
        .iter()
        .map(|part| if part.is_extension { format!("({})", part.name_part) } else { part.name_part.clone() });
    parts.collect::<Vec<_>>().join(".")
}

fn assignment(option: &UninterpretedOption) -> String {
    // The parser accepts no `inf` in an option, but a number that is too large.
    let number = |value: f64| float(value).replace("inf", "1e999");
    let value = (option.identifier_value.clone())
        .or(option.positive_int_value.map(|value| value.to_string()))
        .or(option.negative_int_value.map(|value| value.to_string()))
        .or(option.double_value.map(number))
        .or(option.string_value.as_deref().map(quoted))
        .unwrap_or_else(|| message(&mut tokens(option.aggregate_value())));
    format!("{} = {value}", name_of(option))
}

pub(super) type Tokens<'a> = Peekable<IntoIter<&'a str>>;

/// The parser keeps a value in braces as tokens with a space between them.
pub(super) fn tokens(text: &str) -> Tokens<'_> {
    let mut in_string = false;
    let mut escaped = false;
    let is_end = |character| {
        in_string ^= character == '"' && !escaped;
        escaped = character == '\\' && !escaped;
        character == ' ' && !in_string
    };
    text.split(is_end).filter(|token| !token.is_empty()).collect::<Vec<_>>().into_iter().peekable()
}

fn is_closing(token: &str) -> bool {
    matches!(token, "}" | ">" | "]")
}

/// Leaves a closing bracket where a value is missing. Otherwise the depth of the calls could exceed that of the brackets.
/// The missing value is printed as `?`, so that the text cannot be parsed.
pub(super) fn operand<'a>(tokens: &mut Tokens<'a>) -> &'a str {
    tokens.next_if(|token| !is_closing(token)).unwrap_or("?")
}

/// The first token of the next field or element. Returns `None` after the bracket that ends the message or list.
pub(super) fn next_item<'a>(tokens: &mut Tokens<'a>) -> Option<&'a str> {
    tokens.find(|token| !matches!(*token, "," | ";")).filter(|token| !is_closing(token))
}

/// Reads up to the bracket that ends a message or a list.
fn items(tokens: &mut Tokens<'_>, item: fn(&str, &mut Tokens<'_>) -> String) -> String {
    let mut items = Vec::new();
    while let Some(first) = next_item(tokens) {
        items.push(item(first, tokens));
    }
    lines(&items)
}

fn message(tokens: &mut Tokens<'_>) -> String {
    format!("{{{}}}", items(tokens, field))
}

/// Reads the name that begins with the token `first`, and the colon after it.
pub(super) fn field_name(first: &str, tokens: &mut Tokens<'_>) -> String {
    let name = match first {
        "[" => format!("[{}]", tokens.take_while(|token| *token != "]").collect::<String>()),
        _ => first.into(),
    };
    tokens.next_if_eq(&":");
    name
}

fn field(first: &str, tokens: &mut Tokens<'_>) -> String {
    let name = field_name(first, tokens);
    format!("{name}: {}", value(operand(tokens), tokens))
}

pub(super) fn value(first: &str, tokens: &mut Tokens<'_>) -> String {
    let inside = |token: &str| unescaped(token.get(1..token.len() - 1).unwrap_or_default());
    match first {
        "{" | "<" => message(tokens),
        "[" => format!("[{}]", items(tokens, value)),
        "-" => format!("-{}", operand(tokens)),
        _ if first.starts_with('"') => {
            let more = std::iter::from_fn(|| tokens.next_if(|token| token.starts_with('"')));
            quoted(&[first].into_iter().chain(more).flat_map(inside).collect::<Vec<u8>>())
        }
        _ => first.into(),
    }
}
