//! Tests of the TLS settings.

use super::*;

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

#[test]
fn a_listener_overrides_the_settings_of_all() {
    let properties = properties(
        "ssl.keystore.location=all.jks;ssl.keystore.password=SECRET;ssl.client.auth=required;\
         listener.name.outer.ssl.keystore.location=outer.pem;listener.name.outer.ssl.keystore.type=PEM;\
         listener.name.outer.ssl.keystore.password=;listener.name.outer.ssl.client.auth=requested",
    );
    let settings = TlsSettings { properties };
    let of = |name, protocol| settings.of_listener(name, protocol).expect("valid").options;
    let outer = of("OUTER", SecurityProtocol::SaslSsl);
    assert_eq!(outer.key_store.expect("a store").source, StoreSource::PemFile("outer.pem".into()));
    assert_eq!(outer.client_auth, ClientAuth::Requested);
    assert_eq!(of("INNER", SecurityProtocol::Ssl).client_auth, ClientAuth::Required);
    assert_eq!(of("INNER", SecurityProtocol::SaslSsl).client_auth, ClientAuth::None);
    assert!(!format!("{settings:?} {:?}", of("INNER", SecurityProtocol::Ssl)).contains("SECRET"));
}

fn of_listener(text: &str, name: &str, protocol: SecurityProtocol) -> Result<ListenerTls, SecurityFault> {
    TlsSettings::select(&properties(text)).of_listener(name, protocol)
}

#[test]
fn the_name_of_a_listener_may_contain_dots() {
    let listener = of_listener("listener.name.a.b.ssl.client.auth=required", "A.B", SecurityProtocol::Ssl);
    assert_eq!(listener.expect("valid").options.client_auth, ClientAuth::Required);
}

#[test]
fn an_empty_trust_store_does_not_stand_for_all_public_authorities() {
    for name in TRUST_STORES {
        let of = |text: &str| of_listener(&format!("{name}=;{text}"), "A", SecurityProtocol::Ssl);
        assert!(of("ssl.client.auth=none").is_ok());
        assert!(of("ssl.client.auth=required").expect_err(name).to_string().contains("its setting is empty"));
    }
}

#[test]
fn a_listener_with_sasl_notes_that_it_ignores_the_client_auth_of_all() {
    let ignores = |text, protocol| of_listener(text, "A", protocol).expect("valid").ignores_client_auth;
    assert!(ignores("ssl.client.auth=required", SecurityProtocol::SaslSsl));
    assert!(!ignores("ssl.client.auth=required", SecurityProtocol::Ssl));
    assert!(!ignores(
        "ssl.client.auth=required;listener.name.a.ssl.client.auth=none",
        SecurityProtocol::SaslSsl
    ));
}
