//! Records as JSON lines, without loss.
//!
//! ```text
//! {"topic":"t","partition":0,"offset":7,"timestamp":1790000000000,"key":"k","value":"AAAAAAEC",
//!  "value_encoding":"base64","value_decoded":{"n":1},"headers":[{"name":"h","value":null}]}
//! ```
//!
//! Bytes that are not text are in base64. `value_readable` is added if logical types make it differ from `value_decoded`.
//! These two, `topic` and `offset` are ignored when a line is read.

use std::fmt::Write;

use klamm_base::text::Quoted;
use klamm_client_core::consumer::ConsumedRecord;
use klamm_operations::{Fault, LocalBoxFuture, Result};
use klamm_schema::Document;

use crate::content::binary::{as_text, to_base64};
use crate::content::decode::{Decoded, Decoder, Format, FormatChoice, Part};
use crate::content::encode::{Draft, Encoder, Encoding};

type Members = Vec<(String, Document)>;

pub(super) const FIELDS: [&str; 13] = [
    "key",
    "value",
    "headers",
    "partition",
    "timestamp",
    "key_encoding",
    "value_encoding",
    "topic",
    "offset",
    "key_decoded",
    "value_decoded",
    "key_readable",
    "value_readable",
];

/// Appends one line.
pub fn write<'a>(
    record: &'a ConsumedRecord,
    decoder: &'a Decoder,
    out: &'a mut String,
) -> LocalBoxFuture<'a, ()> {
    Box::pin(async move {
        // Writing to a string cannot fail.
        let _ = writeln!(out, "{}", to_json(record, decoder).await);
    })
}

pub(super) async fn to_json(record: &ConsumedRecord, decoder: &Decoder) -> Document {
    let timestamp = if record.timestamp_ms < 0 { Document::Null } else { record.timestamp_ms.into() };
    let mut members = vec![
        ("topic".into(), Document::from(&*record.partition.topic)),
        ("partition".into(), i64::from(record.partition.partition).into()),
        ("offset".into(), record.offset.into()),
        ("timestamp".into(), timestamp),
    ];
    for part in [Part::Key, Part::Value] {
        add_bytes(&mut members, part.name(), part.of(record).map(|bytes| &**bytes));
        let shown = decoder.decoded(record, part).await;
        let may_differ = shown.as_ref().is_some_and(|it| it.format == Format::Avro);
        let mut decoded = as_json(shown);
        let mut readable = None;
        if may_differ {
            let stored = as_json(decoder.decoded_as(record, part, FormatChoice::Stored).await);
            readable = decoded.filter(|shown| Some(shown) != stored.as_ref());
            decoded = stored;
        }
        members.extend(decoded.map(|json| (format!("{}_decoded", part.name()), json)));
        members.extend(readable.map(|json| (format!("{}_readable", part.name()), json)));
    }
    let headers = record.headers.iter().map(|(name, value)| {
        let mut members = Vec::new();
        add_bytes(&mut members, "name", Some(name));
        add_bytes(&mut members, "value", value.as_deref());
        Document::Object(members)
    });
    members.push(("headers".into(), Document::Array(headers.collect())));
    Document::Object(members)
}

fn as_json(decoded: Option<Decoded<'_>>) -> Option<Document> {
    let decoded = decoded.filter(|it| !it.is_binary() && it.format != Format::Text)?;
    Document::parse(&decoded.text()).ok()
}

fn add_bytes(members: &mut Members, name: &str, bytes: Option<&[u8]>) {
    match bytes.map(|bytes| as_text(bytes).ok_or(bytes)) {
        None => members.push((name.into(), Document::Null)),
        Some(Ok(text)) => members.push((name.into(), text.into())),
        Some(Err(bytes)) => members.extend([
            (name.into(), Document::String(to_base64(bytes))),
            (format!("{name}_encoding"), Encoding::Base64.name().into()),
        ]),
    }
}

/// Reads a line as [`write`] writes it, or as people do: a key or value may be any JSON, and the headers an object. The
/// encoders apply where the line names no encoding.
///
/// # Errors
/// The line is not such a record.
pub fn read(json: &Document, key: &Encoder, value: &Encoder) -> Result<Draft> {
    check_fields(json)?;
    if let (Some(seconds @ 1_000_000_000..10_000_000_000_i64), None) =
        (number(json, "timestamp")?, json.get("offset"))
    {
        return Err(Fault::invalid(format!("the timestamp {seconds} is in 1970"))
            .with_remedy("Write milliseconds, not seconds."));
    }
    Ok(Draft {
        partition: number(json, "partition")?,
        timestamp: number(json, "timestamp")?,
        key: bytes(json, "key", key)?,
        value: bytes(json, "value", value)?,
        headers: headers(json.get("headers").unwrap_or(&Document::Null))?,
    })
}

/// A line without `value` is refused, because a tombstone deletes data.
fn check_fields(json: &Document) -> Result<()> {
    let unknown =
        json.members().unwrap_or_default().iter().find(|(name, _)| !FIELDS.contains(&name.as_str()));
    let cause = match unknown {
        Some((name, _)) => format!("a record has no field {}", Quoted(name)),
        None if json.get("value").is_none() => "the field \"value\" is missing".to_owned(),
        None => return Ok(()),
    };
    Err(Fault::invalid(cause)
        .with_remedy(r#"A line looks like {"key":"k","value":"v","headers":{"h":"1"}}."#))
}

fn number<T: TryFrom<i64>>(json: &Document, name: &str) -> Result<Option<T>> {
    let Some(given) = json.get(name).filter(|given| **given != Document::Null) else { return Ok(None) };
    let time = || klamm_time::iso::parse_ms(given.as_str()?);
    let number = given
        .as_i64()
        .or_else(|| given.as_str()?.parse().ok())
        .or_else(|| time().filter(|_| name == "timestamp"));
    let number = number.filter(|number| *number >= 0).and_then(|number| T::try_from(number).ok());
    number.map(Some).ok_or_else(|| Fault::invalid(format!("{} is not a {name}", given.excerpt())))
}

fn bytes(json: &Document, name: &str, default: &Encoder) -> Result<Option<Vec<u8>>> {
    let named = json.get(&format!("{name}_encoding")).map(|given| {
        let encoding = Encoding::ALL.into_iter().find(|encoding| given.as_str() == Some(encoding.name()));
        encoding
            .map(Encoder::Plain)
            .ok_or_else(|| Fault::invalid(format!("{} is no encoding", given.excerpt())))
    });
    let encoded = encode(json.get(name), named.transpose()?.as_ref().unwrap_or(default));
    encoded.map_err(|fault| fault.context(format!("invalid {name}")))
}

fn encode(json: Option<&Document>, encoder: &Encoder) -> Result<Option<Vec<u8>>> {
    match json {
        None | Some(Document::Null) => Ok(None),
        Some(Document::String(text)) => encoder.encode(text).map(Some),
        Some(json) => encoder.encode(&json.to_string()).map(Some),
    }
}

/// Name and value.
type Header = (Vec<u8>, Option<Vec<u8>>);

fn headers(json: &Document) -> Result<Vec<Header>> {
    let text = &Encoder::Plain(Encoding::Text);
    let item = |item: &Document| {
        // rpk calls the name `key`.
        let name = bytes(item, if item.get("key").is_some() { "key" } else { "name" }, text)?
            .ok_or_else(|| Fault::invalid("a header has no name"))?;
        Ok((name, bytes(item, "value", text)?))
    };
    let member = |(name, value): &(String, Document)| Ok((name.clone().into(), encode(Some(value), text)?));
    match json {
        Document::Null => Ok(Vec::new()),
        Document::Array(items) => items.iter().map(item).collect(),
        Document::Object(members) => members.iter().map(member).collect(),
        _ => Err(Fault::invalid("the headers are neither an array nor an object")),
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::TopicPartition;

    use super::*;

    const TEXT: Encoder = Encoder::Plain(Encoding::Text);

    fn read(line: &str, key: &Encoder, value: &Encoder) -> Result<Draft> {
        super::read(&Document::parse_relaxed(line).map_err(Fault::invalid)?, key, value)
    }

    #[tokio::test]
    async fn every_byte_is_read_back() {
        let contents = [None, Some(&b""[..]), Some(b"\0\xff"), Some(b" {\"a\": 1.0}\r\n\x1b"), Some(b"null")];
        for (key, value) in contents.into_iter().zip(contents.into_iter().rev()) {
            let headers = contents.map(|value| (key.unwrap_or(b"h"), value));
            let record = ConsumedRecord {
                partition: TopicPartition::new("t", 3),
                offset: 7,
                timestamp_type: None,
                timestamp_ms: 9,
                leader_epoch: 0,
                key: key.map(Into::into),
                value: value.map(Into::into),
                headers: headers.map(|(name, value)| (name.into(), value.map(Into::into))).into(),
            };
            let mut line = String::new();
            write(&record, &Decoder::default(), &mut line).await;
            let headers = headers.map(|(name, value)| (name.into(), value.map(Into::into))).into();
            let (key, value) = (key.map(Into::into), value.map(Into::into));
            let draft = Draft { partition: Some(3), timestamp: Some(9), key, value, headers };
            assert_eq!((line.lines().count(), read(&line, &TEXT, &TEXT)), (1, Ok(draft)), "{line}");
        }
    }

    #[test]
    fn lines_are_read_as_people_write_them() {
        let line =
            r#"{"key": 7, "value": {"z": 12345678901234567890123, "a": 1.10}, "headers": {"h": null},}"#;
        let draft = read(line, &Encoder::Plain(Encoding::Int32), &TEXT).unwrap();
        assert_eq!(draft.key.unwrap(), [0, 0, 0, 7]);
        assert_eq!(draft.value.unwrap(), br#"{"z":12345678901234567890123,"a":1.10}"#);
        assert_eq!(draft.headers, [(b"h".to_vec(), None)]);
        for line in [r#"{"key":"k"}"#, r#"{"value":1,"id":1}"#, r#"{"value":1,"partition":-1}"#, "[]", "{"] {
            assert!(read(line, &TEXT, &TEXT).is_err(), "{line}");
        }
    }
}
