//! Numbers as Java prints them, without allocations.

/// Room for the shortest text of any floating-point number.
const TEXT_BYTES: usize = 32;

/// Appends the digits and the sign.
pub fn write_integer(out: &mut Vec<u8>, number: i64) {
    // Writing to a vector cannot fail.
    let _ = serde_json::to_writer(out, &number);
}

/// Appends `Double.toString` of JDK 19 and newer.
pub fn write_f64(out: &mut Vec<u8>, number: f64) {
    let mut text = [0; TEXT_BYTES];
    let _ = serde_json::to_writer(&mut text[..], &number.abs());
    write_floating(out, number, &text);
}

/// Appends `Float.toString` of JDK 19 and newer.
pub fn write_f32(out: &mut Vec<u8>, number: f32) {
    let mut text = [0; TEXT_BYTES];
    let _ = serde_json::to_writer(&mut text[..], &number.abs());
    write_floating(out, number.into(), &text);
}

/// Appends a number in Java's format. `shortest` is the shortest text of its absolute value.
///
/// That text comes from serde_json, which takes the even one of two equally near texts, as Java does. Rust's
/// `Display` does not.
fn write_floating(out: &mut Vec<u8>, number: f64, shortest: &[u8; TEXT_BYTES]) {
    if number.is_nan() {
        out.extend_from_slice(b"NaN");
        return;
    }
    if number.is_sign_negative() {
        out.push(b'-');
    }
    if number.is_infinite() {
        out.extend_from_slice(b"Infinity");
        return;
    }
    if number == 0.0 {
        out.extend_from_slice(b"0.0");
        return;
    }
    let mut digits = Digits::parse(shortest);
    // Java prints at least two digits, and takes the nearest. The second one can differ from 0 only in subnormal numbers.
    if digits.count == 1 && digits.exponent < -40 {
        digits = Digits::parse(format!("{:.1e}", number.abs()).as_bytes());
    }
    digits.write(out);
}

/// The significant digits of a positive number, and the power of ten of the first one.
struct Digits {
    /// Filled with zeros after `count`.
    digits: [u8; TEXT_BYTES],
    count: usize,
    exponent: i32,
}

impl Digits {
    /// Reads a text such as `0.05` or `1.5e-7`, which ends at its first zero byte.
    fn parse(text: &[u8]) -> Digits {
        let mut parts = text.split(|byte| matches!(byte, b'e' | 0));
        let mantissa = parts.next().unwrap_or_default();
        let power = parts.next().unwrap_or_default();
        let power: i32 = str::from_utf8(power).ok().and_then(|power| power.parse().ok()).unwrap_or(0);
        let whole = mantissa.iter().position(|byte| *byte == b'.').unwrap_or(mantissa.len());
        let mut found = Digits { digits: [b'0'; TEXT_BYTES], count: 0, exponent: power + whole as i32 - 1 };
        let mut length = 0;
        for &digit in mantissa.iter().filter(|byte| **byte != b'.') {
            if digit == b'0' && length == 0 {
                found.exponent -= 1;
                continue;
            }
            found.digits[length] = digit;
            length += 1;
            if digit != b'0' {
                found.count = length;
            }
        }
        found
    }

    fn write(&self, out: &mut Vec<u8>) {
        // Java prints an exponent only for numbers below 0.001, and from 10,000,000 on.
        match self.exponent {
            -3..0 => {
                out.extend_from_slice(&b"0.00"[..(1 - self.exponent) as usize]);
                out.extend_from_slice(&self.digits[..self.count]);
            }
            0..7 => self.write_with_point(out, self.exponent as usize + 1),
            _ => {
                self.write_with_point(out, 1);
                out.push(b'E');
                write_integer(out, self.exponent.into());
            }
        }
    }

    /// Writes `whole` digits before the point, and at least one after it.
    fn write_with_point(&self, out: &mut Vec<u8>, whole: usize) {
        out.extend_from_slice(&self.digits[..whole]);
        out.push(b'.');
        out.extend_from_slice(&self.digits[whole..self.count.max(whole + 1)]);
    }
}
