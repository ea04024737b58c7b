//! Tests of the TLS options.

use super::*;
use crate::Properties;

fn properties(text: &str) -> Properties {
    crate::parse_properties(text.replace(';', "\n").as_bytes()).expect("no escapes")
}

fn options(text: &str) -> TlsOptions {
    TlsOptions::from_properties(&properties(text)).expect(text)
}

#[test]
fn without_properties_the_system_is_trusted_and_hosts_are_verified() {
    assert_eq!(options("bootstrap.servers=a:1"), TlsOptions::default());
    assert!(TlsOptions::default().verifies_host);
    assert!(!options("ssl.endpoint.identification.algorithm= ").verifies_host);
}

#[test]
fn obsolete_versions_are_skipped() {
    assert_eq!(options("ssl.enabled.protocols=TLSv1.2, TLSv1.1,TLSv1,").versions, [TlsVersion::Tls12]);
    assert_eq!(options("ssl.enabled.protocols=;ssl.protocol=TLSv1.2").versions, [TlsVersion::Tls12]);
    assert_eq!(options("ssl.protocol=TLSv1.2").versions, [TlsVersion::Tls12, TlsVersion::Tls13]);
}

#[test]
fn contradictions_name_their_settings_and_no_secret() {
    let pem = "ssl.keystore.key=SECRET;ssl.keystore.certificate.chain=SECRET";
    let cases = [
        ("ssl.keystore.location=k", "ssl.keystore.location is set, but ssl.keystore.password is not"),
        ("ssl.keystore.password=SECRET", "ssl.keystore.password is set, but ssl.keystore.location is not"),
        ("ssl.keystore.key=SECRET", "but ssl.keystore.certificate.chain is not"),
        (pem, "ssl.keystore.key needs ssl.keystore.type=PEM, but the type is JKS"),
        (&format!("{pem};ssl.keystore.type=PEM;ssl.keystore.location=k"), "are both set"),
        (&format!("{pem};ssl.keystore.type=PEM;ssl.keystore.password=SECRET"), "cannot be used with PEM"),
        ("ssl.truststore.location=t;ssl.truststore.type=BCFKS", "one of: JKS, PKCS12, PEM"),
        ("ssl.enabled.protocols=TLSv1.1", "TLSv1.2 and TLSv1.3"),
        ("ssl.enabled.protocols=TLSv1.2,TLS1.3", "TLSv1.2 and TLSv1.3"),
        ("ssl.endpoint.identification.algorithm=none", "or empty"),
        ("ssl.client.auth=true", "required, requested, none"),
        ("ssl.engine.factory.class=com.example.Engines", "Java plug-ins"),
    ];
    for (text, expected) in cases {
        let message = TlsOptions::from_properties(&properties(text)).expect_err(text).to_string();
        assert!(message.contains(expected) && !message.contains("SECRET"), "{text}: {message}");
    }
}
