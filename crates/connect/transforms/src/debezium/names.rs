//! Debezium's replacements for characters that Avro does not allow in the full name of a schema.

/// The mode `avro`: replaces each unit of UTF-16 that is not allowed with an underscore. A name must not
/// begin with a dot, which is replaced too, or with a digit, which gets an underscore before it.
pub fn with_underscores(name: &str) -> String {
    let mut adjusted = String::new();
    if name.starts_with(|first: char| first.is_ascii_digit()) {
        adjusted.push('_');
    }
    for (index, unit) in name.encode_utf16().enumerate() {
        match allowed_character(unit) {
            Some(character) if index > 0 || character != '.' => adjusted.push(character),
            _ => adjusted.push('_'),
        }
    }
    adjusted
}

/// The mode `avro_unicode`: replaces each unit of UTF-16 that is not allowed with `_u` and its code in
/// hexadecimal. Only a letter is allowed at the beginning.
pub fn with_code_units(name: &str) -> String {
    let mut adjusted = String::new();
    for (index, unit) in name.encode_utf16().enumerate() {
        match allowed_character(unit) {
            Some(character) if index > 0 || character.is_ascii_alphabetic() => adjusted.push(character),
            _ => {
                let zeros = if unit < 0x100 { "00" } else { "" };
                adjusted += &format!("_u{zeros}{unit:x}");
            }
        }
    }
    adjusted
}

/// Returns the character if it is a letter or a digit of ASCII, or a dot.
fn allowed_character(unit: u16) -> Option<char> {
    char::from_u32(unit.into()).filter(|c| c.is_ascii_alphanumeric() || *c == '.')
}
