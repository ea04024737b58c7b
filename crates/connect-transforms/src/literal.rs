//! The value that `InsertHeader` makes of its text (Kafka: `Values.parseString`).
//!
//! A text is a string unless it begins with another value. As in Java, what follows that value is dropped.

use klamm_connect_api::{Decimal, Failure, Logical, Schema, SchemaAndValue, SchemaBuilder, Type, Value};
use klamm_java::java_trim;

use crate::date_pattern::{DAY_MS, DatePattern};

/// # Errors
/// A fatal failure for a list or a map that is empty or nested, or whose elements have different types.
pub fn parse(text: &str) -> Result<SchemaAndValue, Failure> {
    let tokens = tokens_of(text);
    let parsed = match (text, &tokens[..]) {
        ("null", _) => Some(SchemaAndValue::NULL),
        ("true" | "false", _) => word(text),
        (_, ["[" | "{", first, ..]) if is_plain_text(java_trim(first)) => None,
        (_, [open @ ("[" | "{"), rest @ ..]) => Some(collection(*open == "{", rest).ok_or_else(|| {
            Failure::fatal(
                "Klamm supports a list or a map in value.literal only with simple elements of one type",
            )
        })?),
        _ => time_or_number(&tokens).map(|(value, _)| value),
    };
    Ok(parsed.unwrap_or_else(|| typed(Type::String, text.into())))
}

/// The parts between delimiters, and the delimiters. A backslash makes the next character an ordinary one.
fn tokens_of(text: &str) -> Vec<&str> {
    let (mut tokens, mut start, mut is_escaped) = (Vec::new(), 0, false);
    for (at, c) in text.char_indices() {
        if !is_escaped && ":,{}[]\"".contains(c) {
            tokens.extend([&text[start..at], &text[at..=at]]);
            start = at + 1;
        }
        is_escaped = c == '\\' && !is_escaped;
    }
    tokens.push(&text[start..]);
    tokens.retain(|token| !token.is_empty());
    tokens
}

fn is_plain_text(token: &str) -> bool {
    token.starts_with(char::is_alphabetic) && !matches!(token, "null" | "true" | "false")
}

fn typed(kind: Type, value: Value) -> SchemaAndValue {
    SchemaAndValue::new(&Schema::required(kind), value)
}

fn word(token: &str) -> Option<SchemaAndValue> {
    token.parse::<bool>().ok().map(|flag| typed(Type::Boolean, flag.into()))
}

/// The value at the beginning, and the number of its tokens. The two colons of a time make five.
fn time_or_number(tokens: &[&str]) -> Option<(SchemaAndValue, usize)> {
    let first = java_trim(tokens.first()?);
    let has_digit = first.starts_with(|c: char| c.is_ascii_digit());
    let long =
        tokens.get(1..5).filter(|_| has_digit).and_then(|rest| time(&[first, &rest.concat()].concat()));
    let short =
        || time(first).filter(|_| has_digit).or_else(|| number(first).filter(|_| !first.starts_with('.')));
    long.map(|value| (value, 5)).or_else(|| Some((short()?, 1)))
}

/// The length of the text selects the type.
fn time(text: &str) -> Option<SchemaAndValue> {
    let text = text.replace("\\:", ":");
    let millis = |pattern: &DatePattern| pattern.parse(&text, 0);
    let (logical, value) = match text.encode_utf16().count() {
        10 => (Logical::Date, Value::Date((millis(DatePattern::iso_date())? / DAY_MS).try_into().ok()?)),
        13 => (Logical::Time, Value::Time(millis(DatePattern::iso_time())?.try_into().ok()?)),
        24 => (Logical::Timestamp, Value::Timestamp(millis(DatePattern::iso_timestamp())?)),
        _ => return None,
    };
    Some(SchemaAndValue::new(&SchemaBuilder::logical(logical).build(), value))
}

/// The smallest integer type that holds the number, or else the smallest floating-point type in whose range it is.
fn number(text: &str) -> Option<SchemaAndValue> {
    let exact = Decimal::parse(text)?;
    let whole = exact.with_scale(0).and_then(|whole| whole.to_string().parse::<i64>().ok());
    Some(match (whole, text.parse::<f32>().ok()?, exact.to_f64()) {
        (Some(whole), ..) if i8::try_from(whole).is_ok() => typed(Type::Int8, Value::Int8(whole as i8)),
        (Some(whole), ..) if i16::try_from(whole).is_ok() => typed(Type::Int16, Value::Int16(whole as i16)),
        (Some(whole), ..) if i32::try_from(whole).is_ok() => typed(Type::Int32, Value::Int32(whole as i32)),
        (Some(whole), ..) => typed(Type::Int64, whole.into()),
        (_, narrow, _) if narrow.is_finite() && exact.scale() != 0 => typed(Type::Float32, narrow.into()),
        (_, _, wide) if wide.is_finite() && exact.scale() != 0 => typed(Type::Float64, wide.into()),
        _ => SchemaAndValue::new(&SchemaBuilder::decimal(exact.scale()).build(), exact),
    })
}

/// `tokens` are those after the opening bracket.
fn collection(is_map: bool, mut tokens: &[&str]) -> Option<SchemaAndValue> {
    let (separators, end) = if is_map { ([":", ","], "}") } else { ([",", ","], "]") };
    let mut items = Vec::new();
    loop {
        let (item, len) = element(without_blank(tokens))?;
        let (after, rest) = without_blank(&without_blank(tokens)[len..]).split_first()?;
        let separator = separators[items.len() % 2];
        items.push(item);
        tokens = rest;
        match *after {
            after if after == end && separator == "," => return of_items(is_map, items),
            after if after == separator => {}
            _ => return None,
        }
    }
}

fn without_blank<'a, 'b>(tokens: &'a [&'b str]) -> &'a [&'b str] {
    &tokens[usize::from(tokens.first().is_some_and(|token| java_trim(token).is_empty()))..]
}

/// An element of a list or a map, and the number of its tokens.
fn element(tokens: &[&str]) -> Option<(SchemaAndValue, usize)> {
    let ["\"", rest @ ..] = tokens else {
        return word(java_trim(tokens.first()?)).map(|value| (value, 1)).or_else(|| time_or_number(tokens));
    };
    let parts = &rest[..rest.iter().position(|token| *token == "\"")?];
    let text: String = parts.iter().copied().filter(|part| !java_trim(part).is_empty()).collect();
    Some((time(&text).unwrap_or_else(|| typed(Type::String, text.into())), parts.len() + 2))
}

/// The items of a map are its keys and values in turn.
fn of_items(is_map: bool, items: Vec<SchemaAndValue>) -> Option<SchemaAndValue> {
    let step = 1 + usize::from(is_map);
    let (first, last) = (items.first()?.schema.clone()?, items.last()?.schema.clone()?);
    let has_one_type = items.iter().zip(&items[step..]).all(|(a, b)| a.schema == b.schema);
    let mut values = items.into_iter().map(|item| item.value);
    if !is_map {
        return has_one_type.then(|| typed(Type::Array(first), Value::Array(values.collect())));
    }
    let mut entries: Vec<(Value, Value)> = Vec::new();
    while let (Some(key), Some(value)) = (values.next(), values.next()) {
        match entries.iter_mut().find(|entry| entry.0 == key) {
            Some(entry) => entry.1 = value,
            None => entries.push((key, value)),
        }
    }
    has_one_type.then(|| typed(Type::Map(first, last), Value::Map(entries)))
}
