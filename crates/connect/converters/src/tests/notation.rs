//! Reads the schemas and values that `interop/connect/formats/converters/Notation.java` writes, and files of cases.

use klamm_connect_api::{Decimal, Field, Schema, SchemaAndValue, SchemaBuilder, Struct, Type, Value};
use serde_json::Value as Json;

/// Checks each line, and shows the shortest ones that differ. Returns the number of lines.
pub fn replay(lines: &str, check: &mut dyn FnMut(&Json) -> Result<(), String>) -> usize {
    let mut check_line =
        |line: &str| Some(format!("{line:.1400}\n{}", check(&serde_json::from_str(line).unwrap()).err()?));
    let mut differences: Vec<String> = lines.lines().filter_map(&mut check_line).collect();
    differences.sort_by_key(String::len);
    let (count, shown) = (differences.len(), differences[..differences.len().min(20)].join("\n"));
    assert!(count == 0, "{shown}\n{count} cases differ");
    lines.lines().count()
}

/// Compares the texts of `Debug`, in which NaN equals itself and zeros have signs. `Err` is a refusal.
pub fn compare<T: std::fmt::Debug>(found: &Result<T, String>, expected: Option<T>) -> Result<(), String> {
    let (own, other) = (format!("{:?}", found.as_ref().ok()), format!("{expected:?}"));
    let equal = own.chars().zip(other.chars()).take_while(|(own, other)| own == other).count();
    let near = |text: &str| text.chars().skip(equal.saturating_sub(80)).take(240).collect::<String>();
    let shown = || found.as_ref().err().cloned().unwrap_or_else(|| near(&own));
    if own == other { Ok(()) } else { Err(format!("   found {}\nexpected {}", shown(), near(&other))) }
}

/// `None` for false, which is a refusal.
pub fn accepted(result: &Json) -> Option<&Json> {
    Some(result).filter(|result| **result != Json::Bool(false))
}

pub fn bytes(json: &Json) -> Option<Vec<u8>> {
    json.as_str().map(narrow)
}

fn narrow(text: &str) -> Vec<u8> {
    text.chars().map(|character| u8::try_from(character).unwrap()).collect()
}

pub fn data(json: &Json) -> SchemaAndValue {
    let schema = (!json[0].is_null()).then(|| schema(&json[0]));
    SchemaAndValue { value: value(schema.as_ref(), &json[1]), schema }
}

fn list(json: &Json) -> &[Json] {
    json.as_array().map_or(&[], Vec::as_slice)
}

fn schema(json: &Json) -> Schema {
    let text = |json: &Json| json.as_str().map(str::to_owned);
    let builder = SchemaBuilder {
        kind: kind(json),
        is_optional: json["o"] == true,
        default: None,
        name: text(&json["name"]),
        version: json["v"].as_i64().map(|version| version as i32),
        doc: text(&json["doc"]),
        parameters: list(&json["p"])
            .iter()
            .map(|pair| (text(&pair[0]).unwrap(), text(&pair[1]).unwrap()))
            .collect(),
    };
    let default = value(Some(&builder.clone().build()), &json["default"]);
    builder.with_default(default).build()
}

fn kind(json: &Json) -> Type {
    use Type::{Boolean, Bytes, Float32, Float64, Int8, Int16, Int32, Int64, String};
    let part = |index: usize| schema(&json["of"][index]);
    match json.as_str().or(json["t"].as_str()).unwrap() {
        "ARRAY" => Type::Array(part(0)),
        "MAP" => Type::Map(part(0), part(1)),
        "STRUCT" => Type::Struct(
            list(&json["fields"])
                .iter()
                .zip(0..)
                .map(|(name, at)| Field::new(name.as_str().unwrap(), part(at)))
                .collect(),
        ),
        name => [Boolean, Bytes, Float32, Float64, Int8, Int16, Int32, Int64, String]
            .into_iter()
            .find(|it| it.name() == name)
            .unwrap(),
    }
}

pub fn value(context: Option<&Schema>, json: &Json) -> Value {
    let (keys, elements) = match context.map(|schema| &schema.kind) {
        Some(Type::Array(elements)) => (None, Some(elements)),
        Some(Type::Map(keys, elements)) => (Some(keys), Some(elements)),
        _ => (None, None),
    };
    match (json, json[0].as_str(), list(json).get(1..).unwrap_or_default()) {
        (Json::Bool(flag), ..) => Value::Boolean(*flag),
        (Json::String(text), ..) => scalar(&text[..1], &text[1..]),
        (_, Some("A"), parts) => Value::Array(parts.iter().map(|part| value(elements, part)).collect()),
        (_, Some("M"), parts) => Value::Map(
            parts.chunks(2).map(|pair| (value(keys, &pair[0]), value(elements, &pair[1]))).collect(),
        ),
        (_, Some("R"), [own, parts @ ..]) => {
            let schema = if own.is_null() { context.unwrap().clone() } else { schema(own) };
            let values = schema
                .fields()
                .iter()
                .zip(parts)
                .map(|(field, part)| value(Some(&field.schema), part))
                .collect();
            Value::Struct(Struct::new(schema, values))
        }
        _ => Value::Null,
    }
}

fn scalar(letter: &str, text: &str) -> Value {
    match letter {
        "b" => Value::Int8(text.parse().unwrap()),
        "h" => Value::Int16(text.parse().unwrap()),
        "i" => Value::Int32(text.parse().unwrap()),
        "l" => Value::Int64(text.parse().unwrap()),
        "f" => Value::Float32(f32::from_bits(u32::from_str_radix(text, 16).unwrap())),
        "d" => Value::Float64(f64::from_bits(u64::from_str_radix(text, 16).unwrap())),
        "s" => text.into(),
        "x" => Value::Bytes(narrow(text).into()),
        "n" => Value::Decimal(Decimal::parse(text).unwrap()),
        "D" => Value::Date(text.parse().unwrap()),
        "T" => Value::Time(text.parse().unwrap()),
        _ => Value::Timestamp(text.parse().unwrap()),
    }
}
