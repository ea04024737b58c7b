//! Strings in JSON, with exactly the escapes of Jackson, Java's usual library.
//!
//! `serde_json` cannot serve where the bytes count, as in the keys of compacted topics: it writes escapes in lower case.

/// What Jackson writes to, which decides what becomes of the characters above U+FFFF.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// They stay as they are.
    Text,
    /// Each becomes two escapes, one for each unit of UTF-16.
    Bytes,
}

/// The string with its quotation marks, as Jackson writes it to text.
pub fn quoted(text: &str) -> String {
    let mut json = String::with_capacity(text.len() + 2);
    push(&mut json, text, Target::Text);
    json
}

/// Appends the string with its quotation marks.
pub fn push(json: &mut String, text: &str, target: Target) {
    write(text, target, |part| json.push_str(part));
}

/// Passes the string with its quotation marks to `put`, in parts.
pub fn write(text: &str, target: Target, mut put: impl FnMut(&str)) {
    put("\"");
    let mut rest = text;
    while let Some(at) = first_special(rest.as_bytes()) {
        let (plain, special) = rest.split_at(at);
        put(plain);
        let mut characters = special.chars();
        write_special(characters.next().unwrap_or_default(), target, &mut put);
        rest = characters.as_str();
    }
    put(rest);
    put("\"");
}

/// The position of the first character that may need an escape.
fn first_special(bytes: &[u8]) -> Option<usize> {
    // In UTF-8, the bytes from 0xf0 on begin the characters above U+FFFF.
    let is_special = |byte: &u8| !(0x20..0xf0).contains(byte) | (*byte == b'"') | (*byte == b'\\');
    // Whole blocks are tested without branches, so that the compiler uses vector instructions.
    let is_plain = |block: &&[u8; 16]| !block.iter().fold(false, |found, byte| found | is_special(byte));
    let plain = bytes.as_chunks().0.iter().take_while(is_plain).count() * 16;
    Some(plain + bytes[plain..].iter().position(is_special)?)
}

fn write_special(character: char, target: Target, put: &mut dyn FnMut(&str)) {
    match character {
        '"' => put("\\\""),
        '\\' => put("\\\\"),
        '\u{8}' => put("\\b"),
        '\u{c}' => put("\\f"),
        '\n' => put("\\n"),
        '\r' => put("\\r"),
        '\t' => put("\\t"),
        ' '.. if target == Target::Text => put(character.encode_utf8(&mut [0; 4])),
        _ => {
            for unit in character.encode_utf16(&mut [0; 2]) {
                put("\\u");
                for shift in [12, 8, 4, 0] {
                    let digit = usize::from((*unit >> shift) & 15);
                    put(&"0123456789ABCDEF"[digit..=digit]);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_are_those_of_jackson() {
        let text = "\"\\\u{8}\u{c}\n\r\t\u{1f}\u{7f}/\u{e4}\u{ffff}";
        assert_eq!(quoted(text), "\"\\\"\\\\\\b\\f\\n\\r\\t\\u001F\u{7f}/\u{e4}\u{ffff}\"");
    }

    #[test]
    fn only_bytes_have_escapes_for_characters_above_the_basic_plane() {
        for padding in 0..40 {
            let plain = "a".repeat(padding);
            let text = format!("{plain}\u{1f600}b");
            assert_eq!(quoted(&text), format!("\"{text}\""));
            let mut json = String::new();
            push(&mut json, &text, Target::Bytes);
            assert_eq!(json, format!("\"{plain}\\uD83D\\uDE00b\""));
        }
    }
}
