//! Properties files, as `java.util.Properties` loads and stores them.
//!
//! The crate java-properties is not used: it loses a last line that ends in a backslash and reads the bytes
//! 0x80..=0x9f as windows-1252.

use std::collections::BTreeMap;

/// Names and values as text, the form of files, requests and config records.
pub type Properties = BTreeMap<String, String>;

/// `\u` without four hexadecimal digits after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("Malformed \\uxxxx encoding.")]
pub struct MalformedEscape {
    /// Number of the line that it is in, or begins in; from 1.
    pub line: u32,
}

/// Reads a whole file: comments, separators, continuations, escapes; bytes are Latin-1; the last value
/// of a name wins.
pub fn parse(text: &[u8]) -> Result<Properties, MalformedEscape> {
    let mut properties = Properties::new();
    let mut lines = Lines { rest: text, number: 0 };
    while let Some((line, number)) = lines.logical() {
        let (name, value) = split(&line);
        let text = |escaped| unescape(escaped).ok_or(MalformedEscape { line: number });
        properties.insert(text(name)?, text(value)?);
    }
    Ok(properties)
}

/// Appends a value as `java.util.Properties.store` writes it.
pub fn escape_value(value: &str, text: &mut String) {
    for (index, unit) in value.encode_utf16().enumerate() {
        match char::from_u32(u32::from(unit)) {
            Some(' ') if index == 0 => text.push_str("\\ "),
            Some('\t') => text.push_str("\\t"),
            Some('\n') => text.push_str("\\n"),
            Some('\r') => text.push_str("\\r"),
            Some('\x0c') => text.push_str("\\f"),
            Some(special @ ('\\' | '=' | ':' | '#' | '!')) => text.extend(['\\', special]),
            Some(plain @ ' '..='~') => text.push(plain),
            _ => text.push_str(&format!("\\u{unit:04X}")),
        }
    }
}

fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\x0c')
}

/// What has not been read, and the number of lines that have.
struct Lines<'a> {
    rest: &'a [u8],
    number: u32,
}

impl<'a> Lines<'a> {
    /// The next line that is neither blank nor a comment, with its continuations joined, and the number of its first line;
    /// None at the end.
    fn logical(&mut self) -> Option<(Vec<u8>, u32)> {
        let mut line = Vec::new();
        let mut first = 0;
        let mut continued = false;
        while !self.rest.is_empty() {
            let natural = self.natural();
            let start = natural.iter().position(|&byte| !is_blank(byte)).unwrap_or(natural.len());
            let content = &natural[start..];
            if !continued && matches!(content, [] | [b'#' | b'!', ..]) {
                continue;
            }
            if line.is_empty() {
                first = self.number;
            }
            let backslashes = content.iter().rev().take_while(|&&byte| byte == b'\\').count();
            continued = backslashes % 2 == 1;
            line.extend_from_slice(&content[..content.len() - usize::from(continued)]);
            if !continued {
                return Some((line, first));
            }
            // After empty lines with continuations, the next line can still be blank or a comment.
            continued = !line.is_empty();
        }
        // For a last line that is only a backslash, Java makes an entry with an empty name; here it is ignored.
        (!line.is_empty()).then_some((line, first))
    }

    /// The text up to `\n`, `\r` or `\r\n`, which is consumed.
    fn natural(&mut self) -> &'a [u8] {
        let text = self.rest;
        let end = text.iter().position(|byte| matches!(byte, b'\n' | b'\r')).unwrap_or(text.len());
        let terminator = if text[end..].starts_with(b"\r\n") { 2 } else { usize::from(end < text.len()) };
        self.rest = &text[end + terminator..];
        self.number += 1;
        &text[..end]
    }
}

/// Name and value, still escaped, split at the first unescaped `=`, `:` or blank.
fn split(line: &[u8]) -> (&[u8], &[u8]) {
    let mut at = 0;
    while at < line.len() && !matches!(line[at], b'=' | b':') && !is_blank(line[at]) {
        at += if line[at] == b'\\' { 2 } else { 1 };
    }
    let name_end = at.min(line.len());
    let skip_blanks = |from: usize| from + line[from..].iter().take_while(|&&byte| is_blank(byte)).count();
    let mut value_start = skip_blanks(name_end);
    if matches!(line.get(value_start), Some(b'=' | b':')) {
        value_start = skip_blanks(value_start + 1);
    }
    (&line[..name_end], &line[value_start..])
}

/// `None` for a `\u` without four hexadecimal digits.
fn unescape(text: &[u8]) -> Option<String> {
    let mut units: Vec<u16> = Vec::with_capacity(text.len());
    let mut bytes = text.iter().copied();
    while let Some(byte) = bytes.next() {
        let escaped = if byte == b'\\' { bytes.next() } else { None };
        units.push(match escaped {
            None if byte == b'\\' => continue,
            None => byte.into(),
            Some(b't') => 0x09,
            Some(b'n') => 0x0a,
            Some(b'r') => 0x0d,
            Some(b'f') => 0x0c,
            Some(b'u') => hexadecimal(&mut bytes)?,
            Some(other) => other.into(),
        });
    }
    Some(String::from_utf16_lossy(&units))
}

fn hexadecimal(bytes: &mut impl Iterator<Item = u8>) -> Option<u16> {
    let mut unit: u16 = 0;
    for _ in 0..4 {
        let digit = bytes.next().and_then(|byte| char::from(byte).to_digit(16))?;
        unit = unit << 4 | digit as u16;
    }
    Some(unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(text: &[u8]) -> Vec<(String, String)> {
        parse(text).expect("well formed").into_iter().collect()
    }

    fn one(text: &[u8]) -> (String, String) {
        let mut all = pairs(text);
        assert_eq!(all.len(), 1, "{text:?} gave {all:?}");
        all.remove(0)
    }

    /// Results of Java 17.
    #[test]
    fn reads_what_java_reads() {
        let cases: &[(&[u8], &str, &str)] = &[
            (b"  a = b \\\n    c\n", "a", "b c"),
            (b"d:e", "d", "e"),
            (b"f g", "f", "g"),
            (b"h", "h", ""),
            (b"k\\ ey=v", "k ey", "v"),
            (b"k\\=\\:=v", "k=:", "v"),
            (b"u=\\u00e9\\t\\n\\q", "u", "\u{e9}\t\nq"),
            (b"l=caf\xe9\xc3\xa9 \x80", "l", "caf\u{e9}\u{c3}\u{a9} \u{80}"),
            (b"x=1\r\nx=2\r", "x", "2"),
            (b"trail=abc   ", "trail", "abc   "),
            (b"bs=a\\\\\n", "bs", "a\\"),
            (b"eq==b", "eq", "=b"),
            (b"eq = = b", "eq", "= b"),
            (b"cont=a,\\\n# not a comment\n", "cont", "a,# not a comment"),
            (b"# c\n! c\\\nz=1\\", "z", "1"),
            (b":\\", "", ""),
        ];
        for &(text, name, value) in cases {
            assert_eq!(
                one(text),
                (name.to_string(), value.to_string()),
                "{:?}",
                text.escape_ascii().to_string()
            );
        }
    }

    #[test]
    fn a_broken_escape_is_refused() {
        assert_eq!(parse(b"a=\\u12"), Err(MalformedEscape { line: 1 }));
        assert_eq!(parse(b"#\r\na=\\u12g4"), Err(MalformedEscape { line: 2 }));
    }

    #[test]
    fn blank_lines_and_comments_are_skipped() {
        assert_eq!(pairs(b"\n \t\n#a=b\n  ! c=d\n"), vec![]);
    }

    #[test]
    fn what_is_written_is_read() {
        for value in ["", " a b ", "=:#!\\", "\u{1F600} é\n\t\r\x0c"] {
            let mut text = "key=".to_owned();
            escape_value(value, &mut text);
            assert_eq!(one(text.as_bytes()), ("key".to_owned(), value.to_owned()));
        }
    }
}
