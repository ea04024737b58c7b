//! Numbers and times in the text of a header, as `BigDecimal` and a lenient `SimpleDateFormat` read them in UTC.

use klamm_connect_api::{Decimal, Logical, Value};
use klamm_java::time::DatePattern;

/// The zero of each script whose digits Java reads.
const ZEROS: [u32; 37] = [
    0x30, 0x660, 0x6f0, 0x7c0, 0x966, 0x9e6, 0xa66, 0xae6, 0xb66, 0xbe6, 0xc66, 0xce6, 0xd66, 0xde6, 0xe50,
    0xed0, 0xf20, 0x1040, 0x1090, 0x17e0, 0x1810, 0x1946, 0x19d0, 0x1a80, 0x1a90, 0x1b50, 0x1bb0, 0x1c40,
    0x1c50, 0xa620, 0xa8d0, 0xa900, 0xa9d0, 0xa9f0, 0xaa50, 0xabf0, 0xff10,
];

pub(super) fn digit(character: char) -> Option<u8> {
    let code = u32::from(character);
    let zero = ZEROS.iter().take_while(|zero| **zero <= code).last()?;
    u8::try_from(code - zero).ok().filter(|digit| *digit < 10)
}

/// The smallest integer type that holds the number, or else the smallest floating-point type in whose range it is.
pub(super) fn number(token: &str) -> Option<Value> {
    if let Ok(number) = token.parse() {
        return Some(integer(number));
    }
    let text = with_ascii_digits(token);
    let decimal = Decimal::parse(&text)?;
    // Other numbers could have thousands of zeros without their exponent.
    let may_fit = (1..=19).contains(&(decimal.precision() as i64 - i64::from(decimal.scale())))
        || decimal == Decimal::new(0, decimal.scale());
    if let Some(number) = may_fit.then(|| decimal.with_scale(0)?.to_string().parse().ok()).flatten() {
        return Some(integer(number));
    }
    Some(match (text.parse::<f32>().ok()?, text.parse::<f64>().ok()?) {
        (narrow, _) if narrow.is_finite() && decimal.scale() != 0 => Value::Float32(narrow),
        (_, wide) if wide.is_finite() && decimal.scale() != 0 => Value::Float64(wide),
        _ => Value::Decimal(decimal),
    })
}

fn integer(number: i64) -> Value {
    let narrow = i8::try_from(number).map(Value::Int8).or_else(|_| i16::try_from(number).map(Value::Int16));
    narrow.or_else(|_| i32::try_from(number).map(Value::Int32)).unwrap_or(Value::Int64(number))
}

/// The type and the milliseconds since 1970. The length of the text selects the type; what follows the last field is ignored.
pub(super) fn temporal(text: &str) -> Option<(Logical, i64)> {
    let unescaped = text.contains("\\:").then(|| text.replace("\\:", ":"));
    let text = unescaped.as_deref().unwrap_or(text);
    let (kind, pattern) = match text.encode_utf16().take(25).count() {
        10 => (Logical::Date, DatePattern::iso_date()),
        13 => (Logical::Time, DatePattern::iso_time()),
        24 => (Logical::Timestamp, DatePattern::iso_timestamp()),
        _ => return None,
    };
    // The present time is not needed, because these patterns have no years of two digits.
    let millis =
        if text.is_ascii() { pattern.parse(text, 0) } else { pattern.parse(&with_ascii_digits(text), 0) };
    Some((kind, millis?))
}

fn with_ascii_digits(text: &str) -> String {
    text.chars()
        .map(|character| digit(character).map_or(character, |digit| char::from(b'0' + digit)))
        .collect()
}
