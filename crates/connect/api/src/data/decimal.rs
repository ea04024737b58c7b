//! Exact decimal numbers (Java: `BigDecimal`). Connect only converts them, so they are kept as digits.

use std::fmt::{self, Write};
use std::sync::Arc;

/// Maximum number of digits. PostgreSQL allows 147,455.
const DIGITS_MAX: usize = 150_000;
/// Maximum size of the binary form, whose conversion takes quadratic time. It holds [`DIGITS_MAX`] digits.
const BYTES_MAX: usize = 64 << 10;
/// The base in which nine decimal digits are converted at once.
const BILLION: u64 = 1_000_000_000;

/// An integer of up to 150,000 digits, divided by ten to the power of the scale. 1.0 and 1.00 are different.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decimal {
    /// The digits of the unscaled number, without sign and leading zeros.
    digits: Arc<str>,
    /// Never true for zero.
    is_negative: bool,
    scale: i32,
}

impl Decimal {
    pub fn new(unscaled: i128, scale: i32) -> Decimal {
        Decimal::of_digits(&unscaled.unsigned_abs().to_string(), unscaled < 0, scale)
    }

    fn of_digits(digits: &str, is_negative: bool, scale: i32) -> Decimal {
        match digits.trim_start_matches('0') {
            "" => Decimal { digits: "0".into(), is_negative: false, scale },
            digits => Decimal { digits: digits.into(), is_negative, scale },
        }
    }

    /// From the unscaled number in two's complement, with the highest byte first; `None` if it is empty or too long.
    pub fn from_bytes(unscaled: &[u8], scale: i32) -> Option<Decimal> {
        if unscaled.is_empty() || unscaled.len() > BYTES_MAX {
            return None;
        }
        let is_negative = unscaled[0] >= 0x80;
        let mut magnitude = unscaled.to_vec();
        if is_negative {
            negate(&mut magnitude);
        }
        // The number in groups of nine decimal digits, the lowest first.
        let mut groups = Vec::new();
        for chunk in magnitude.chunks(4) {
            let number = chunk.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
            multiply_and_add(&mut groups, BILLION, 1 << (8 * chunk.len()), number);
        }
        let mut digits = String::new();
        for group in groups.iter().rev() {
            write!(digits, "{group:09}").ok()?;
        }
        Some(Decimal::of_digits(&digits, is_negative, scale))
    }

    /// Reads a text such as `-1.50` or `3E+2`; `None` if it is no number, or too long.
    pub fn parse(text: &str) -> Option<Decimal> {
        let (number, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let unsigned = number.strip_prefix(['+', '-']).unwrap_or(number);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let digits = [whole, fraction].concat();
        let has_valid_length = (1..=DIGITS_MAX).contains(&digits.len());
        if !has_valid_length || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let fraction_digits = i32::try_from(fraction.len()).ok()?;
        let exponent: i32 = exponent.parse().ok()?;
        let scale = fraction_digits.checked_sub(exponent)?;
        Some(Decimal::of_digits(&digits, number.starts_with('-'), scale))
    }

    /// Number of digits after the point. If it is negative, zeros follow the unscaled number.
    pub fn scale(&self) -> i32 {
        self.scale
    }

    /// Whether it has the scale 0 and exceeds 64 bits. JSON without a schema has no other decimals.
    pub fn is_big_integer(&self) -> bool {
        self.scale == 0 && self.to_string().parse::<i64>().is_err()
    }

    /// Number of digits of the unscaled number.
    pub fn precision(&self) -> usize {
        self.digits.len()
    }

    /// The unscaled number; `None` if it needs more than 128 bits.
    pub fn unscaled(&self) -> Option<i128> {
        let magnitude: i128 = self.digits.parse().ok()?;
        Some(if self.is_negative { -magnitude } else { magnitude })
    }

    /// The unscaled number in two's complement, in as few bytes as possible.
    pub fn to_bytes(&self) -> Vec<u8> {
        // The number in words of 32 bits, the lowest first.
        let mut words = Vec::new();
        for chunk in self.digits.as_bytes().chunks(9) {
            let number = chunk.iter().fold(0, |number, digit| number * 10 + u64::from(digit - b'0'));
            multiply_and_add(&mut words, 1 << 32, 10_u64.pow(chunk.len() as u32), number);
        }
        // The first byte makes room for the sign.
        let mut bytes = vec![0];
        bytes.extend(words.iter().rev().flat_map(|word| word.to_be_bytes()));
        if self.is_negative {
            negate(&mut bytes);
        }
        // A leading byte is not needed if it only repeats the sign bit of the next one.
        let is_only_sign = |pair: &&[u8]| matches!(pair, [0, ..0x80] | [0xff, 0x80..=0xff]);
        let needless_bytes = bytes.windows(2).take_while(is_only_sign).count();
        bytes.split_off(needless_bytes)
    }

    /// The nearest floating-point number.
    pub fn to_f64(&self) -> f64 {
        self.to_string().parse().unwrap_or(f64::NAN)
    }

    /// The lowest 64 bits of the part before the point (Java: `longValue`).
    pub fn wrapping_i64(&self) -> i64 {
        let fraction_digits = self.scale.max(0) as usize;
        let whole = &self.digits[..self.digits.len().saturating_sub(fraction_digits)];
        let mut low = 0_i64;
        for digit in whole.bytes() {
            low = low.wrapping_mul(10).wrapping_add(i64::from(digit - b'0'));
        }
        let trailing_zeros = self.scale.min(0).unsigned_abs();
        low = low.wrapping_mul(10_i64.wrapping_pow(trailing_zeros));
        if self.is_negative { low.wrapping_neg() } else { low }
    }

    /// The same number with another scale; `None` if digits other than zeros would be lost, or it would be too long.
    pub fn with_scale(&self, scale: i32) -> Option<Decimal> {
        let change = scale.abs_diff(self.scale) as usize;
        if change == 0 || &*self.digits == "0" {
            return Some(Decimal { scale, ..self.clone() });
        }
        if change > DIGITS_MAX {
            return None;
        }
        let zeros = "0".repeat(change);
        let extended: String;
        let digits: &str = if scale > self.scale {
            extended = [&*self.digits, zeros.as_str()].concat();
            &extended
        } else {
            self.digits.strip_suffix(&zeros)?
        };
        if digits.len() > DIGITS_MAX {
            return None;
        }
        Some(Decimal::of_digits(digits, self.is_negative, scale))
    }
}

/// Changes the sign of a number in two's complement: inverts all bits, and adds one.
fn negate(bytes: &mut [u8]) {
    let mut carries = true;
    for byte in bytes.iter_mut().rev() {
        (*byte, carries) = (!*byte).overflowing_add(carries.into());
    }
}

/// Multiplies a number by `factor`, and adds `carry`. `places` are its digits in `base`, the lowest first.
fn multiply_and_add(places: &mut Vec<u32>, base: u64, factor: u64, mut carry: u64) {
    for place in places.iter_mut() {
        let sum = u64::from(*place) * factor + carry;
        *place = (sum % base) as u32;
        carry = sum / base;
    }
    while carry > 0 {
        places.push((carry % base) as u32);
        carry /= base;
    }
}

/// Java's `toString`: with an exponent if the scale is negative, or the number is below 0.000001.
impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.is_negative { "-" } else { "" };
        let digits = &*self.digits;
        let exponent = digits.len() as i64 - 1 - i64::from(self.scale);
        match usize::try_from(self.scale) {
            Ok(0) => write!(f, "{sign}{digits}"),
            Ok(scale) if scale < digits.len() => {
                let (whole, fraction) = digits.split_at(digits.len() - scale);
                write!(f, "{sign}{whole}.{fraction}")
            }
            Ok(scale) if exponent >= -6 => write!(f, "{sign}0.{}{digits}", "0".repeat(scale - digits.len())),
            _ => {
                let (first, rest) = digits.split_at(1);
                let point = if rest.is_empty() { "" } else { "." };
                write!(f, "{sign}{first}{point}{rest}E{exponent:+}")
            }
        }
    }
}
