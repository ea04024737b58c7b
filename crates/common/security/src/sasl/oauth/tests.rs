//! Tokens against listeners, and the settings of both sides.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use klamm_config::sasl::Secret;
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};

use super::jwt::encode;
use super::keys::KeySet;
use super::login::TokenSource;
use super::token::BearerToken;
use crate::sasl::hash::Hash;
use crate::sasl::session::Session;
use crate::sasl::testing::*;

/// Public keys, and a token for each algorithm with the claims of [`claims`]. OpenSSL 3 has made the signatures.
const BY_OPENSSL: &str = include_str!("signed_by_openssl.json");
const NOW: i64 = NOW_MS / 1_000;
const HANDLER: (&str, &str) = (
    ".oauthbearer.sasl.server.callback.handler.class",
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
);
const ENABLED: (&str, &str) = ("sasl.enabled.mechanisms", "OAUTHBEARER");
const URL: (&str, &str) = (".sasl.oauthbearer.jwks.endpoint.url", "https://issuer.example/keys");
const ISSUER: (&str, &str) = ("sasl.oauthbearer.expected.issuer", "issuer");
const AUDIENCE: (&str, &str) = (".oauthbearer.sasl.oauthbearer.expected.audience", "other, kafka");
const MECHANISM: (&str, &str) = ("sasl.mechanism", "OAUTHBEARER");

fn pair() -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[7; 32]).expect("a key")
}

fn keys(jwks: &str) -> Arc<FixedKeys> {
    Arc::new(FixedKeys {
        keys: Arc::new(KeySet::parse(jwks.as_bytes()).expect("keys")),
        ..FixedKeys::default()
    })
}

fn own_keys() -> Arc<FixedKeys> {
    let key = json!({"kty": "OKP", "crv": "Ed25519", "kid": "k", "x": encode(pair().public_key().as_ref())});
    keys(&json!({"keys": [key]}).to_string())
}

/// Valid claims with changes.
fn claims(changes: Value) -> Value {
    let mut claims = json!({"sub": "alice", "iss": "issuer", "aud": "kafka", "iat": NOW, "exp": NOW + 60});
    changes.as_object().expect("claims").iter().for_each(|(name, value)| claims[name] = value.clone());
    claims
}

fn token(header: Value, claims: Value, sign: impl Fn(&[u8]) -> Vec<u8>) -> String {
    let signed = [header, claims].map(|part| encode(part.to_string().as_bytes())).join(".");
    format!("{signed}.{}", encode(&sign(signed.as_bytes())))
}

fn signed(header: Value, claims: Value) -> String {
    token(header, claims, |text| pair().sign(text).as_ref().to_vec())
}

fn present(mut session: Session, token: &str) -> Result<(String, i64), String> {
    let login = login(&[MECHANISM, ("sasl.oauthbearer.token.endpoint.url", "file:/token")]).expect("a login");
    let token = BearerToken { value: Secret::new(token), expires_ms: 0, issued_ms: None };
    outcome(authenticate_with(&mut session, &login, Some(&token), |_, message| message))
}

fn check(keys: &Arc<FixedKeys>, token: &str) -> Result<(String, i64), String> {
    present(
        listener_with(&[ENABLED, HANDLER, URL, ISSUER, AUDIENCE], "", keys.clone()).expect("valid settings"),
        token,
    )
}

#[test]
fn signatures_of_openssl_are_accepted_only_with_their_claims() {
    let (keys, file) = (keys(BY_OPENSSL), serde_json::from_str::<Value>(BY_OPENSSL).expect("JSON"));
    let tokens = Vec::from_iter(file["tokens"].as_array().into_iter().flatten().filter_map(Value::as_str));
    assert_eq!(tokens.len(), 9);
    for token in tokens {
        assert_eq!(check(&keys, token), Ok(("alice".into(), 60_000)), "{token}");
        let (mut parts, admin) =
            (Vec::from_iter(token.split('.')), claims(json!({"sub": "admin"})).to_string());
        let admin = encode(admin.as_bytes());
        parts[1] = &admin;
        assert!(
            check(&keys, &parts.join(".")).is_err_and(|told| told.contains("signature is wrong")),
            "{token}"
        );
    }
}

/// CVE-2026-33557: a validator that checks nothing.
#[test]
fn tokens_without_a_signature_of_the_issuer_are_refused() {
    let (keys, valid) = (own_keys(), || claims(json!({})));
    let with_public_key = |text: &[u8]| Hash::Sha256.hmac(pair().public_key().as_ref(), text);
    for (token, cause) in [
        (token(json!({"alg": "none"}), valid(), |_| Vec::new()), "\"none\" is not allowed"),
        (token(json!({"alg": "HS256", "kid": "k"}), valid(), with_public_key), "\"HS256\" is not allowed"),
        (token(json!({"alg": "EdDSA", "kid": "k"}), valid(), |_| Vec::new()), "signature is wrong"),
        (signed(json!({"alg": "ES256", "kid": "k"}), valid()), "signature is wrong"),
        (signed(json!({"alg": "EdDSA", "crit": ["b64"]}), valid()), "critical"),
        ("opaque".to_owned(), "not a JWT"),
    ] {
        let told = check(&keys, &token);
        assert!(told.as_ref().is_err_and(|told| told.contains(cause) && !told.contains(&token)), "{told:?}");
    }
    assert_eq!(keys.unknown.load(Ordering::Relaxed), 0);
    assert!(check(&keys, &signed(json!({"alg": "EdDSA", "kid": "new"}), valid())).is_err());
    assert_eq!(keys.unknown.load(Ordering::Relaxed), 1);
}

#[test]
fn times_issuer_audience_and_subject_are_checked() {
    let check = |changes| check(&own_keys(), &signed(json!({"alg": "EdDSA"}), claims(changes)));
    assert_eq!(
        check(json!({"aud": ["x", "other"], "nbf": NOW + 30, "scope": "a b"})),
        Ok(("alice".into(), 60_000))
    );
    assert_eq!(
        check(json!({"iat": NOW - 60, "exp": NOW - 20})),
        Ok(("alice".into(), 10_000)),
        "within the clock skew"
    );
    for (changes, cause) in [
        (json!({"exp": NOW - 30}), "expired 30 seconds ago"),
        (json!({"exp": null}), "exp is missing"),
        (json!({"exp": 1e300}), "exp is not a time"),
        (json!({"iat": NOW + 61}), "expires before it begins"),
        (json!({"exp": "soon"}), "exp is not a time"),
        (json!({"iat": null}), "iat is missing"),
        (json!({"nbf": NOW + 31}), "not valid yet"),
        (json!({"iss": "issuer2"}), "expected.issuer"),
        (json!({"iss": null}), "expected.issuer"),
        (json!({"aud": null}), "expected.audience"),
        (json!({"aud": ["kafka2"]}), "expected.audience"),
        (json!({"sub": " "}), "sub with the name"),
        (json!({"scope": ["a", "a"]}), "repeated scope"),
    ] {
        let told = check(changes);
        assert!(told.as_ref().is_err_and(|told| told.contains(cause)), "{cause}: {told:?}");
    }
}

/// CVE-2026-110985: no check of signatures without a URL.
#[test]
fn a_listener_leaves_out_no_check_unless_it_is_told_to() {
    let jaas = format!("{OAUTH};");
    for (pairs, setting) in [
        (vec![ENABLED, HANDLER, ISSUER, AUDIENCE], "sasl.oauthbearer.jwks.endpoint.url"),
        (vec![ENABLED, HANDLER, URL, AUDIENCE], "sasl.oauthbearer.expected.issuer"),
        (vec![ENABLED, HANDLER, URL, ISSUER], "sasl.oauthbearer.expected.audience"),
        (vec![ENABLED, URL, (".oauthbearer.sasl.jaas.config", &jaas)], HANDLER.0),
        (
            vec![
                ENABLED,
                (HANDLER.0, "org.apache.kafka.common.security.authenticator.SaslServerCallbackHandler"),
            ],
            HANDLER.0,
        ),
        (vec![ENABLED], ".oauthbearer.sasl.jaas.config"),
    ] {
        let fault = listener(&pairs).expect_err(setting);
        assert!(fault.setting.ends_with(setting), "{fault}");
    }
    let waived = ("sasl.oauthbearer.allow.unverified.audience", "true");
    let pairs = [ENABLED, HANDLER, URL, ISSUER, waived, ("sasl.oauthbearer.sub.claim.name", "email")];
    let session = listener_with(&pairs, "", own_keys()).expect("valid settings");
    assert_eq!(session.listener().warnings(), ["OAUTHBEARER accepts tokens with any audience"]);
    let token = signed(json!({"alg": "EdDSA"}), claims(json!({"aud": "any", "email": "a@b"})));
    assert_eq!(present(session, &token), Ok(("a@b".into(), 60_000)));
}

#[test]
fn unsecured_tokens_need_the_required_scope_and_cause_a_warning() {
    let server = format!("{OAUTH} unsecuredValidatorRequiredScope=\"read write\";");
    let attempt = |scopes: &str| {
        let mut session =
            listener(&[ENABLED, (".oauthbearer.sasl.jaas.config", &server)]).expect("valid settings");
        assert!(session.listener().warnings()[0].contains("any client can log in"));
        let client = format!(
            "{OAUTH} unsecuredLoginStringClaim_sub=bob unsecuredLoginListClaim_scope=\"{scopes}\" \
             unsecuredLoginLifetimeSeconds=5 unsecuredLoginExtension_trace=1;"
        );
        authenticate(&mut session, &login(&[MECHANISM, ("sasl.jaas.config", &client)]).expect("a login"))
    };
    assert_eq!(outcome(attempt("|write|read")), Ok(("bob".into(), 5_000)));
    let failure = attempt(",read").expect_err("a missing scope");
    assert_eq!(failure.message, r#"{"status":"insufficient_scope", "scope":"[read, write]"}"#);
}

#[test]
fn the_request_for_a_token_has_the_credentials_of_settings_or_entry() {
    let jaas =
        format!("{OAUTH} clientId=old clientSecret=\"s e\" scope=\"a b\" ssl.truststore.password=hunter2;");
    let url = ("sasl.oauthbearer.token.endpoint.url", "https://issuer.example/token");
    let id = ("sasl.oauthbearer.client.credentials.client.id", "id");
    let pairs =
        [MECHANISM, url, id, ("sasl.jaas.config", &jaas), ("sasl.oauthbearer.header.urlencode", "true")];
    let login = login(&pairs).expect("a login");
    let Some(TokenSource::Endpoint(endpoint)) = login.token_source() else { panic!("{login:?}") };
    assert_eq!(endpoint.authorization().expose(), "Basic aWQ6cytl");
    assert_eq!(endpoint.body(), "grant_type=client_credentials&scope=a+b");
    assert_eq!(endpoint.tls_properties()["ssl.truststore.password"], "hunter2");
    assert!(!format!("{login:?}").contains("hunter2") && !format!("{login:?}").contains("aWQ6"));

    let response = json!({"access_token": signed(json!({}), claims(json!({"exp": NOW + 3_600})))});
    let token = BearerToken::from_response(response.to_string().as_bytes()).expect("a token");
    assert_eq!(login.refresh_at_ms(&token, NOW_MS), NOW_MS + 2_880_000);
    assert_eq!(login.refresh_at_ms(&token, NOW_MS + 3_500_000), NOW_MS + 3_580_000);
}
