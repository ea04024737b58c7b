//! Ids as Java reads them.

use klamm_base::Uuid;

const BYTES: usize = 16;
/// Length of 16 bytes in base64, with padding.
const CHARACTERS_MAX: usize = 24;

/// An id in base64, unpadded or padded; bits beyond the 128 do not count (Kafka: `Uuid.fromString`).
///
/// # Errors
/// The message of Java's `IllegalArgumentException`, from Kafka or Java's decoder.
pub fn kafka_uuid(text: &str) -> Result<Uuid, String> {
    if text.encode_utf16().count() > CHARACTERS_MAX {
        let prefix: String = text.chars().take(CHARACTERS_MAX).collect();
        return Err(format!(
            "Input string with prefix `{prefix}` is too long to be decoded as a base64 UUID"
        ));
    }
    let digits = digits(text)?;
    let bytes = digits.len() * 6 / 8;
    if bytes != BYTES {
        return Err(format!(
            "Input string `{text}` decoded as {bytes} bytes, which is not equal to the expected 16 bytes of a \
             base64-encoded UUID"
        ));
    }
    // The last digit has two bits that count.
    let last = u128::from(digits.last().copied().unwrap_or_default() >> 4);
    let head = digits[..digits.len() - 1].iter().fold(0u128, |bits, digit| bits << 6 | u128::from(*digit));
    Ok(Uuid((head << 2 | last).to_be_bytes()))
}

/// Six bits each; the rules of `java.util.Base64.getUrlDecoder`.
fn digits(text: &str) -> Result<Vec<u8>, String> {
    if text.len() == 1 {
        return Err("Input byte[] should at least have 2 bytes for base64 bytes".to_owned());
    }
    let end = text.find('=').unwrap_or(text.len());
    let mut digits = Vec::with_capacity(end);
    for character in text[..end].chars() {
        let digit = u8::try_from(character).ok().and_then(klamm_base::base64::url_digit);
        digits.push(digit.ok_or_else(|| format!("Illegal base64 character {:x}", u32::from(character)))?);
    }
    let padding = &text[end..];
    let used = match (digits.len() % 4, padding.len()) {
        (_, 0) => 0,
        (2, _) if padding.starts_with("==") => 2,
        (0 | 2, _) => return Err("Input byte array has wrong 4-byte ending unit".to_owned()),
        _ => 1,
    };
    if digits.len() % 4 == 1 {
        return Err("Last unit does not have enough valid bits".to_owned());
    }
    if padding.len() > used {
        return Err(format!("Input byte array has incorrect ending byte at {}", end + used));
    }
    Ok(digits)
}

/// `UUID.fromString(text).toString()`: five groups of hexadecimal digits, each of which may be short or too long;
/// `None` for what Java does not take.
pub fn java_uuid(text: &str) -> Option<String> {
    let groups: Vec<&str> = text.split('-').collect();
    let [a, b, c, d, e] = groups[..] else { return None };
    if text.len() > 36 {
        return None;
    }
    let number = |group: &str, digits: u32| {
        let value = i64::from_str_radix(group, 16).ok()?.cast_unsigned();
        Some(value & (u64::MAX >> (64 - 4 * digits)))
    };
    Some(format!(
        "{:08x}-{:04x}-{:04x}-{:04x}-{:012x}",
        number(a, 8)?,
        number(b, 4)?,
        number(c, 4)?,
        number(d, 4)?,
        number(e, 12)?
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_read_as_java_reads_base64() {
        for text in ["abcdefghijklmnopqrstuv", "abcdefghijklmnopqrstug", "abcdefghijklmnopqrstug=="] {
            assert_eq!(kafka_uuid(text).expect("16 bytes").to_string(), "abcdefghijklmnopqrstug", "{text}");
        }
        for (text, message) in [
            (
                "abc",
                "Input string `abc` decoded as 2 bytes, which is not equal to the expected 16 bytes of a \
                 base64-encoded UUID",
            ),
            (
                "abcdefghijklmnopqrstuvwxyz",
                "Input string with prefix `abcdefghijklmnopqrstuvwx` is too long to be decoded as a base64 UUID",
            ),
            ("abcdefghijklmnopqrstu+", "Illegal base64 character 2b"),
            ("short", "Last unit does not have enough valid bits"),
            ("a", "Input byte[] should at least have 2 bytes for base64 bytes"),
            ("ab=", "Input byte array has wrong 4-byte ending unit"),
            ("abcd=", "Input byte array has wrong 4-byte ending unit"),
            ("abc=d", "Input byte array has incorrect ending byte at 4"),
        ] {
            assert_eq!(kafka_uuid(text).expect_err(text), message);
        }
    }

    #[test]
    fn uuids_are_read_leniently() {
        let text = "123e4567-e89b-12d3-a456-426614174000";
        assert_eq!(java_uuid(text).as_deref(), Some(text));
        assert_eq!(java_uuid("1-2-3-4-5").as_deref(), Some("00000001-0002-0003-0004-000000000005"));
        assert_eq!(java_uuid("123E4567-E89B-12D3-A456-426614174000").as_deref(), Some(text));
        for text in ["", "1-2-3-4", "1-2-3-4-g", "1-2--4-5", "1-2-3-4-5-6"] {
            assert_eq!(java_uuid(text), None, "{text}");
        }
    }
}
