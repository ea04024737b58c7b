//! Logins and sessions.

use klamm_base::base64;
use serde_json::json;

use crate::console::harness::Api;
use crate::harness::Dev;
use crate::process::eventually;

fn is_logged_in(api: &Api) -> bool {
    api.get("/session").ok()["logged_in"] == true
}

#[test]
fn development_needs_no_login() {
    let dev = Dev::start();
    let session = dev.api().get("/session").ok();
    for (name, value) in [("logged_in", true), ("login_required", false), ("has_registry", true)] {
        assert_eq!(session[name], value, "{name}");
    }
    assert_eq!((&session["user"], &session["node_id"]), (&json!(null), &json!(1)));
}

#[test]
fn a_session_lasts_from_the_login_to_the_logout() {
    let dev = Dev::with("--secure");
    let api = dev.anonymous();
    assert_eq!(api.get("/session").ok()["methods"], json!(["password"]));
    api.post("/session", json!({"user": "app", "password": "wrong"})).fault(401);
    let login = api.post("/session", json!({"user": "app", "password": dev.password("app")}));
    assert_eq!(login.ok()["user"], "app");
    let (cookie, attributes) =
        login.field("set-cookie").expect("a cookie").split_once(';').expect("attributes");
    assert!(attributes.ends_with("HttpOnly; SameSite=Strict; Secure"), "{attributes}");
    let browser = api.with("cookie", cookie);
    assert_eq!(browser.get("/session").ok()["user"], "app");
    browser.delete("/session").ok();
    assert_eq!(browser.get("/session").ok()["logged_in"], false);
    assert_eq!(dev.api().get("/session").ok()["user"], "admin");
}

#[test]
fn a_session_ends_with_its_password() {
    let dev = Dev::with("--secure");
    let set_password = |password: &str| {
        let config = format!("SCRAM-SHA-256=[password={password}]");
        dev.tool(&["kafka-configs", "--alter", "--user", "ann:b", "--add-config", &config], "");
    };
    let is_valid = |password| {
        dev.anonymous().post("/session", json!({"user": "ann:b", "password": password})).status == 200
    };
    set_password("first");
    eventually("the user exists", || is_valid("first"));
    let browser = dev.log_in("ann:b", "first");
    set_password("second");
    eventually("the session has ended", || !is_logged_in(&browser));
    assert!(!is_valid("first"));
    set_password("first");
    eventually("the password is valid again", || is_valid("first"));
    assert!(!is_logged_in(&browser));
}

/// All addresses of 127.0.0.0/8 are loopback only on Linux.
#[cfg(target_os = "linux")]
#[test]
fn the_console_does_not_lend_its_address_to_a_user() {
    let dev = Dev::with("--secure");
    let password = dev.password("app");
    let login = |api: &Api| api.post("/session", json!({"user": "app", "password": password}));
    let elsewhere = dev.anonymous().sent_from([127, 0, 0, 2].into());
    login(&elsewhere).ok();
    let acl = ["kafka-acls", "--add", "--allow-principal", "User:app", "--operation", "Read", "--topic", "a"];
    dev.tool(&[&acl[..], &["--allow-host", "127.0.0.1"]].concat(), "");
    eventually("the login is refused", || login(&elsewhere).status == 403);
    assert!(login(&elsewhere).text().contains("127.0.0.2"));
    login(&dev.anonymous().sent_from([127, 0, 0, 1].into())).ok();
}

#[test]
fn tokens_and_plain_passwords_log_in() {
    let module = "org.apache.kafka.common.security";
    let overrides = [
        "listeners=PLAINTEXT://localhost:0,USERS://localhost:0,CONTROLLER://localhost:0".to_owned(),
        "advertised.listeners=PLAINTEXT://localhost:0,USERS://localhost:0".to_owned(),
        "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT"
            .to_owned(),
        "sasl.enabled.mechanisms=OAUTHBEARER,PLAIN".to_owned(),
        format!(
            "listener.name.users.plain.sasl.jaas.config={module}.plain.PlainLoginModule required user_bob=\"b\";"
        ),
        format!(
            "listener.name.users.oauthbearer.sasl.jaas.config={module}.oauthbearer.OAuthBearerLoginModule required \
             unsecuredLoginStringClaim_sub=\"node\";"
        ),
        "klamm.console.sasl.listener=users".to_owned(),
    ];
    let dev = Dev::with_arguments(&Vec::from_iter(overrides.iter().flat_map(|it| ["--override", it])));
    let api = dev.anonymous();
    assert_eq!(api.get("/session").ok()["methods"], json!(["password", "token"]));
    assert!(is_logged_in(&dev.log_in("bob", "b")));
    let token = |expires: u64| {
        let parts = [json!({"alg": "none"}), json!({"sub": "ann", "exp": expires})];
        parts.map(|part| base64::encode_url(part.to_string().as_bytes()) + ".").concat()
    };
    assert_eq!(api.post("/session", json!({"token": token(1 << 33)})).ok()["user"], "ann");
    assert!(is_logged_in(&api.with("authorization", &format!("Bearer {}", token(1 << 33)))));
    api.post("/session", json!({"token": token(1)})).fault(401);
}
