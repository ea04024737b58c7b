//! The texts that Java takes for IP addresses. It knows more spellings than the standard library of Rust.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// Java does not read longer texts as IPv4 addresses.
const V4_LENGTH_MAX: usize = 15;

/// An address that is mapped from IPv4 counts as that one, and a zone after `%` is ignored.
pub fn parse(text: &str) -> Option<IpAddr> {
    if !text.contains(':') {
        return version_4(text).map(IpAddr::V4);
    }
    let without_zone = text.split_once('%').map_or(text, |(address, _zone)| address);
    version_6(without_zone).map(|address| address.to_canonical())
}

/// Two to four decimal numbers, also with leading zeros. The last one fills the remaining bytes: 10.1 is 10.0.0.1.
fn version_4(text: &str) -> Option<Ipv4Addr> {
    let is_decimal = text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    if !is_decimal || text.len() > V4_LENGTH_MAX {
        return None;
    }
    let (leading, last) = text.rsplit_once('.')?;
    let leading: Vec<u8> = leading.split('.').map(|number| number.parse().ok()).collect::<Option<_>>()?;
    let mut octets = last.parse::<u32>().ok()?.to_be_bytes();
    let fits = leading.len() < octets.len() && octets[..leading.len()].iter().all(|octet| *octet == 0);
    if !fits {
        return None;
    }
    octets[..leading.len()].copy_from_slice(&leading);
    Some(Ipv4Addr::from(octets))
}

/// Groups may have any number of leading zeros, and so may the numbers of an IPv4 address at the end.
fn version_6(text: &str) -> Option<Ipv6Addr> {
    let mut usual = String::new();
    for piece in text.split_inclusive([':', '.']) {
        let digits = piece.trim_end_matches([':', '.']);
        let zeros = digits.len() - digits.trim_start_matches('0').len();
        // The number 0 keeps one of them.
        usual.push_str(&piece[zeros.min(digits.len().saturating_sub(1))..]);
    }
    usual.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn spellings_of_java_are_addresses() {
        for (text, usual) in [
            ("011.0.0.1", "11.0.0.1"),
            ("11.1", "11.0.0.1"),
            ("11.0.257", "11.0.1.1"),
            ("0fe00::00%1", "fe00::"),
            ("::ffff:011.0.0.1", "11.0.0.1"),
        ] {
            assert_eq!(parse(text), usual.parse().ok(), "{text}");
        }
        for text in
            ["184549377", "10.0.0.256", "1.2.3.4.5", "0011.00.000.0001", "+11.0.0.1", "aa:bb:cc:dd:ee:ff"]
        {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
