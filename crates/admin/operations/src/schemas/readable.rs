//! Registries store Avro and JSON Schema as one line. This adds line breaks, and keeps the order of keys and the spelling of
//! values.

use klamm_client_core::registry::{Format, SchemaText};

/// Maximum size of an inner object or array on one line, without spaces.
const INLINE_BYTES_MAX: usize = 64;
/// Deeper levels are not indented further, so that the text grows by a bounded factor.
const DEPTH_MAX: usize = 24;

pub fn readable(schema: &SchemaText) -> String {
    if schema.format == Format::Protobuf { schema.text.trim_end().to_owned() } else { indented(&schema.text) }
}

fn indented(json: &str) -> String {
    let mut text = String::new();
    let mut depth = 0_usize;
    let mut rest = &tokens(json)[..];
    let line = |depth: usize| format!("\n{}", "  ".repeat(depth.min(DEPTH_MAX)));
    while let Some(&token) = rest.first() {
        let inline = inline_length(rest).filter(|_| depth > 0 || rest.len() <= 2);
        match (token, inline) {
            (_, Some(length)) => rest[..length].iter().for_each(|token| text.push_str(spaced(token))),
            ("{" | "[", _) => {
                depth += 1;
                text.extend([token, &line(depth)]);
            }
            ("}" | "]", _) => {
                depth = depth.saturating_sub(1);
                text.extend([&line(depth), token]);
            }
            (",", _) => text.extend([token, &line(depth)]),
            _ => text.push_str(spaced(token)),
        }
        rest = &rest[inline.unwrap_or(1)..];
    }
    text
}

fn spaced(token: &str) -> &str {
    match token {
        "," => ", ",
        ":" => ": ",
        other => other,
    }
}

/// Number of tokens of the object or array at the start, if it is short and contains no object. So each field of a record
/// has its own line.
fn inline_length(tokens: &[&str]) -> Option<usize> {
    let mut depth = 0;
    let mut bytes = 0;
    for (place, token) in tokens.iter().enumerate() {
        bytes += token.len();
        match *token {
            _ if bytes > INLINE_BYTES_MAX => return None,
            "{" if place > 0 => return None,
            "{" | "[" => depth += 1,
            _ if place == 0 => return None,
            "}" | "]" if depth == 1 => return Some(place + 1),
            "}" | "]" => depth -= 1,
            _ => {}
        }
    }
    None
}

fn tokens(json: &str) -> Vec<&str> {
    let is_mark = |letter: char| "{}[],:".contains(letter);
    let mut tokens = Vec::new();
    let mut rest = json.trim_start();
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '"' => string_length(rest),
            _ if is_mark(first) => 1,
            _ => rest.find(|letter: char| is_mark(letter) || letter.is_whitespace()).unwrap_or(rest.len()),
        };
        tokens.push(&rest[..length]);
        rest = rest[length..].trim_start();
    }
    tokens
}

fn string_length(text: &str) -> usize {
    let mut is_escaped = false;
    let end = text.bytes().skip(1).position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    });
    end.map_or(text.len(), |place| place + 2)
}

#[cfg(test)]
mod tests {
    use super::indented;

    #[test]
    fn each_field_has_a_line() {
        let stored = r#"{"type":"record","doc":"é \"{,\\","fields":[{"name":"a","type":["null","int"]},{"default":1.50}],"x":{}}"#;
        let expected = [
            "{",
            r#"  "type": "record","#,
            r#"  "doc": "é \"{,\\","#,
            r#"  "fields": ["#,
            r#"    {"name": "a", "type": ["null", "int"]},"#,
            r#"    {"default": 1.50}"#,
            "  ],",
            r#"  "x": {}"#,
            "}",
        ];
        assert_eq!(indented(stored), expected.join("\n"));
        assert_eq!(indented(&expected.join("\r\n")), expected.join("\n"));
    }

    #[test]
    fn any_text_keeps_its_letters() {
        for text in ["", "{}", "\"int\"", "]}é\"\\", &"[".repeat(1000)] {
            assert_eq!(indented(text).replace([' ', '\n'], ""), text);
        }
    }
}
