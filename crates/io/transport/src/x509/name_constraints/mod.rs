//! The names for which an authority may issue certificates (RFC 5280, 4.2.1.10).
//!
//! A name that Java refuses is refused. The exception is that Java 17, unlike Java 25, applies an excluded network to
//! addresses of the other version of IP. Where names can be read in two ways, a permitted subtree contains fewer of them
//! than an excluded one.

use std::net::IpAddr;

use super::address;
use super::certificate::{Certificate, DNS_NAME, IP_ADDRESS, URI};
use super::der::{self, Der};
use super::name::Name;
use super::uri::{Uri, is_host_name};

const OTHER_NAME: u8 = der::explicit(0);
const EMAIL: u8 = der::implicit(1);
const X400_ADDRESS: u8 = der::explicit(3);
const DIRECTORY_NAME: u8 = der::explicit(4);
const REGISTERED_ID: u8 = der::implicit(8);

/// What is done with an authority's constraints.
#[derive(Clone, Copy)]
pub struct Rules {
    /// As in Java, the common name counts as a host if no alternative name is one.
    pub with_common_name: bool,
    /// The authority is in the trust store. Java ignores its constraints, so they may never have been tried with Java.
    pub is_anchor: bool,
}

/// How a name is compared with a subtree.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Comparison {
    /// With a permitted subtree, as Java does it.
    Exact,
    /// With a permitted subtree, ignoring final dots, types of strings, and bits outside the mask of a network.
    Tolerant,
    /// With an excluded subtree. It is tolerant too, and a wildcard counts as every host that it stands for.
    Excluding,
}

/// Whether the constraints of `issuer` allow all names of `certificate`. Malformed ones allow none.
pub fn allow(issuer: &Certificate<'_>, certificate: &Certificate<'_>, rules: Rules) -> bool {
    let Some(mut constraints) = issuer.extensions.name_constraints else { return true };
    let mut subtrees = |number| {
        constraints.nested(der::explicit(number)).map_or(Some(Vec::new()), |subtrees| bases(subtrees, rules))
    };
    let Some(permitted) = subtrees(0) else { return false };
    let Some(excluded) = subtrees(1) else { return false };
    let Some(names) = names(certificate, rules) else { return false };
    let permitting = if rules.is_anchor { Comparison::Tolerant } else { Comparison::Exact };
    constraints.is_empty()
        && names.iter().all(|(tag, name)| {
            let results = |bases: &[(u8, &[u8])], comparison| -> Vec<Option<bool>> {
                let of_kind = bases.iter().filter(|(kind, _)| kind == tag);
                of_kind.map(|(_, base)| contains(*tag, base, name, comparison)).collect()
            };
            let permitted = results(&permitted, permitting);
            (permitted.is_empty() || permitted.contains(&Some(true)))
                && results(&excluded, Comparison::Excluding).iter().all(|it| *it == Some(false))
        })
}

fn bases(mut subtrees: Der<'_>, rules: Rules) -> Option<Vec<(u8, &[u8])>> {
    let mut bases = Vec::new();
    while !subtrees.is_empty() {
        let mut subtree = subtrees.sequence()?;
        let base = subtree.element()?;
        // Neither Java nor RFC 5280 supports a minimum or a maximum depth.
        let minimum = subtree.body(der::implicit(0));
        let has_depth = minimum.is_some_and(|minimum| minimum != [0]) || !subtree.is_empty();
        if !rules.is_anchor && (has_depth || !is_well_formed_base(base.tag, base.body)) {
            return None;
        }
        bases.push((base.tag, base.body));
    }
    Some(bases)
}

fn is_well_formed_base(tag: u8, base: &[u8]) -> bool {
    match tag {
        URI => str::from_utf8(base.strip_prefix(b".").unwrap_or(base)).is_ok_and(is_host_name),
        _ => is_well_formed(tag, base),
    }
}

/// Whether Java can read an alternative name.
fn is_well_formed(tag: u8, name: &[u8]) -> bool {
    match tag {
        DNS_NAME | X400_ADDRESS => true,
        EMAIL => !matches!(name.splitn(2, |byte| *byte == b'@').last(), Some(b"" | b".")),
        URI => str::from_utf8(name).ok().and_then(Uri::parse).is_some(),
        IP_ADDRESS => matches!(name.len(), 4 | 8 | 16 | 32),
        DIRECTORY_NAME => directory_name(name).and_then(Name::canonical).is_some(),
        OTHER_NAME => {
            let mut parts = Der(name);
            parts.oid().is_some() && parts.nested(der::explicit(0)).is_some()
        }
        REGISTERED_ID => Der(&der::encode(der::OID, &[name])).oid().is_some(),
        _ => false,
    }
}

/// `None` if alternative names are malformed and critical, or an e-mail address that counts is no string.
fn names(certificate: &Certificate<'_>, rules: Rules) -> Option<Vec<(u8, Vec<u8>)>> {
    let subject = certificate.subject;
    let alternatives = &certificate.extensions.alternative_names;
    let are_well_formed = alternatives.iter().all(|(tag, name)| is_well_formed(*tag, name));
    // Java skips a malformed extension that is not critical, so the names in the subject count in its place.
    let is_skipped = !are_well_formed && !rules.is_anchor;
    if is_skipped && certificate.extensions.has_critical_names {
        return None;
    }
    let mut names: Vec<_> = alternatives.iter().map(|(tag, name)| (*tag, name.to_vec())).collect();
    if !subject.0.is_empty() {
        names.push((DIRECTORY_NAME, der::encode(der::SEQUENCE, &[subject.0])));
    }
    if is_skipped || alternatives.is_empty() {
        names.extend(subject.email_addresses()?.into_iter().map(|address| (EMAIL, address.into_bytes())));
    }
    let common_name = subject.lossy_common_name().filter(|_| rules.with_common_name);
    let is_replaced = |kind: u8| !is_skipped && alternatives.iter().any(|(tag, _)| *tag == kind);
    names.extend(common_name.into_iter().flat_map(hosts).filter(|(kind, _)| !is_replaced(*kind)));
    Some(names)
}

/// What a common name stands for. An unusual spelling of an address is also a host name, because the check of a server's
/// host takes it for one.
fn hosts(common_name: String) -> Vec<(u8, Vec<u8>)> {
    let mut hosts = Vec::from_iter(address::parse(&common_name).map(|address| match address {
        IpAddr::V4(address) => (IP_ADDRESS, address.octets().to_vec()),
        IpAddr::V6(address) => (IP_ADDRESS, address.octets().to_vec()),
    }));
    let is_host = common_name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_*".contains(&byte));
    if is_host && common_name.parse::<IpAddr>().is_err() {
        hosts.push((DNS_NAME, common_name.into_bytes()));
    }
    hosts
}

/// Whether the subtree `base` contains a name; `None` if they cannot be compared.
fn contains(tag: u8, base: &[u8], name: &[u8], comparison: Comparison) -> Option<bool> {
    let is_exact = comparison == Comparison::Exact;
    let texts = || folded(base, comparison).zip(folded(name, comparison));
    match tag {
        DIRECTORY_NAME if is_exact => directory_name(name)?.is_exactly_below(directory_name(base)?),
        DIRECTORY_NAME => directory_name(name)?.is_below(directory_name(base)?),
        IP_ADDRESS => has_address(base, name, is_exact),
        DNS_NAME if name.is_empty() => None,
        DNS_NAME => texts().map(|(base, name)| has_domain(&base, &name, comparison)),
        EMAIL => {
            let (base, name) = texts()?;
            Some(if base.contains('@') { base == name } else { has_host(&base, name.rsplit_once('@')?.1) })
        }
        URI => {
            let name = str::from_utf8(name).ok()?;
            let host = Uri::parse(name)
                .and_then(|uri| uri.host)
                .or_else(|| unusual_host(name).filter(|_| !is_exact))?;
            Some(has_host(&folded(base, comparison)?, &host.to_ascii_lowercase()))
        }
        _ => None,
    }
}

/// The host of a URI in which Java finds none. The trust domains of SPIFFE may have underscores.
fn unusual_host(uri: &str) -> Option<&str> {
    let authority = uri.split_once("://")?.1.split(['/', '?', '#']).next()?;
    let host = authority.rsplit('@').next()?.split(':').next()?;
    host.contains('_').then_some(host)
}

fn directory_name(encoded: &[u8]) -> Option<Name<'_>> {
    Der(encoded).body(der::SEQUENCE).map(Name)
}

/// A base is a network and its mask, or a single address.
fn has_address(base: &[u8], address: &[u8], is_exact: bool) -> Option<bool> {
    if !matches!(address.len(), 4 | 16) {
        return None;
    } else if base.len() != 2 * address.len() {
        return Some(base == address);
    }
    let (network, mask) = base.split_at(address.len());
    let expected = |at: usize| if is_exact { network[at] } else { network[at] & mask[at] };
    Some((0..address.len()).all(|at| address[at] & mask[at] == expected(at)))
}

fn has_domain(base: &str, name: &str, comparison: Comparison) -> bool {
    if base.is_empty() {
        return comparison != Comparison::Exact;
    }
    let domain = base.strip_prefix('.').unwrap_or(base);
    let is_below =
        name.strip_suffix(domain).and_then(|labels| labels.strip_suffix('.')).is_some_and(|labels| {
            // Below a base that begins with a dot, Java refuses an empty label.
            !(comparison == Comparison::Exact && base.starts_with('.') && labels.ends_with('.'))
        });
    let covers_base =
        name.strip_prefix("*.").is_some_and(|it| base.split_once('.').is_some_and(|base| base.1 == it));
    name == base || is_below || (comparison == Comparison::Excluding && covers_base)
}

/// A base that begins with a dot stands for the hosts of a domain.
fn has_host(base: &str, host: &str) -> bool {
    if base.starts_with('.') { host.ends_with(base) } else { host == base }
}

/// In lower case. A complete host name may end with a dot, but for Java it is then another name.
fn folded(text: &[u8], comparison: Comparison) -> Option<String> {
    let text = str::from_utf8(text).ok()?;
    Some(match comparison {
        Comparison::Exact => text.to_ascii_lowercase(),
        Comparison::Tolerant => text.trim_end_matches('.').to_ascii_lowercase(),
        // Some other letters have an ASCII letter as their lower case, such as the sign for Kelvin.
        Comparison::Excluding => text.trim_end_matches('.').to_lowercase(),
    })
}

#[cfg(test)]
mod tests;
