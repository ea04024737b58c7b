//! Clients against sessions, and settings that are refused.

use std::path::Path;
use std::sync::Arc;

use klamm_base::{Mono, base64};
use klamm_config::sasl::LoginSettings;

use super::hash::Hash;
use super::jaas::LoginFile;
use super::login::Login;
use super::session::{Expectation, Handshake, Progress, Session};
use super::testing::*;

const INVALID: &str = "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256";

fn session(max_reauth_ms: &str) -> Session {
    let users = format!("{PLAIN} user_alice=\"alice-secret\" user_bob=\"bob-secret\" user_open=\"\";");
    let session = listener(&[
        ("sasl.enabled.mechanisms", "SCRAM-SHA-256,PLAIN,SCRAM-SHA-512"),
        (".plain.sasl.jaas.config", &users),
        ("connections.max.reauth.ms", max_reauth_ms),
    ]);
    session.expect("valid settings")
}

fn begun(mechanism: &str) -> Session {
    let mut session = session("0");
    assert_eq!(session.handshake(mechanism, 1, Mono::ZERO), Handshake::Accepted);
    session
}

fn server_first(user: &str) -> String {
    match send(&mut begun("SCRAM-SHA-256"), format!("n,,n={user},r=abc").as_bytes()) {
        Ok(Progress::Challenge(challenge)) => String::from_utf8(challenge).expect("text"),
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_right_password_authenticates_with_each_mechanism() {
    let scram = Hash::ALL.map(|hash| Login::scram(hash, "alice", "alice-secret"));
    for login in scram.into_iter().chain([Login::plain("alice", "alice-secret")]) {
        let mut session = session("0");
        assert_eq!(outcome(authenticate(&mut session, &login)), Ok(("alice".into(), 0)));
        assert_eq!(session.expectation(), Expectation::Requests { until: Mono::NEVER });
        assert_eq!(session.handshake("PLAIN", 1, Mono::ZERO), Handshake::NotNow);
        assert!(!format!("{login:?} {session:?}").contains("alice-secret"));
    }
}

/// Covers CVE-2017-12610 (authorization id) and CVE-2016-9877 (empty password).
#[test]
fn plain_has_kafkas_messages() {
    let other = "Authentication failed: Client requested an authorization id that is different from username";
    for (token, message) in [
        ("\0alice\0bob-secret", "Authentication failed: Invalid username or password"),
        ("\0nobody\0bob-secret", "Authentication failed: Invalid username or password"),
        ("\0open\0", "Authentication failed: password not specified"),
        ("\0\0bob-secret", "Authentication failed: username not specified"),
        ("alice\0bob\0bob-secret", other),
        ("", "Invalid SASL/PLAIN response: expected 3 tokens, got 1"),
        ("\0bob\0bob-secret\0\0", "Invalid SASL/PLAIN response: expected 3 tokens, got 4"),
    ] {
        let mut session = begun("PLAIN");
        let failure = send(&mut session, token.as_bytes()).expect_err(token);
        assert_eq!((failure.message.as_str(), session.expectation()), (message, Expectation::Nothing));
        assert!(!format!("{failure} {failure:?}").contains("secret"), "{failure}");
        assert!(send(&mut session, b"\0bob\0bob-secret").is_err(), "one attempt for each connection");
    }
}

#[test]
fn only_the_log_tells_unknown_users_from_wrong_passwords() {
    for (user, cause) in
        [("alice", "wrong password of user \"alice\""), ("no\nbody", "unknown user \"no\\nbody\"")]
    {
        let failure =
            authenticate(&mut session("0"), &Login::scram(Hash::Sha256, user, "guess")).expect_err(user);
        assert_eq!(failure.message, INVALID);
        assert_eq!(failure.to_string(), format!("Failed authentication with SCRAM-SHA-256: {cause}"));
    }
    assert_eq!(server_first("bob"), server_first("bob"));
    assert_ne!(server_first("bob"), server_first("carol"));
    for first in [server_first("alice"), server_first("bob")] {
        let salt = first.split_once(",s=").and_then(|(_, rest)| rest.strip_suffix(",i=4097"));
        let salt = salt.and_then(base64::decode).expect(&first);
        assert!(salt.len() == SALT.len() && salt.iter().all(u8::is_ascii_alphanumeric), "{first}");
    }
}

/// Covers CVE-2024-56128 (nonce).
#[test]
fn scram_refuses_changed_messages() {
    let login = Login::scram(Hash::Sha256, "alice", "alice-secret");
    for (number, from, to, cause) in [
        (0, "n,,", "n,a=bob,", "act as another user"),
        (0, "n,,", "y,,", "malformed"),
        (0, "n,,", "n,,m=must,", "malformed"),
        (0, ",r=", ",r=,", "malformed"),
        (1, ",r=", ",r=prefix", "wrong nonce"),
        (1, "c=biws", "c=eSws", "wrong channel binding"),
        (1, ",p=", ",x=y,p=", "wrong password"),
        (1, ",p=", ",p=AAAA", "wrong password"),
        (1, "c=biws,", "", "malformed"),
    ] {
        let edit = |at, token: String| if at == number { token.replacen(from, to, 1) } else { token };
        let told = outcome(authenticate_with(&mut session("0"), &login, None, edit));
        assert!(told.as_ref().is_err_and(|told| told.contains(cause)), "{to}: {told:?}");
    }
    let own_id = |at, token: String| if at == 0 { token.replacen("n,,", "n,a=alice,", 1) } else { token };
    assert!(authenticate_with(&mut session("0"), &login, None, own_id).is_ok());
}

#[test]
fn a_user_that_is_deleted_during_the_exchange_is_refused() {
    let mut session = begun("SCRAM-SHA-256");
    let login = Login::scram(Hash::Sha256, "alice", "alice-secret");
    let tokens = std::cell::RefCell::new(Vec::new());
    let record = |_, token: String| {
        tokens.borrow_mut().push(token.clone());
        token
    };
    assert!(authenticate_with(&mut self::session("0"), &login, None, record).is_ok());
    let tokens = tokens.into_inner();
    assert!(send(&mut session, tokens[0].as_bytes()).is_ok());
    let told = outcome(send_to(&mut session, tokens[1].as_bytes(), &Alice { exists: false }));
    assert!(told.is_err_and(|told| told.contains("unknown user")));
}

#[test]
fn a_delegation_token_authenticates_its_owner_until_it_expires() {
    let token =
        |id, hmac| authenticate(&mut session("60000"), &Login::delegation_token(Hash::Sha256, id, hmac));
    let Ok(Progress::Authenticated { identity, lifetime_ms, .. }) = token("valid", "aG1hYw==") else {
        panic!("refused")
    };
    assert_eq!((identity.name.as_str(), identity.token_id.is_some(), lifetime_ms), ("alice", true, 5_000));
    for (id, hmac) in [("valid", "b3RoZXI="), ("old", "aG1hYw=="), ("alice", "alice-secret")] {
        assert_eq!(token(id, hmac).expect_err(id).message, INVALID);
    }
    assert!(authenticate(&mut session("0"), &Login::scram(Hash::Sha256, "valid", "aG1hYw==")).is_err());
}

#[test]
fn a_reauthentication_keeps_user_and_mechanism() {
    let again = |login: Login| {
        let mut session = session("3000");
        assert_eq!(
            outcome(authenticate(&mut session, &Login::plain("alice", "alice-secret"))),
            Ok(("alice".into(), 3_000))
        );
        (authenticate(&mut session, &login).map(drop).map_err(|failure| failure.message), session)
    };
    let (result, mut session) = again(Login::plain("alice", "alice-secret"));
    assert_eq!(result, Ok(()));
    assert_eq!(session.handshake("PLAIN", 1, Mono::ZERO.plus_ms(999)), Handshake::NotNow);
    assert_eq!(session.handshake("PLAIN", 0, Mono::ZERO.plus_ms(1_000)), Handshake::Accepted);
    assert_eq!(session.expectation(), Expectation::RawToken);
    assert!(
        send(&mut session, &[b'a'; 65_537])
            .is_err_and(|failure| failure.to_string().contains("receive.size"))
    );
    let message = "Cannot change principals during re-authentication from User.alice: User.bob";
    assert_eq!(again(Login::plain("bob", "bob-secret")).0, Err(message.into()));
    let message = "SASL mechanism 'SCRAM-SHA-256' requested by client is not supported for re-authentication of mechanism 'PLAIN'";
    assert_eq!(again(Login::scram(Hash::Sha256, "alice", "alice-secret")).0, Err(message.into()));
}

#[test]
fn entries_come_from_the_setting_then_the_listeners_section_then_the_general_one() {
    let general =
        format!("KafkaServer {{ {PLAIN} user_c=\"p\"; }}; Client {{ org.zookeeper.Digest required; }};");
    let both = format!("{general} in.KafkaServer {{ {PLAIN} user_b=\"p\"; }};");
    let setting = format!("{PLAIN} user_a=\"p\";");
    let pairs = [("sasl.enabled.mechanisms", "PLAIN"), (".plain.sasl.jaas.config", &setting)];
    for (pairs, file, only) in
        [(&pairs[..], &both, "a"), (&pairs[..1], &both, "b"), (&pairs[..1], &general, "c")]
    {
        let accepts = |user: &&str| {
            let mut session = listener_with(pairs, file, Arc::default()).expect("valid settings");
            authenticate(&mut session, &Login::plain(user, "p")).is_ok()
        };
        assert_eq!(Vec::from_iter(["a", "b", "c"].into_iter().filter(accepts)), [only]);
    }
    let file = format!("{general} KafkaClient {{ {PLAIN} username=alice password=alice-secret; }};");
    let file = LoginFile::parse(Path::new("jaas.conf"), file.as_bytes()).expect("a valid file");
    let settings = LoginSettings::from_properties(&[("sasl.mechanism".into(), "PLAIN".into())].into());
    let login = Login::new(&settings.expect("valid settings"), Some(&file)).expect("a login");
    assert!(authenticate(&mut session("0"), &login).is_ok());
}

/// Covers CVE-2023-25194 (login modules).
#[test]
fn listeners_that_cannot_be_honoured_are_refused() {
    let plain = ("sasl.enabled.mechanisms", "PLAIN");
    let jndi = "com.sun.security.auth.module.JndiLoginModule required user.provider.url=\"hunter2\";";
    let open = format!("{PLAIN} user_a=\"hunter2\"");
    for (pairs, told) in [
        (vec![], "--features gssapi"),
        (vec![("sasl.enabled.mechanisms", "")], "it is empty"),
        (vec![("sasl.enabled.mechanisms", "plain")], "\"plain\" is not supported"),
        (vec![plain], "listener.name.in.plain.sasl.jaas.config: there is no JAAS entry"),
        (vec![plain, (".plain.sasl.jaas.config", jndi)], "JndiLoginModule is not supported"),
        (vec![plain, (".plain.sasl.jaas.config", &open)], "does not end with a semicolon"),
        (
            vec![plain, (".plain.sasl.server.callback.handler.class", "com.example.Ldap")],
            "com.example.Ldap is not",
        ),
        (
            vec![plain, ("sasl.login.class", "com.example.Login")],
            "sasl.login.class: com.example.Login is not",
        ),
    ] {
        let fault = listener(&pairs).expect_err(told).to_string();
        assert!(fault.contains(told) && !fault.contains("hunter2"), "{fault}");
    }
    let file = format!("KafkaServer {{ {PLAIN} user_a=\"${{password}}\"; }};");
    let fault = listener_with(&[plain], &file, Arc::default()).expect_err("a system property");
    assert_eq!(fault.setting, "section KafkaServer of jaas.conf");
}

#[test]
fn logins_that_cannot_be_honoured_are_refused() {
    let (user, both) = (format!("{PLAIN} username=a;"), format!("{PLAIN}; {PLAIN};"));
    let plain = ("sasl.mechanism", "PLAIN");
    for (pairs, told) in [
        (vec![], "sasl.mechanism: this build has no support for GSSAPI"),
        (vec![plain], "sasl.jaas.config: there is no JAAS entry"),
        (vec![plain, ("sasl.jaas.config", &user)], "the option password is missing"),
        (vec![plain, ("sasl.jaas.config", &both)], "it has 2 login modules"),
        (
            vec![plain, ("sasl.client.callback.handler.class", "software.amazon.Iam")],
            "software.amazon.Iam is not",
        ),
    ] {
        let fault = login(&pairs).expect_err(told).to_string();
        assert!(fault.contains(told), "{fault}");
    }
}
