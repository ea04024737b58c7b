//! Tests of the TLS settings of listeners.

use klamm_config::parse_properties;
use klamm_config::tls::StoreSource;

use super::*;

fn properties(text: &str) -> Properties {
    parse_properties(text.replace(';', "\n").as_bytes()).expect("no escapes")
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
