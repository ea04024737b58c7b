//! Removes the differences between a file and the text that another registry has stored for it.
//!
//! Confluent's registry prints a field that is repeated in the value of an option as one list, and groups after the other
//! fields. The stored text of Klamm keeps both as they were written, and cannot change: ids are found by it.

use prost_reflect::prost_types::field_descriptor_proto::Type;
use prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto};

use super::options::{self, Tokens};
use super::print;

/// One value of a field in an option, as tokens with a space between them.
struct Assignment {
    field: String,
    value: String,
}

pub(super) fn text(mut file: FileDescriptorProto) -> String {
    options::for_each_list(&mut file, &mut |list| {
        for value in list.iter_mut().filter_map(|option| option.aggregate_value.as_mut()) {
            let rewritten = message(&mut options::tokens(value));
            *value = rewritten;
        }
    });
    file.message_type.iter_mut().for_each(move_groups_last);
    print::file(&file)
}

/// Reads up to the end of a message, and returns its fields sorted by name and without lists.
fn message(tokens: &mut Tokens<'_>) -> String {
    let mut assignments = Vec::new();
    while let Some(first) = options::next_item(tokens) {
        let field = options::field_name(first, tokens);
        let values = values(options::operand(tokens), tokens);
        assignments.extend(values.into_iter().map(|value| Assignment { field: field.clone(), value }));
    }
    // The sort is stable, so the values of a repeated field keep their order.
    assignments.sort_by(|a, b| a.field.cmp(&b.field));
    assignments.iter().flat_map(|it| [&it.field, " : ", &it.value, " "]).collect()
}

/// The value that begins with the token `first`, or the elements of that list.
fn values(first: &str, tokens: &mut Tokens<'_>) -> Vec<String> {
    match first {
        "{" | "<" => vec![format!("{{ {}}}", message(tokens))],
        "[" => {
            let mut elements = Vec::new();
            while let Some(first) = options::next_item(tokens) {
                elements.extend(values(first, tokens));
            }
            elements
        }
        _ => vec![options::value(first, tokens)],
    }
}

fn move_groups_last(message: &mut DescriptorProto) {
    message.field.sort_by_key(|field| field.r#type() == Type::Group);
    message.nested_type.iter_mut().for_each(move_groups_last);
}
