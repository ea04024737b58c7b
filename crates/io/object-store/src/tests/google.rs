//! Google Cloud Storage and its sources of tokens, as mocks.

use klamm_config::store::{GoogleCredentials, GoogleSettings};
use klamm_config::tls::Password;
use serde_json::json;

use super::mock::{Mock, error, ok};
use super::uploads::{completed, created};
use super::*;

fn store(
    mock: &Mock,
    credentials: GoogleCredentials,
    variables: &[(&str, &str)],
) -> Result<Store, SetupFault> {
    let settings = GoogleSettings {
        bucket: "bucket".into(),
        endpoint: Some(mock.url.clone()),
        part_bytes: Some(PART),
        credentials,
        kms_key: Some("key".into()),
        proxy: None,
    };
    Store::new(&Backend::Google(Box::new(settings)), environment(variables))
}

fn inline(document: serde_json::Value) -> GoogleCredentials {
    GoogleCredentials::Json(Password::new(document.to_string()))
}

#[tokio::test]
async fn uploads_have_a_token_a_checksum_and_the_kms_key() {
    let mock = Mock::start(&[ok(""), created(), ok(""), ok(""), completed()]).await;
    let store = store(&mock, inline(json!({"access_token": "the-token"})), &[]).expect("valid");
    for len in [0, PART + 1] {
        put(&store, "k", pattern(len)).await.expect("uploaded");
    }
    assert_eq!(mock.fields("authorization"), ["Bearer the-token"; 5]);
    assert_eq!(mock.fields("content-md5")[0], "1B2M2Y8AsgTpgAmY7PhCfg==");
    assert_eq!(mock.fields("x-goog-encryption-kms-key-name"), ["key", "key", "", "", ""]);
    mock.follow(&[error(404, "NoSuchKey"), error(403, "AccessDenied")]);
    assert_fault(get(&store, "k", None).await, StoreFaultKind::NotFound, "gs://bucket/k");
    assert_fault(get(&store, "k", None).await, StoreFaultKind::Refused, "Storage Object User");
}

#[tokio::test]
async fn a_file_is_read_again_after_a_refusal() {
    let mock = Mock::start(&[ok(""), error(401, "AuthenticationRequired"), ok("")]).await;
    let file = tempfile::NamedTempFile::new().expect("a file");
    let write = |token| std::fs::write(&file, json!({"access_token": token}).to_string()).expect("written");
    write("old");
    let variables = [("GOOGLE_APPLICATION_CREDENTIALS", file.path().to_str().expect("text"))];
    let store = store(&mock, GoogleCredentials::ApplicationDefault, &variables).expect("valid");
    get(&store, "k", None).await.expect("a response");
    write("new");
    get(&store, "k", None).await.expect("a response");
    assert_eq!(mock.fields("authorization"), ["Bearer old", "Bearer old", "Bearer new"]);
}

#[tokio::test]
async fn tokens_come_from_the_metadata_server_or_a_refresh_token() {
    let mock = Mock::start(&[ok("")]).await;
    let service = Mock::start(&[ok(r#"{"access_token":"t","expires_in":3600}"#)]).await;
    let mut user =
        json!({"type": "authorized_user", "client_id": "i", "client_secret": "s", "refresh_token": "r"});
    user["token_uri"] = json!(service.url);
    let variables = [("GCE_METADATA_HOST", service.url.trim_start_matches("http://"))];
    for credentials in [GoogleCredentials::ApplicationDefault, inline(user), GoogleCredentials::Anonymous] {
        get(&store(&mock, credentials, &variables).expect("valid"), "k", None).await.expect("a response");
    }
    assert_eq!(mock.fields("authorization"), ["Bearer t", "Bearer t", ""]);
    assert_eq!(service.fields("metadata-flavor"), ["Google", ""]);
    assert_eq!(
        service.seen()[1].body,
        "client_id=i&client_secret=s&grant_type=refresh_token&refresh_token=r"
    );
}

#[tokio::test]
async fn unusable_credentials_are_refused_at_the_start() {
    let mock = Mock::start(&[]).await;
    for (credentials, text) in [
        (GoogleCredentials::ApplicationDefault, "set GOOGLE_APPLICATION_CREDENTIALS"),
        (inline(json!({"type": "external_account"})), "only the types"),
        (inline(json!({"type": "service_account", "private_key": "the-secret"})), "valid private_key"),
    ] {
        assert_unusable(store(&mock, credentials, &[]), text);
    }
}

#[tokio::test]
#[ignore = "needs PEM in KLAMM_TEST_RSA_KEY, because ring cannot generate RSA keys"]
async fn a_service_account_signs_its_own_tokens() {
    let mock = Mock::start(&[ok("")]).await;
    let mut account =
        json!({"type": "service_account", "private_key_id": "1", "client_email": "a@b.invalid"});
    account["private_key"] = json!(std::env::var("KLAMM_TEST_RSA_KEY").expect("a key"));
    get(&store(&mock, inline(account), &[]).expect("valid"), "k", None).await.expect("a response");
    let claims = mock.field("authorization").split('.').nth(1).and_then(klamm_base::base64::decode_url);
    assert!(String::from_utf8_lossy(&claims.expect("a JWT")).contains(r#""iss":"a@b.invalid""#));
}
