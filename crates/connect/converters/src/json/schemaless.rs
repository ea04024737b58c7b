//! Values from JSON without a schema. Integers are `INT64`, or decimals if they are larger. Other numbers are
//! `FLOAT64`, and objects are maps.

use klamm_connect_api::{Failure, Value};

use super::layouts::Layout;
use super::node::Node;
use super::scalars::{float, integer};
use super::tokens::{Kind, Tokens};

/// The functions here write into the place of their result, because the copies of returned values take much time.
type Read = Result<(), Failure>;
type ReadObject = fn(Node<'_>, &mut Value) -> Read;

/// Reads a value as `JsonConverter` does, whose maps have the order of Java's `HashMap`.
pub(crate) fn schemaless(node: Node<'_>) -> Result<Value, Failure> {
    let mut result = Value::Null;
    value(node, hashed_object, &mut result).map(|()| result)
}

/// Reads the JSON value at the beginning of a text. Maps have the order of the text.
///
/// # Errors
/// A bad record if the text is not JSON, or has a float beyond 64 bits.
pub fn read_in_order(text: &str) -> Result<Value, Failure> {
    let bytes = text.as_bytes();
    let mut tokens = Tokens::default();
    let root = Node { bytes, tokens: tokens.scan(bytes, None)? };
    let mut result = Value::Null;
    value(root, ordered_object, &mut result).map(|()| result)
}

fn value(node: Node<'_>, read_object: ReadObject, place: &mut Value) -> Read {
    match node.kind() {
        Kind::Array => array(node, read_object, place),
        Kind::Object => read_object(node, place),
        _ => scalar(node, place),
    }
}

fn scalar(node: Node<'_>, place: &mut Value) -> Read {
    match node.kind() {
        Kind::True | Kind::False => *place = Value::Boolean(node.kind() == Kind::True),
        Kind::Integer => match integer(node) {
            Ok(number) => *place = Value::Int64(number),
            Err(failure) => *place = Value::Decimal(node.decimal().ok_or(failure)?),
        },
        Kind::Fraction => *place = Value::Float64(float(node)?),
        _ => *place = node.text().map_or(Value::Null, |text| Value::from(&*text)),
    }
    Ok(())
}

fn array(node: Node<'_>, read_object: ReadObject, place: &mut Value) -> Read {
    let mut values = Vec::with_capacity(node.children().count());
    for child in node.children() {
        value(child, read_object, values.push_mut(Value::Null))?;
    }
    *place = Value::Array(values);
    Ok(())
}

fn hashed_object(node: Node<'_>, place: &mut Value) -> Read {
    let layout = Layout::of(node);
    let mut entries: Vec<_> =
        layout.keys.iter().map(|key| (Value::String(key.clone()), Value::Null)).collect();
    // Of members with the same name, the last one counts.
    for ((_, member), position) in node.members().zip(&layout.positions) {
        value(member, hashed_object, &mut entries[*position].1)?;
    }
    *place = Value::Map(entries);
    Ok(())
}

fn ordered_object(node: Node<'_>, place: &mut Value) -> Read {
    let mut entries = Vec::new();
    for (name, member) in node.unique_members() {
        value(member, ordered_object, &mut entries.push_mut((Value::from(&*name), Value::Null)).1)?;
    }
    *place = Value::Map(entries);
    Ok(())
}
