//! Numbers and times in the text of a header, as `BigDecimal` and a lenient `SimpleDateFormat` read them in UTC.

use klamm_base::calendar::days_of_date;
use klamm_connect_api::{Decimal, Logical, Value};

use crate::logical::DAY_MS;

/// The zero of each script whose digits Java reads.
const ZEROS: [u32; 37] = [
    0x30, 0x660, 0x6f0, 0x7c0, 0x966, 0x9e6, 0xa66, 0xae6, 0xb66, 0xbe6, 0xc66, 0xce6, 0xd66, 0xde6, 0xe50,
    0xed0, 0xf20, 0x1040, 0x1090, 0x17e0, 0x1810, 0x1946, 0x19d0, 0x1a80, 0x1a90, 0x1b50, 0x1bb0, 0x1c40,
    0x1c50, 0xa620, 0xa8d0, 0xa900, 0xa9d0, 0xa9f0, 0xaa50, 0xabf0, 0xff10,
];
/// 15 October 1582, before which Java uses the Julian calendar.
const FIRST_GREGORIAN_DAY: i64 = -141_427;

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
    let text: String =
        token.chars().map(|it| digit(it).map_or(it, |digit| char::from(b'0' + digit))).collect();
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
    let mut fields = Fields(text);
    match text.encode_utf16().take(25).count() {
        10 => Some((Logical::Date, instant(fields.date("")?, 0))),
        13 => Some((Logical::Time, fields.time()?)),
        24 => Some((Logical::Timestamp, instant(fields.date("T")?, fields.time()?))),
        _ => None,
    }
}

/// The text that is not read yet.
struct Fields<'a>(&'a str);

impl Fields<'_> {
    fn date(&mut self, end: &str) -> Option<[i64; 3]> {
        Some([self.number("-")?, self.number("-")?, self.number(end)?])
    }

    fn time(&mut self) -> Option<i64> {
        Some(
            self.number(":")? * 3_600_000
                + self.number(":")? * 60_000
                + self.number(".")? * 1000
                + self.number("Z")?,
        )
    }

    /// An integer of 32 bits before `end`.
    fn number(&mut self, end: &str) -> Option<i64> {
        let signed = self.0.trim_start_matches([' ', '\t']);
        let unsigned = signed.strip_prefix('-').unwrap_or(signed);
        let rest = unsigned.trim_start_matches(|character| digit(character).is_some());
        let digits = unsigned.strip_suffix(rest).filter(|digits| !digits.is_empty())?;
        let number = digits
            .chars()
            .filter_map(digit)
            .fold(0_i32, |sum, it| sum.wrapping_mul(10).wrapping_add(it.into()));
        self.0 = rest.strip_prefix(end)?;
        Some(if unsigned.len() < signed.len() { number.wrapping_neg() } else { number }.into())
    }
}

/// Fields that are too large or too small carry into the next ones.
fn instant([written_year, month, day]: [i64; 3], time: i64) -> i64 {
    let year = written_year + (month - 1).div_euclid(12);
    let month = (month - 1).rem_euclid(12) + 1;
    let gregorian = days_of_date(year, month, 1) + day - 1 + time.div_euclid(DAY_MS);
    let year_from_march = year - i64::from(month < 3);
    let julian = gregorian + year_from_march.div_euclid(100) - year_from_march.div_euclid(400) - 2;
    let is_gregorian =
        gregorian >= FIRST_GREGORIAN_DAY && (written_year >= 1582 || julian >= FIRST_GREGORIAN_DAY);
    (if is_gregorian { gregorian } else { julian }).wrapping_mul(DAY_MS).wrapping_add(time.rem_euclid(DAY_MS))
}
