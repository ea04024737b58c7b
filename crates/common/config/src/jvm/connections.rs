//! System properties of Java that affect security or connections, and what Klamm does with each.
//!
//! A property that asks for a protection is either applied or refused. One that only loosens a check or tunes a connection is
//! ignored with a warning.

use std::collections::BTreeMap;

use super::{system_properties, system_property, system_property_or_empty};
use crate::tls::{Password, StoreSource, TrustStore};

const TRUST_STORE: &str = "javax.net.ssl.trustStore";
const CHECK_REVOCATION: &str = "com.sun.net.ssl.checkRevocation";
const USE_LISTS: &str = "com.sun.security.enableCRLDP";
/// Hosts that Java reaches without a proxy, unless `http.nonProxyHosts` is empty.
const DIRECT_HOSTS: &str = "localhost|127.*|[::1]|0.0.0.0|[::0]";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    /// Klamm does what it asks for, always or because of it.
    Applied,
    Ignored,
    /// With advice. It matters only to a process that uses TLS.
    RefusedWithTls(&'static str),
    Refused(&'static str),
}

const SUITES: Effect = Effect::RefusedWithTls("remove it, and set ssl.cipher.suites");
const OTHER: Effect = Effect::RefusedWithTls("remove it");

/// The first row whose text a name begins with applies.
const EFFECTS: &[(&str, Effect)] = &[
    ("javax.net.ssl.trustStoreProvider", OTHER),
    (TRUST_STORE, Effect::Applied),
    ("javax.net.", Effect::Ignored),
    (CHECK_REVOCATION, Effect::Applied),
    (USE_LISTS, Effect::Applied),
    ("com.sun.security.enableAIAcaIssuers", Effect::Ignored),
    ("com.sun.security.crl.", Effect::Ignored),
    ("com.sun.security.", OTHER),
    ("com.sun.net.ssl.", OTHER),
    ("com.redhat.fips", Effect::Ignored),
    ("ocsp.", OTHER),
    ("jdk.tls.client.protocols", Effect::Applied),
    ("jdk.tls.server.protocols", Effect::Applied),
    ("https.protocols", Effect::Applied),
    ("jdk.tls.client.cipherSuites", SUITES),
    ("jdk.tls.server.cipherSuites", SUITES),
    ("https.cipherSuites", SUITES),
    // Klamm has neither renegotiation nor Diffie-Hellman in finite fields.
    ("jdk.tls.rejectClientInitiatedRenegotiation", Effect::Applied),
    ("jdk.tls.ephemeralDHKeySize", Effect::Applied),
    ("jdk.tls.acknowledgeCloseNotify", Effect::Ignored),
    ("jdk.tls.allowUnsafe", Effect::Ignored),
    ("jdk.tls.max", Effect::Ignored),
    ("jdk.tls.client.enableSessionTicketExtension", Effect::Ignored),
    ("jdk.tls.server.enableSessionTicketExtension", Effect::Ignored),
    ("jdk.tls.", OTHER),
    ("jdk.certpath.", OTHER),
    ("jdk.security.", OTHER),
    ("jsse.", Effect::Ignored),
    ("java.security.auth.login.config", Effect::Applied),
    ("java.security.krb5.conf", Effect::Applied),
    ("java.security.properties", Effect::Applied),
    ("java.security.egd", Effect::Applied),
    (
        "java.security.manager",
        Effect::Refused("remove it, and confine the process with systemd or a container"),
    ),
    ("java.security.", Effect::Ignored),
    ("sun.security.", Effect::Ignored),
    ("org.apache.kafka.sasl.oauthbearer.allowed.urls", Effect::Applied),
    // It lists the files of client assertions, with which no node starts.
    ("org.apache.kafka.sasl.oauthbearer.allowed.", Effect::Ignored),
    ("org.apache.kafka.allowed.login.modules", Effect::Applied),
    ("org.apache.kafka.disallowed.login.modules", Effect::Applied),
    (
        "org.apache.kafka.automatic.config.providers",
        Effect::Refused("remove it, and limit the providers in config.providers"),
    ),
    ("http.proxyHost", Effect::Applied),
    ("http.proxyPort", Effect::Applied),
    ("https.proxyHost", Effect::Applied),
    ("https.proxyPort", Effect::Applied),
    ("proxyHost", Effect::Applied),
    ("proxyPort", Effect::Applied),
    ("http.nonProxyHosts", Effect::Applied),
    ("socksProxyHost", Effect::Refused("remove it, or name an HTTP proxy with -Dhttps.proxyHost")),
    ("aws.", Effect::Ignored),
    ("http.", Effect::Ignored),
    ("https.", Effect::Ignored),
    ("java.net.", Effect::Ignored),
    ("sun.net.", Effect::Ignored),
    ("networkaddress.", Effect::Ignored),
    ("jdk.net.", Effect::Ignored),
];

/// `None` for a property that concerns neither security nor connections.
pub(super) fn effect_of(name: &str, value: &str) -> Option<Effect> {
    let is_true = value.eq_ignore_ascii_case("true");
    match name {
        "java.security.manager" if ["allow", "disallow"].contains(&value) => Some(Effect::Applied),
        "com.redhat.fips" if is_true => Some(OTHER),
        "jdk.tls.allowLegacyMasterSecret" | "jdk.tls.allowLegacyResumption" => Some(if is_true {
            Effect::Applied
        } else {
            Effect::RefusedWithTls("remove it, and set ssl.enabled.protocols=TLSv1.3")
        }),
        _ if value.eq_ignore_ascii_case("false") => find(name).map(|_| Effect::Applied),
        "http.proxyPort" | "https.proxyPort" | "proxyPort"
            if value.parse::<u16>().is_err() && !value.is_empty() =>
        {
            Some(Effect::Refused("set it to a number up to 65535"))
        }
        "socksProxyHost" if value.is_empty() => None,
        _ => find(name),
    }
}

fn find(name: &str) -> Option<Effect> {
    EFFECTS.iter().find(|(start, _)| name.starts_with(start)).map(|(_, effect)| *effect)
}

/// Why a process must not start with these variables, one line each.
pub fn refused_options(variables: &BTreeMap<String, String>, uses_tls: bool) -> Vec<String> {
    let mut lines = Vec::new();
    for (variable, name, value) in system_properties(variables) {
        let advice = match effect_of(name, value) {
            Some(Effect::Refused(advice)) => advice,
            Some(Effect::RefusedWithTls(advice)) if uses_tls => advice,
            _ if uses_tls
                && name == CHECK_REVOCATION
                && is_set(variables, name)
                && !is_set(variables, USE_LISTS) =>
            {
                "OCSP is not supported, so add -Dcom.sun.security.enableCRLDP=true for revocation lists"
            }
            _ => continue,
        };
        lines.push(format!("-D{name} in {variable} is refused: Klamm cannot apply it; {advice}"));
    }
    lines
}

fn is_set(variables: &BTreeMap<String, String>, name: &str) -> bool {
    system_property(variables, name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

/// What the properties ask of all connections of a process.
#[derive(Clone, Debug, Default)]
pub struct ConnectionOptions {
    /// Replaces the certificates that the operating system trusts.
    pub trust_store: Option<TrustStore>,
    /// Certificates are looked up in the revocation lists that they name.
    pub checks_revocation: bool,
    pub clients_need_tls_13: bool,
    pub servers_need_tls_13: bool,
    /// Host and port of the proxies for `http` and for `https`.
    proxies: [Option<(String, u16)>; 2],
    /// Patterns in lower case, separated by `|`.
    direct_hosts: String,
}

impl ConnectionOptions {
    pub fn of(variables: &BTreeMap<String, String>) -> ConnectionOptions {
        let property = |name: &str| system_property(variables, name);
        let needs_tls_13 = |name| {
            let has = |version| property(name).is_some_and(|list| list.split(',').any(|it| it == version));
            has("TLSv1.3") && !has("TLSv1.2")
        };
        let proxy = |scheme: &str, usual_port| {
            let prefixes =
                if property(&format!("{scheme}proxyHost")).is_some() { [scheme, ""] } else { ["", scheme] };
            let port =
                prefixes.iter().find_map(|prefix| property(&format!("{prefix}proxyPort"))?.parse().ok());
            Some((property(&format!("{}proxyHost", prefixes[0]))?.to_owned(), port.unwrap_or(usual_port)))
        };
        let direct = system_property_or_empty(variables, "http.nonProxyHosts");
        let password = property("javax.net.ssl.trustStorePassword").map(Password::new);
        ConnectionOptions {
            trust_store: property(TRUST_STORE)
                .map(|path| TrustStore { source: StoreSource::BinaryFile { path: path.into(), password } }),
            checks_revocation: is_set(variables, CHECK_REVOCATION),
            clients_need_tls_13: needs_tls_13("jdk.tls.client.protocols") || needs_tls_13("https.protocols"),
            servers_need_tls_13: needs_tls_13("jdk.tls.server.protocols"),
            proxies: [proxy("http.", 80), proxy("https.", 443)],
            direct_hosts: match direct {
                Some("") => String::new(),
                hosts => format!("{}|{DIRECT_HOSTS}", hosts.unwrap_or_default().to_ascii_lowercase()),
            },
        }
    }

    /// Host and port of the proxy for requests to `host`.
    pub fn proxy(&self, is_https: bool, host: &str) -> Option<(String, u16)> {
        let host = host.to_ascii_lowercase();
        let matches = |pattern: &str| match (pattern.strip_prefix('*'), pattern.strip_suffix('*')) {
            (Some(_), Some(_)) => host.contains(pattern.trim_matches('*')),
            (Some(end), None) => host.ends_with(end),
            (None, Some(start)) => host.starts_with(start),
            (None, None) => host == pattern.trim_matches(['[', ']']),
        };
        self.proxies[usize::from(is_https)].clone().filter(|_| !self.direct_hosts.split('|').any(matches))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variables(options: &str) -> BTreeMap<String, String> {
        BTreeMap::from([("KAFKA_OPTS".to_owned(), options.to_owned())])
    }

    #[test]
    fn protections_that_cannot_be_given_are_refused() {
        let refused =
            |options| [false, true].map(|uses_tls| refused_options(&variables(options), uses_tls).len());
        for options in [
            "-Djdk.tls.namedGroups=x448",
            "-Djdk.tls.server.cipherSuites=A",
            "-Dcom.sun.net.ssl.checkRevocation=true",
            "-Dcom.redhat.fips=true",
            "-Djdk.tls.allowLegacyMasterSecret=false",
        ] {
            assert_eq!(refused(options), [0, 1], "{options}");
        }
        assert_eq!(refused("-Djava.security.manager -DsocksProxyHost=a -Dhttps.proxyPort=x"), [3, 3]);
        let harmless = "-Djava.security.manager=allow -Dcom.redhat.fips=false -Djava.net.preferIPv4Stack=true -Dlog4j=a \
                        -Dcom.sun.net.ssl.checkRevocation=true -Dcom.sun.security.enableCRLDP=true";
        assert_eq!(refused(harmless), [0, 0]);
    }

    #[test]
    fn hosts_are_reached_through_the_proxy_unless_a_pattern_excludes_them() {
        let with = |more: &str, host| {
            ConnectionOptions::of(&variables(&format!("-Dhttps.proxyHost=p {more}"))).proxy(true, host)
        };
        assert_eq!(with("-Dhttps.proxyPort=3128", "a.example"), Some(("p".to_owned(), 3128)));
        for host in ["localhost", "127.0.0.1", "::1", "A.Example", "10.1.2.3"] {
            assert_eq!(with("-Dhttp.nonProxyHosts='*.example|10.*'", host), None, "{host}");
        }
        assert_eq!(with("-Dhttp.nonProxyHosts=", "localhost"), Some(("p".to_owned(), 443)));
    }
}
