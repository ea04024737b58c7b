//! Strings and numbers as they are written in a .proto file.

/// A string literal. Text stays readable; control characters and bytes that are not UTF-8 are escaped.
pub(super) fn quoted(bytes: &[u8]) -> String {
    let mut text = String::from('"');
    for chunk in bytes.utf8_chunks() {
        for character in chunk.valid().chars() {
            match character {
                '"' | '\\' | '\n' | '\r' | '\t' => text.extend(character.escape_default()),
                _ if character.is_ascii_control() => text += &format!("\\{:03o}", character as u32),
                _ => text.push(character),
            }
        }
        text.extend(chunk.invalid().iter().map(|byte| format!("\\{byte:03o}")));
    }
    text + "\""
}

/// The bytes for which the inside of a string literal stands.
pub(super) fn unescaped(text: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut rest = text.as_bytes();
    while let [first, tail @ ..] = rest {
        let byte;
        (byte, rest) = if *first == b'\\' { escape(tail) } else { (*first, tail) };
        bytes.push(byte);
    }
    bytes
}

/// The byte at the start of what follows a backslash, and the rest.
fn escape(text: &[u8]) -> (u8, &[u8]) {
    match text {
        [b'0'..=b'7', ..] => digits(text, 8, 3),
        [b'x' | b'X', tail @ ..] => digits(tail, 16, 2),
        [letter, tail @ ..] => {
            let control = (7..).zip(b"abtnvfr").find(|(_, name)| *name == letter);
            (control.map_or(*letter, |(byte, _)| byte), tail)
        }
        [] => (b'\\', text),
    }
}

fn digits(text: &[u8], radix: u32, most: usize) -> (u8, &[u8]) {
    let digits = text.iter().take(most).map_while(|digit| char::from(*digit).to_digit(radix));
    let (value, count) = digits.fold((0, 0), |(value, count), digit| (value * radix + digit, count + 1));
    (value as u8, &text[count..])
}

/// A floating-point number. Large ones have an exponent, because the parser reads digits without a dot as a `u64`.
pub(super) fn float(value: f64) -> String {
    // Debug format: only it writes large numbers with an exponent.
    if value.is_nan() { "nan".into() } else { format!("{value:?}") }
}
