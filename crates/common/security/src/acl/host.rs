//! The host of an ACL: all addresses, one address, or a network (KIP-1276).
//!
//! Every node of a cluster must reach the same decision, so the same texts are accepted and matched as by Kafka, which
//! compares addresses as text and reads networks with Apache Commons Net.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::binding::WILDCARD;

/// The addresses that the host of an ACL stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hosts {
    All,
    One(IpAddr),
    Network(Network),
    /// A host name, or an address that is not written like [`host_address`].
    None,
}

impl Hosts {
    pub fn of(host: &str) -> Hosts {
        if host == WILDCARD {
            return Hosts::All;
        }
        if host.contains('/') {
            return Network::parse(host).map_or(Hosts::None, Hosts::Network);
        }
        let address = host.parse().ok().filter(|address| host_address(*address) == host);
        address.map_or(Hosts::None, Hosts::One)
    }

    pub fn contain(self, address: IpAddr) -> bool {
        match self {
            Hosts::All => true,
            Hosts::One(one) => one == address.to_canonical(),
            Hosts::Network(network) => network.contains(address),
            Hosts::None => false,
        }
    }
}

/// An address as ACLs and logs have it: IPv6 with all eight groups (Java: `InetAddress.getHostAddress`).
pub fn host_address(address: IpAddr) -> String {
    match address.to_canonical() {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => address.segments().map(|group| format!("{group:x}")).join(":"),
    }
}

/// The addresses that have the first bits of `address`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Network {
    address: IpAddr,
    prefix_bits: u32,
}

/// Why a text is no network. `Display` is Kafka's message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NetworkFault {
    /// `why` is empty, or begins with a dash.
    #[error("Could not parse [{text}]{why}")]
    Malformed { text: String, why: &'static str },
    #[error("Value [{value}] not in range [0,{max}]")]
    OutOfRange { value: u32, max: u32 },
}

impl Network {
    /// Reads `10.0.0.0/8` or `2001:db8::/32`. The bits behind the prefix may have any value.
    ///
    /// # Errors
    /// [`NetworkFault`]
    pub fn parse(text: &str) -> Result<Network, NetworkFault> {
        let (address, prefix) = text.split_once('/').ok_or_else(|| malformed(text, ""))?;
        if text.contains(':') { parse_v6(text, address, prefix) } else { parse_v4(text, address, prefix) }
    }

    pub fn contains(self, address: IpAddr) -> bool {
        let equal_bits = match (self.address, address.to_canonical()) {
            (IpAddr::V4(_), IpAddr::V4(Ipv4Addr::UNSPECIFIED)) => return false,
            (IpAddr::V4(own), IpAddr::V4(other)) => (own.to_bits() ^ other.to_bits()).leading_zeros(),
            (IpAddr::V6(own), IpAddr::V6(other)) => (own.to_bits() ^ other.to_bits()).leading_zeros(),
            _ => return false,
        };
        equal_bits >= self.prefix_bits
    }
}

fn parse_v4(text: &str, address: &str, prefix: &str) -> Result<Network, NetworkFault> {
    let octets: Option<Vec<u32>> = address.split('.').map(|octet| number(octet, 3)).collect();
    let octets = octets.filter(|octets| octets.len() == 4);
    let (octets, prefix_bits) = octets.zip(number(prefix, 2)).ok_or_else(|| malformed(text, ""))?;
    let at_most =
        |value, max| if value <= max { Ok(value) } else { Err(NetworkFault::OutOfRange { value, max }) };
    let bits = octets.into_iter().try_fold(0, |bits, octet| Ok(bits << 8 | at_most(octet, 255)?))?;
    Ok(Network { address: Ipv4Addr::from_bits(bits).into(), prefix_bits: at_most(prefix_bits, 32)? })
}

fn parse_v6(text: &str, address: &str, prefix: &str) -> Result<Network, NetworkFault> {
    let prefix_bits: i32 = prefix.parse().map_err(|_| malformed(text, " - invalid prefix length"))?;
    let prefix_bits = u32::try_from(prefix_bits).ok().filter(|bits| *bits <= Ipv6Addr::BITS);
    let prefix_bits =
        prefix_bits.ok_or_else(|| malformed(text, " - prefix length must be between 0 and 128"))?;
    let bare = address.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(address);
    // Java keeps the zone of an address beside its bits.
    let bare = bare.split_once('%').map_or(bare, |(bare, _zone)| bare);
    let parsed: Ipv6Addr = without_leading_zeros(bare).parse().map_err(|_| malformed(address, ""))?;
    match parsed.to_ipv4_mapped() {
        Some(_) => Err(malformed(address, " - not an IPv6 address")),
        None => Ok(Network { address: parsed.into(), prefix_bits }),
    }
}

/// Java accepts any number of zeros in front of each number of an address.
fn without_leading_zeros(address: &str) -> String {
    let mut shorter = String::with_capacity(address.len());
    for mut part in address.split_inclusive([':', '.']) {
        while let Some(rest) = part.strip_prefix('0').filter(|rest| rest.starts_with(char::is_alphanumeric)) {
            part = rest;
        }
        shorter.push_str(part);
    }
    shorter
}

fn number(text: &str, digits_max: usize) -> Option<u32> {
    let is_number = text.len() <= digits_max && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| is_number)
}

fn malformed(text: &str, why: &'static str) -> NetworkFault {
    NetworkFault::Malformed { text: text.to_owned(), why }
}
