//! Writes records in the notation that `Transforms.java` describes.

use klamm_connect_api::{Record, Schema, SchemaAndValue, Type, Value};

/// A key or a value that is the same as in `before` is written as `=`.
pub fn result(record: &Record, before: &Record) -> String {
    let optional = |number: Option<i64>| number.map_or("-".to_owned(), |number| number.to_string());
    let changed = |new: &SchemaAndValue, old: &SchemaAndValue| {
        if data(new) == data(old) { "=".to_owned() } else { data(new) }
    };
    let mut words =
        vec![word(&record.topic), optional(record.partition.map(i64::from)), optional(record.timestamp_ms)];
    words.extend([changed(&record.key, &before.key), changed(&record.value, &before.value)]);
    words.extend(record.headers.iter().flat_map(|header| [word(&header.key), data(&header.value)]));
    words.join(" ")
}

pub fn word(text: &str) -> String {
    let escaped = |byte: u8| match byte.is_ascii_graphic() && !b"%,=;".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02x}"),
    };
    text.bytes().map(escaped).collect()
}

/// Those of an array's elements, or of a map's keys and values.
pub fn element_schemas(schema: Option<&Schema>) -> (Option<&Schema>, Option<&Schema>) {
    match schema.map(|schema| &schema.kind) {
        Some(Type::Array(element)) => (Some(element), None),
        Some(Type::Map(key, value)) => (Some(key), Some(value)),
        _ => (None, None),
    }
}

fn data(data: &SchemaAndValue) -> String {
    let text = data.schema.as_ref().map_or("-".to_owned(), |it| schema(it, true));
    format!("{text} {}", value(&data.value, data.schema.as_ref(), false))
}

fn schema(of: &Schema, has_default: bool) -> String {
    let default = of.default.as_ref().filter(|_| has_default);
    let mut head = vec![of.kind.name().to_owned()];
    head.extend(of.is_optional.then(|| "?".to_owned()));
    head.extend(
        of.name.iter().map(|name| format!("n{}", word(&name.replace("org.apache.kafka.connect.data.", "~")))),
    );
    head.extend(of.version.map(|version| format!("v{version}")));
    head.extend(of.doc.iter().map(|doc| format!("d{}", word(doc))));
    head.extend(of.parameters.iter().map(|(name, value)| format!("p{}={}", word(name), word(value))));
    head.extend(default.map(|_| "=".to_owned()));
    let (mut words, (first, second)) = (vec![head.join(",")], element_schemas(Some(of)));
    words.extend(first.into_iter().chain(second).map(|element| schema(element, true)));
    words.extend(of.fields().iter().flat_map(|field| [word(&field.name), schema(&field.schema, true)]));
    words.extend(matches!(of.kind, Type::Struct(_)).then(|| ";".to_owned()));
    words.extend(default.map(|default| value(default, Some(of), true)));
    words.join(" ")
}

fn value(of: &Value, expected: Option<&Schema>, is_default: bool) -> String {
    let (first, second) = element_schemas(expected);
    match of {
        Value::Null => "_".to_owned(),
        Value::Boolean(flag) => format!("z{flag}"),
        Value::Int8(number) => format!("b{number}"),
        Value::Int16(number) => format!("h{number}"),
        Value::Int32(number) => format!("i{number}"),
        Value::Int64(number) => format!("l{number}"),
        Value::Float32(number) => {
            format!("f{:x}", if number.is_nan() { 0x7fc0_0000 } else { number.to_bits() })
        }
        Value::Float64(number) => {
            format!("d{:x}", if number.is_nan() { 0x7ff8 << 48 } else { number.to_bits() })
        }
        Value::String(text) => format!("s{}", word(text)),
        Value::Bytes(bytes) => format!("x{}", klamm_base::base64::encode(bytes)),
        Value::Decimal(number) => format!("m{number}"),
        Value::Date(_) | Value::Time(_) | Value::Timestamp(_) => {
            assert!(
                expected.is_none_or(|schema| schema.validate(of).is_ok()),
                "{of:?} does not fit {expected:?}"
            );
            format!("t{}", of.as_millis().unwrap())
        }
        Value::Array(values) => {
            format!("[ {}]", values.iter().map(|it| value(it, first, false) + " ").collect::<String>())
        }
        Value::Map(entries) => {
            let entry = |(key, it): &(Value, Value)| {
                format!("{} {} ", value(key, first, false), value(it, second, false))
            };
            format!("{{ {}}}", entries.iter().map(entry).collect::<String>())
        }
        Value::Struct(fields) => {
            let own = schema(fields.schema(), false);
            let is_expected = is_default || expected.is_some_and(|expected| schema(expected, false) == own);
            let head = if is_expected { "(".to_owned() } else { format!("S {own}") };
            fields
                .iter()
                .fold(head, |text, (field, it)| format!("{text} {}", value(it, Some(&field.schema), false)))
        }
    }
}
