//! Protobuf without its schema, as JSON with the numbers of the fields as names.
//!
//! The encoding has no types. So an integer is shown as signed, a field of 4 or 8 bytes in hex, and any other field as
//! text if it is printable, or else as a message if it can be read as one, or else in hex.

use std::collections::BTreeMap;

use klamm_schema::Document;

use super::binary::{as_text, to_hex};

const DEPTH_MAX: usize = 32;

/// `None` if the bytes are not a message.
pub fn to_json(mut bytes: &[u8]) -> Option<String> {
    // No message begins with 0, but the registry's wire format does: then follow the id and the message indexes.
    if bytes.first() == Some(&0) {
        bytes = bytes.get(5..)?;
        for _ in 0..varint(&mut bytes)? / 2 {
            varint(&mut bytes)?;
        }
    }
    message(bytes, 0).map(|json| json.to_string())
}

fn message(mut bytes: &[u8], depth: usize) -> Option<Document> {
    let mut fields = BTreeMap::<u64, Vec<Document>>::new();
    while !bytes.is_empty() {
        let tag = varint(&mut bytes).filter(|tag| (8..1 << 32).contains(tag))?;
        let value = match tag & 7 {
            0 => varint(&mut bytes)?.cast_signed().into(),
            1 => Document::String(format!(
                "0x{:016x}",
                u64::from_le_bytes(bytes.split_off(..8)?.try_into().ok()?)
            )),
            5 => Document::String(format!(
                "0x{:08x}",
                u32::from_le_bytes(bytes.split_off(..4)?.try_into().ok()?)
            )),
            2 => {
                let length = usize::try_from(varint(&mut bytes)?).ok()?;
                delimited(bytes.split_off(..length)?, depth)
            }
            _ => return None,
        };
        fields.entry(tag >> 3).or_default().push(value);
    }
    let member = |(number, mut values): (u64, Vec<Document>)| {
        (number.to_string(), if values.len() == 1 { values.remove(0) } else { Document::Array(values) })
    };
    Some(Document::Object(fields.into_iter().map(member).collect()))
}

fn delimited(bytes: &[u8], depth: usize) -> Document {
    let text = as_text(bytes);
    // A line feed is also the tag of a first field with a length.
    let may_be_message = depth < DEPTH_MAX && text.is_none_or(|text| text.starts_with(char::is_control));
    let inner = may_be_message.then(|| message(bytes, depth + 1)).flatten();
    inner.unwrap_or_else(|| Document::String(text.map_or_else(|| to_hex(bytes), str::to_owned)))
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.split_off_first()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_named_by_their_numbers() {
        let order = b"\x08\x96\x01\x12\x04paid\x1a\x02\x08\x07\x1a\x02\xff\xfe\x25\x00\x00\x80\x3f";
        let json = r#"{"1":150,"2":"paid","3":[{"1":7},"fffe"],"4":"0x3f800000"}"#;
        assert_eq!(to_json(order).as_deref(), Some(json));
        assert_eq!(to_json(&[b"\0\0\0\0\x09\x02\x04", &order[..]].concat()).as_deref(), Some(json));
        for wrong in
            [&b"\x12\x05abc"[..], b"\x08", b"\x0f", b"\0\0", b"\x12\xff\xff\xff\xff\xff\xff\xff\xff\x7f"]
        {
            assert_eq!(to_json(wrong), None, "{wrong:?}");
        }
    }
}
