//! Records as the API shows them: in full, or as previews of a bounded size.

use klamm_client_core::consumer::ConsumedRecord;
use klamm_operations::LocalBoxFuture;
use schemars::JsonSchema;
use serde::Serialize;
use serde::de::IgnoredAny;

use super::decode::{Decoded, Decoder, Format, FormatChoice, Part};
use super::filter::Field;
use super::terms::Target;

#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "Record")]
pub struct RecordView {
    pub partition: i32,
    pub offset: i64,
    /// Milliseconds since 1970.
    pub timestamp: Option<i64>,
    pub key: Option<Content>,
    /// Null for a tombstone.
    pub value: Option<Content>,
    /// The headers. A list of records shows only the first ones.
    pub headers: Vec<HeaderView>,
    pub header_count: usize,
    /// The text of each column that the request names; null if the record does not have it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(default)]
    pub columns: Vec<Option<String>>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "RecordHeader")]
pub struct HeaderView {
    pub name: String,
    pub value: Option<Content>,
}

/// A key or value as text.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Content {
    pub format: Format,
    /// JSON is text, too, so that numbers and the order of fields stay as they are.
    pub text: String,
    /// Number of bytes in the record.
    pub size: usize,
    /// `text` is only the beginning.
    pub is_truncated: bool,
    /// A number or a GUID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema_id: Option<String>,
    /// Why a schema or the chosen format was not applied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// Maximum lengths of the texts in a view, and maximum number of headers.
#[derive(Clone, Copy)]
pub struct Extent {
    value: usize,
    other: usize,
    headers: usize,
}

impl Extent {
    pub const PREVIEW: Extent = Extent { value: 480, other: 120, headers: 4 };
    pub const FULL: Extent = Extent { value: usize::MAX, other: usize::MAX, headers: usize::MAX };
}

impl RecordView {
    pub fn new<'a>(
        record: &'a ConsumedRecord,
        decoder: &'a Decoder,
        extent: Extent,
    ) -> LocalBoxFuture<'a, RecordView> {
        Box::pin(async move {
            let content =
                |bytes| Content::new(Decoded::without_schema(bytes, FormatChoice::Auto), extent.other);
            let headers = record.headers.iter().take(extent.headers).map(|(name, value)| HeaderView {
                name: String::from_utf8_lossy(&name[..name.len().min(extent.other)]).into_owned(),
                value: value.as_deref().map(content),
            });
            RecordView {
                partition: record.partition.partition,
                offset: record.offset,
                timestamp: (record.timestamp_ms >= 0).then_some(record.timestamp_ms),
                key: decoder.decode(record, Part::Key).await.map(|key| Content::new(key, extent.other)),
                value: decoder
                    .decode(record, Part::Value)
                    .await
                    .map(|value| Content::new(value, extent.value)),
                headers: headers.collect(),
                header_count: record.headers.len(),
                columns: decoder
                    .cells(record)
                    .await
                    .into_iter()
                    .map(|cell| Some(shortened(cell?, extent.other)))
                    .collect(),
            }
        })
    }

    pub fn previews<'a>(
        records: &'a [ConsumedRecord],
        decoder: &'a Decoder,
    ) -> LocalBoxFuture<'a, Vec<RecordView>> {
        Box::pin(async move {
            let mut previews = Vec::with_capacity(records.len());
            for record in records {
                previews.push(RecordView::new(record, decoder, Extent::PREVIEW).await);
            }
            previews
        })
    }
}

impl Decoder {
    /// The text of each column; `None` if the record does not have it.
    pub fn cells<'a>(&'a self, record: &'a ConsumedRecord) -> LocalBoxFuture<'a, Vec<Option<String>>> {
        Box::pin(async move {
            if self.columns.is_empty() {
                return Vec::new();
            }
            let key = self.decoded(record, Part::Key).await.map(Field::new);
            let value = self.decoded(record, Part::Value).await.map(Field::new);
            let cell = |(_, target): &(String, Target)| match target {
                Target::Part(Part::Key, path) => key.as_ref()?.text_at(path),
                Target::Part(Part::Value, path) => value.as_ref()?.text_at(path),
                Target::Header(Some(wanted)) => {
                    let (_, value) = record
                        .headers
                        .iter()
                        .rfind(|(name, _)| name.eq_ignore_ascii_case(wanted.as_bytes()))?;
                    Some(Decoded::without_schema(value.as_ref()?, FormatChoice::Auto).text().into_owned())
                }
                Target::Header(None) | Target::Anywhere => None,
            };
            self.columns.0.iter().map(cell).collect()
        })
    }
}

impl Content {
    fn new(decoded: Decoded<'_>, length: usize) -> Content {
        let (text, is_truncated) = decoded.excerpt(length);
        let is_json = decoded.format == Format::Text && is_json(&decoded.text());
        Content {
            format: if is_json { Format::Json } else { decoded.format },
            text: text.into_owned(),
            size: decoded.bytes.len(),
            is_truncated,
            schema_id: decoded.schema_id.map(|id| id.to_string()),
            note: decoded.note,
        }
    }
}

fn shortened(text: String, length: usize) -> String {
    if text.len() > length { format!("{}…", &text[..text.floor_char_boundary(length)]) } else { text }
}

fn is_json(text: &str) -> bool {
    text.trim_start().starts_with(['{', '[']) && serde_json::from_str::<IgnoredAny>(text).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(bytes: &[u8], choice: FormatChoice, length: usize) -> (Format, String, bool) {
        let content = Content::new(Decoded::without_schema(bytes, choice), length);
        (content.format, content.text, content.is_truncated)
    }

    #[test]
    fn formats_are_detected() {
        let json = r#" {"z":12345678901234567890123,"a":1.10e999}"#;
        for (bytes, format, text) in [
            (&b""[..], Format::Text, ""),
            (b"42", Format::Text, "42"),
            (b"[INFO] \x1b[0m\r\n", Format::Text, "[INFO] \x1b[0m\r\n"),
            (json.as_bytes(), Format::Json, json),
            (b"\0\0\0\0\x01a", Format::Hex, "000000000161"),
            (b"caf\xe9", Format::Hex, "636166e9"),
        ] {
            assert_eq!(shown(bytes, FormatChoice::Auto, 100), (format, text.into(), false));
        }
    }

    #[test]
    fn chosen_formats_apply_and_previews_end_between_characters() {
        assert_eq!(shown("[\"éé\"]".as_bytes(), FormatChoice::Auto, 5), (Format::Json, "[\"é".into(), true));
        assert_eq!(shown(b"abc", FormatChoice::Hex, 2), (Format::Hex, "6162".into(), true));
        assert_eq!(shown(b"a\xff", FormatChoice::Text, 9).1, "a\u{fffd}");
        assert_eq!(shown(&(-300_i32).to_be_bytes(), FormatChoice::Integer, 99).1, "-300");
        assert_eq!(shown(&i64::MAX.to_be_bytes(), FormatChoice::Integer, 99).1, i64::MAX.to_string());
        assert_eq!(shown(b"abc", FormatChoice::Integer, 99).0, Format::Hex);
    }
}
