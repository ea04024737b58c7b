//! The names for which an authority may issue certificates (RFC 5280, 4.2.1.10).

use std::net::IpAddr;

use super::certificate::{Certificate, DNS_NAME, IP_ADDRESS, URI};
use super::der::{self, Der};
use super::name::Name;

const EMAIL: u8 = der::implicit(1);
const DIRECTORY_NAME: u8 = der::explicit(4);

/// Whether the constraints of `issuer` allow all names of `certificate`. Malformed ones allow none. As in Java, the common
/// name counts as a host if no alternative name is one.
pub fn allow(issuer: &Certificate<'_>, certificate: &Certificate<'_>, with_common_name: bool) -> bool {
    let Some(mut constraints) = issuer.extensions.name_constraints else { return true };
    let mut subtrees = |number| constraints.nested(der::explicit(number)).map_or(Some(Vec::new()), bases);
    let (Some(permitted), Some(excluded)) = (subtrees(0), subtrees(1)) else { return false };
    constraints.is_empty()
        && names(certificate, with_common_name).iter().all(|(tag, name)| {
            let results = |bases: &[(u8, &[u8])], is_excluded| -> Vec<Option<bool>> {
                let of_kind = bases.iter().filter(|(kind, _)| kind == tag);
                of_kind.map(|(_, base)| contains(*tag, base, name, is_excluded)).collect()
            };
            let permitted = results(&permitted, false);
            (permitted.is_empty() || permitted.contains(&Some(true)))
                && results(&excluded, true).iter().all(|it| *it == Some(false))
        })
}

fn bases(mut subtrees: Der<'_>) -> Option<Vec<(u8, &[u8])>> {
    let mut bases = Vec::new();
    while !subtrees.is_empty() {
        bases.push(subtrees.sequence()?.element().map(|base| (base.tag, base.body))?);
    }
    Some(bases)
}

fn names(certificate: &Certificate<'_>, with_common_name: bool) -> Vec<(u8, Vec<u8>)> {
    let (alternatives, subject) = (&certificate.extensions.alternative_names, certificate.subject);
    let mut names: Vec<_> = alternatives.iter().map(|(tag, name)| (*tag, name.to_vec())).collect();
    if !subject.0.is_empty() {
        names.push((DIRECTORY_NAME, der::encode(der::SEQUENCE, &[subject.0])));
    }
    if alternatives.is_empty() {
        names.extend(subject.email_address().map(|address| (EMAIL, address.into_bytes())));
    }
    let is_host =
        |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_*".contains(&byte));
    let host = subject.common_name().filter(|_| with_common_name).and_then(|name| match name.parse() {
        Ok(IpAddr::V4(address)) => Some((IP_ADDRESS, address.octets().to_vec())),
        Ok(IpAddr::V6(address)) => Some((IP_ADDRESS, address.octets().to_vec())),
        Err(_) => is_host(&name).then(|| (DNS_NAME, name.into_bytes())),
    });
    names.extend(host.filter(|(kind, _)| alternatives.iter().all(|(tag, _)| tag != kind)));
    names
}

/// Whether the subtree `base` contains a name; `None` if they cannot be compared.
fn contains(tag: u8, base: &[u8], name: &[u8], is_excluded: bool) -> Option<bool> {
    let texts = || Some((lower_case(base)?, lower_case(name)?));
    match tag {
        DIRECTORY_NAME => Name(Der(name).body(der::SEQUENCE)?).is_below(Name(Der(base).body(der::SEQUENCE)?)),
        IP_ADDRESS => {
            let (network, mask) = base.split_at(base.len() / 2);
            let is_equal = |at: usize| (name[at] ^ network[at]) & mask[at] == 0;
            Some(base.len() == 2 * name.len() && (0..name.len()).all(is_equal))
        }
        DNS_NAME => texts().map(|(base, name)| {
            let covers_base = name
                .strip_prefix("*.")
                .is_some_and(|it| base.split_once('.').is_some_and(|base| base.1 == it));
            base.is_empty()
                || has_host(&base, &name)
                || name.ends_with(&format!(".{base}"))
                || (is_excluded && covers_base)
        }),
        EMAIL => {
            let (base, name) = texts()?;
            Some(if base.contains('@') { base == name } else { has_host(&base, name.rsplit_once('@')?.1) })
        }
        URI => {
            let (base, name) = texts()?;
            let authority = name.split_once("://")?.1.split(['/', '?', '#']).next()?;
            Some(has_host(&base, authority.rsplit('@').next()?.split(':').next()?))
        }
        _ => None,
    }
}

/// A base that begins with a dot stands for the hosts of a domain.
fn has_host(base: &str, host: &str) -> bool {
    if base.starts_with('.') { host.ends_with(base) } else { host == base }
}

/// Without the dot that a complete host name may end with.
fn lower_case(text: &[u8]) -> Option<String> {
    Some(str::from_utf8(text).ok()?.trim_end_matches('.').to_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_compared_by_their_kind() {
        for (tag, base, inside, outside) in [
            (DNS_NAME, &b"team.example"[..], &b"a.Team.example"[..], &b"ateam.example"[..]),
            (DNS_NAME, b".example", b"*.example", b"example"),
            (EMAIL, b"team.example", b"ann@team.example", b"team.example@a.team.example"),
            (URI, b"team.example", b"spiffe://team.example:1/a", b"spiffe://team.example@other/a"),
            (IP_ADDRESS, &[10, 0, 0, 0, 255, 0, 0, 0], &[10, 1, 2, 3], &[11, 0, 0, 0]),
        ] {
            assert_eq!(
                [inside, outside].map(|name| contains(tag, base, name, false)),
                [Some(true), Some(false)],
                "{base:?}"
            );
        }
        assert_eq!(contains(DNS_NAME, b"secret.example", b"*.example", true), Some(true));
        assert_eq!(contains(der::implicit(8), b"a", b"a", false), None);
    }
}
