//! Whether a certificate is for a host (RFC 2818). As in Java, the common name counts if no alternative name is a host
//! name, and an IP address must be an alternative name.

use std::net::IpAddr;

use super::certificate::Certificate;
use super::fault::CertificateFault;
use super::name::shown;

pub fn check(certificate: &Certificate<'_>, host: &str) -> Result<(), CertificateFault> {
    let mut names: Vec<String> = certificate.host_names().collect();
    if names.is_empty() {
        names.extend(certificate.subject.common_name().filter(|name| name.parse::<IpAddr>().is_err()));
    }
    let is_named = match host.parse::<IpAddr>() {
        Ok(address) if address.is_unspecified() => false,
        Ok(address) => certificate.addresses().any(|named| named.to_canonical() == address.to_canonical()),
        Err(_) => names.iter().any(|pattern| matches(pattern, host)),
    };
    if is_named {
        return Ok(());
    }
    names.extend(certificate.addresses().map(|address| address.to_string()));
    let subject = certificate.subject.shown();
    let names = shown(&names.join(", "));
    Err(CertificateFault::WrongHost { subject, host: host.to_owned(), names })
}

/// One `*` in the first label stands for any characters of that label.
fn matches(pattern: &str, host: &str) -> bool {
    let [pattern, host] =
        [pattern, host].map(|name| name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase());
    let (Some((first, domain)), Some((label, of_host))) = (pattern.split_once('.'), host.split_once('.'))
    else {
        return pattern == host;
    };
    let fits = match first.split_once('*') {
        Some((begin, end)) => label.strip_prefix(begin).is_some_and(|rest| rest.ends_with(end)),
        None => first == label,
    };
    fits && domain == of_host
}

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn a_wildcard_covers_a_part_of_the_first_label() {
        for (pattern, host) in
            [("Kafka", "kafka."), ("*.a.test", "b.A.test"), ("kafka-*.test", "kafka-12.test")]
        {
            assert!(matches(pattern, host), "{pattern} {host}");
        }
        let others = [
            ("*", "a"),
            ("*.test", "test"),
            ("*.test", "a.b.test"),
            ("a.*.test", "a.b.test"),
            ("ab*ba.t", "aba.t"),
        ];
        for (pattern, host) in others {
            assert!(!matches(pattern, host), "{pattern} {host}");
        }
    }
}
