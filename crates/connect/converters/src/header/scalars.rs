//! Numbers and times in the text of a header, as `BigDecimal` and a lenient `SimpleDateFormat` read them in
//! UTC.

use klamm_connect_api::{Decimal, Logical, Value};
use klamm_java::time::DatePattern;

/// Number of digits of the largest `i64`.
const I64_DIGITS_MAX: i64 = 19;

/// The code point of the zero in each script whose digits Java reads, in ascending order. The digits 1 to 9
/// follow their zero.
const ZEROS: [u32; 37] = [
    0x30, 0x660, 0x6f0, 0x7c0, 0x966, 0x9e6, 0xa66, 0xae6, 0xb66, 0xbe6, 0xc66, 0xce6, 0xd66, 0xde6, 0xe50,
    0xed0, 0xf20, 0x1040, 0x1090, 0x17e0, 0x1810, 0x1946, 0x19d0, 0x1a80, 0x1a90, 0x1b50, 0x1bb0, 0x1c40,
    0x1c50, 0xa620, 0xa8d0, 0xa900, 0xa9d0, 0xa9f0, 0xaa50, 0xabf0, 0xff10,
];

/// Returns the value of a decimal digit in any of these scripts.
pub(super) fn digit(character: char) -> Option<u8> {
    let code = u32::from(character);
    let zero = ZEROS.iter().take_while(|zero| **zero <= code).last()?;
    u8::try_from(code - zero).ok().filter(|digit| *digit < 10)
}

/// Parses a number into the smallest integer type that holds it, or else into the smallest floating-point
/// type in whose range it is. Other numbers, and large integers without an exponent, become decimals.
pub(super) fn number(token: &str) -> Option<Value> {
    if let Ok(number) = token.parse() {
        return Some(smallest_integer(number));
    }
    let text = with_ascii_digits(token);
    let decimal = Decimal::parse(&text)?;
    if let Some(number) = exact_integer(&decimal) {
        return Some(smallest_integer(number));
    }
    let narrow = text.parse::<f32>().ok()?;
    let wide = text.parse::<f64>().ok()?;
    let has_scale = decimal.scale() != 0;
    if has_scale && narrow.is_finite() {
        return Some(Value::Float32(narrow));
    }
    if has_scale && wide.is_finite() {
        return Some(Value::Float64(wide));
    }
    Some(Value::Decimal(decimal))
}

/// Returns the value of a number such as `1.0` or `1e3`, if it is an integer of at most 64 bits.
fn exact_integer(decimal: &Decimal) -> Option<i64> {
    // The size is checked first, because a number could have thousands of zeros without its exponent.
    let digits_before_point = decimal.precision() as i64 - i64::from(decimal.scale());
    let may_fit = (1..=I64_DIGITS_MAX).contains(&digits_before_point);
    if !may_fit && *decimal != Decimal::new(0, decimal.scale()) {
        return None;
    }
    decimal.with_scale(0)?.to_string().parse().ok()
}

fn smallest_integer(number: i64) -> Value {
    if let Ok(number) = i8::try_from(number) {
        Value::Int8(number)
    } else if let Ok(number) = i16::try_from(number) {
        Value::Int16(number)
    } else if let Ok(number) = i32::try_from(number) {
        Value::Int32(number)
    } else {
        Value::Int64(number)
    }
}

/// Parses a date, a time or a timestamp, and returns its type and its milliseconds since 1970.
///
/// The length of the text selects the type. What follows the last field is ignored.
pub(super) fn temporal(text: &str) -> Option<(Logical, i64)> {
    const DATE_LENGTH: usize = "1970-01-01".len();
    const TIME_LENGTH: usize = "00:00:00.000Z".len();
    const TIMESTAMP_LENGTH: usize = "1970-01-01T00:00:00.000Z".len();
    // The present time is not needed, because these patterns have no years of two digits.
    const UNUSED_NOW_MS: i64 = 0;

    let unescaped = if text.contains("\\:") { Some(text.replace("\\:", ":")) } else { None };
    let text = unescaped.as_deref().unwrap_or(text);
    // Java counts the length in units of UTF-16. A long text need not be counted to its end.
    let length = text.encode_utf16().take(TIMESTAMP_LENGTH + 1).count();
    let (kind, pattern) = match length {
        DATE_LENGTH => (Logical::Date, DatePattern::iso_date()),
        TIME_LENGTH => (Logical::Time, DatePattern::iso_time()),
        TIMESTAMP_LENGTH => (Logical::Timestamp, DatePattern::iso_timestamp()),
        _ => return None,
    };
    let millis = if text.is_ascii() {
        pattern.parse(text, UNUSED_NOW_MS)?
    } else {
        pattern.parse(&with_ascii_digits(text), UNUSED_NOW_MS)?
    };
    Some((kind, millis))
}

fn with_ascii_digits(text: &str) -> String {
    let to_ascii = |character: char| match digit(character) {
        Some(value) => char::from(b'0' + value),
        None => character,
    };
    text.chars().map(to_ascii).collect()
}
