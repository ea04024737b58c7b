//! Strings and bytes in JSON, as Jackson writes them.

use klamm_base::base64;

/// Appends a string with its quotation marks. Characters above U+FFFF are written as two escapes, as in Java.
pub fn write_string(out: &mut Vec<u8>, text: &str) {
    out.reserve(text.len() + 2);
    out.push(b'"');
    let mut rest = text;
    while let Some(at) = first_escaped(rest.as_bytes()) {
        out.extend_from_slice(&rest.as_bytes()[..at]);
        let mut characters = rest[at..].chars();
        write_escape(out, characters.next().unwrap_or_default());
        rest = characters.as_str();
    }
    out.extend_from_slice(rest.as_bytes());
    out.push(b'"');
}

/// Tests whole blocks without branches, so that the compiler uses vector instructions.
fn first_escaped(bytes: &[u8]) -> Option<usize> {
    let is_escaped = |byte: &u8| !(0x20..0xf0).contains(byte) | (*byte == b'"') | (*byte == b'\\');
    let is_plain = |block: &&[u8; 16]| !block.iter().fold(false, |found, byte| found | is_escaped(byte));
    let plain = bytes.as_chunks().0.iter().take_while(is_plain).count() * 16;
    Some(plain + bytes[plain..].iter().position(is_escaped)?)
}

fn write_escape(out: &mut Vec<u8>, character: char) {
    let letter = match character {
        '"' => b'"',
        '\\' => b'\\',
        '\u{8}' => b'b',
        '\u{c}' => b'f',
        '\n' => b'n',
        '\r' => b'r',
        '\t' => b't',
        _ => return character.encode_utf16(&mut [0; 2]).iter().for_each(|unit| write_unit(out, *unit)),
    };
    out.extend_from_slice(&[b'\\', letter]);
}

fn write_unit(out: &mut Vec<u8>, unit: u16) {
    out.extend_from_slice(b"\\u");
    out.extend([12, 8, 4, 0].map(|shift| b"0123456789ABCDEF"[usize::from((unit >> shift) & 15)]));
}

/// Appends bytes as a string in base64.
pub(crate) fn write_base64(out: &mut Vec<u8>, bytes: &[u8]) {
    out.push(b'"');
    out.extend_from_slice(base64::encode(bytes).as_bytes());
    out.push(b'"');
}
