//! Addresses of clients as text.

use core::net::IpAddr;

/// An address as Java prints one that it has not looked up: `/127.0.0.1`, `/0:0:0:0:0:0:0:1`.
pub fn java_address(address: IpAddr) -> String {
    match address.to_canonical() {
        IpAddr::V4(address) => format!("/{address}"),
        IpAddr::V6(address) => {
            let parts = address.segments().map(|segment| format!("{segment:x}"));
            format!("/{}", parts.join(":"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_printed_as_java_does() {
        let printed = |text: &str| java_address(text.parse().expect("an address"));
        assert_eq!(printed("127.0.0.1"), "/127.0.0.1");
        assert_eq!(printed("::1"), "/0:0:0:0:0:0:0:1");
        assert_eq!(printed("2001:db8::ff00:42"), "/2001:db8:0:0:0:0:ff00:42");
        assert_eq!(printed("::ffff:10.0.0.7"), "/10.0.0.7");
    }
}
