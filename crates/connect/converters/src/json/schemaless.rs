//! Values from JSON without a schema. Integers are `INT64`, or decimals if they are larger. Other numbers are
//! `FLOAT64`, and objects are maps.

use klamm_connect_api::{Failure, Value};

use super::layouts::Layout;
use super::node::Node;
use super::scalars::{float, integer};
use super::tokens::{Kind, Tokens};

type Read = Result<Value, Failure>;
type ReadObject = fn(Node<'_>) -> Read;

/// Reads a value as `JsonConverter` does, whose maps have the order of Java's `HashMap`.
pub(crate) fn schemaless(node: Node<'_>) -> Read {
    value(node, hashed_object)
}

/// Reads the JSON value at the beginning of a text. Maps have the order of the text.
///
/// # Errors
/// A bad record if the text is not JSON, or has a float beyond 64 bits.
pub fn read_in_order(text: &str) -> Result<Value, Failure> {
    let bytes = text.as_bytes();
    let mut tokens = Tokens::default();
    let root = Node { bytes, tokens: tokens.scan(bytes, None)? };
    value(root, ordered_object)
}

fn value(node: Node<'_>, read_object: ReadObject) -> Read {
    match node.kind() {
        Kind::Array => array(node, read_object),
        Kind::Object => read_object(node),
        _ => scalar(node),
    }
}

fn array(node: Node<'_>, read_object: ReadObject) -> Read {
    let mut values = Vec::with_capacity(node.children().count());
    for child in node.children() {
        values.push(value(child, read_object)?);
    }
    Ok(Value::Array(values))
}

fn hashed_object(node: Node<'_>) -> Read {
    let layout = Layout::of(node);
    let mut entries: Vec<_> = layout.keys.iter().map(|key| (key.clone(), Value::Null)).collect();
    // Of members with the same name, the last one counts.
    for ((_, member), position) in node.members().zip(&layout.positions) {
        entries[*position].1 = value(member, hashed_object)?;
    }
    Ok(Value::Map(entries))
}

fn ordered_object(node: Node<'_>) -> Read {
    let mut entries = Vec::new();
    for (name, member) in node.unique_members() {
        entries.push((Value::from(&*name), value(member, ordered_object)?));
    }
    Ok(Value::Map(entries))
}

fn scalar(node: Node<'_>) -> Read {
    match node.kind() {
        Kind::True | Kind::False => Ok(Value::Boolean(node.kind() == Kind::True)),
        Kind::Integer => match integer(node) {
            Ok(number) => Ok(Value::Int64(number)),
            Err(failure) => node.decimal().map(Value::Decimal).ok_or(failure),
        },
        Kind::Fraction => float(node).map(Value::Float64),
        _ => Ok(string(node)),
    }
}

fn string(node: Node<'_>) -> Value {
    node.text().map_or(Value::Null, |text| Value::from(&*text))
}
