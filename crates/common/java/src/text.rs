//! Values as Java's `toString` prints them.

use std::fmt;

use crate::hash_map::hash_order;
use std::sync::LazyLock;

use crate::time::DatePattern;

/// `Double.toString`, with the fewest digits that mean this number (JDK 19 and newer).
pub struct JavaDouble(pub f64);

/// `Float.toString`, likewise.
pub struct JavaFloat(pub f32);

impl fmt::Display for JavaDouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let magnitude = self.0.abs();
        if self.0.is_nan() {
            return f.write_str("NaN");
        }
        if magnitude.is_infinite() {
            return f.write_str(if self.0 > 0.0 { "Infinity" } else { "-Infinity" });
        }
        match magnitude == 0.0 || (1e-3..1e7).contains(&magnitude) {
            // Debug format: it writes whole numbers with `.0`, as Java does.
            true => write!(f, "{:?}", self.0),
            false => scientific(f, &format!("{:e}", self.0)),
        }
    }
}

impl fmt::Display for JavaFloat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let magnitude = self.0.abs();
        if !self.0.is_finite() {
            return JavaDouble(f64::from(self.0)).fmt(f);
        }
        match magnitude == 0.0 || (1e-3..1e7).contains(&magnitude) {
            // Debug format: it writes whole numbers with `.0`, as Java does.
            true => write!(f, "{:?}", self.0),
            false => scientific(f, &format!("{:e}", self.0)),
        }
    }
}

/// `1e10` of Rust is `1.0E10` in Java.
fn scientific(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    let (digits, exponent) = text.split_once('e').unwrap_or((text, "0"));
    let fraction = if digits.contains('.') { "" } else { ".0" };
    write!(f, "{digits}{fraction}E{exponent}")
}

/// Kafka's `Bytes.toString`: what is printable, and the rest in hexadecimal.
pub struct PrintableBytes<'a>(pub &'a [u8]);

impl fmt::Display for PrintableBytes<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for &byte in self.0 {
            match byte {
                b'\\' => f.write_str("\\x5C")?,
                b' '..=b'~' => write!(f, "{}", char::from(byte))?,
                _ => write!(f, "\\x{byte:02X}")?,
            }
        }
        Ok(())
    }
}

/// `[B@hash`, which Java prints for a `byte[]`. Java's hash differs between runs; this one is that of the bytes.
pub fn java_array(bytes: &[u8]) -> String {
    let add = |hash: i32, &byte: &u8| hash.wrapping_mul(31).wrapping_add(i32::from(byte.cast_signed()));
    format!("[B@{:x}", bytes.iter().fold(1, add).cast_unsigned())
}

/// `List.toString`: `[a, b]`.
pub fn java_list<T: fmt::Display>(items: impl IntoIterator<Item = T>) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    format!("[{}]", items.join(", "))
}

/// `HashSet.toString`: names in the order of their buckets.
pub fn java_set(names: &[&str]) -> String {
    let mut names = names.to_vec();
    hash_order(&mut names);
    java_list(names)
}

/// Elements as a Scala set prints them; with more than four, Scala's order differs.
pub fn scala_set<T: fmt::Display>(elements: &[T]) -> String {
    let texts: Vec<String> = elements.iter().map(T::to_string).collect();
    format!("Set({})", texts.join(", "))
}

/// A date as `java.util.Date.toString` prints it, in UTC.
pub fn java_date(now_ms: i64) -> String {
    static PATTERN: LazyLock<DatePattern> =
        LazyLock::new(|| DatePattern::constant("EEE MMM dd HH:mm:ss zzz y"));
    PATTERN.format(now_ms)
}

/// `String.trim`, which keeps spaces outside ASCII.
pub fn java_trim(text: &str) -> &str {
    text.trim_matches(|c| c <= ' ')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_look_as_in_java() {
        for (number, text) in [
            (0.0, "0.0"),
            (-0.0, "-0.0"),
            (1.0, "1.0"),
            (0.1, "0.1"),
            (0.001, "0.001"),
            (0.0001, "1.0E-4"),
            (9_999_999.0, "9999999.0"),
            (1e7, "1.0E7"),
            (-1.5e300, "-1.5E300"),
            (1.234e-9, "1.234E-9"),
            (f64::MIN_POSITIVE, "2.2250738585072014E-308"),
            (f64::MAX, "1.7976931348623157E308"),
            (f64::NAN, "NaN"),
            (f64::NEG_INFINITY, "-Infinity"),
        ] {
            assert_eq!(JavaDouble(number).to_string(), text);
        }
        for (number, text) in
            [(1.1f32, "1.1"), (1e10, "1.0E10"), (f32::INFINITY, "Infinity"), (1e-3, "0.001")]
        {
            assert_eq!(JavaFloat(number).to_string(), text);
        }
    }

    #[test]
    fn bytes_that_cannot_be_printed_are_hexadecimal() {
        assert_eq!(PrintableBytes(b"a ~\\\x00\xff").to_string(), "a ~\\x5C\\x00\\xFF");
    }

    /// The expected texts were printed by Java 17.
    #[test]
    fn sets_are_printed_in_the_order_of_their_buckets() {
        assert_eq!(java_list(["b", "a"]), "[b, a]");
        assert_eq!(java_set(&["num.partitions"]), "[num.partitions]");
        assert_eq!(
            java_set(&["broker.id", "listeners", "log.dirs", "node.id", "num.partitions", "process.roles"]),
            "[node.id, num.partitions, listeners, process.roles, broker.id, log.dirs]"
        );
    }

    #[test]
    fn dates_are_javas() {
        assert_eq!(java_date(0), "Thu Jan 01 00:00:00 UTC 1970");
        assert_eq!(java_date(951_782_400_000), "Tue Feb 29 00:00:00 UTC 2000");
        assert_eq!(java_date(1_763_723_645_000), "Fri Nov 21 11:14:05 UTC 2025");
        assert_eq!(java_date(-1), "Wed Dec 31 23:59:59 UTC 1969");
    }
}
