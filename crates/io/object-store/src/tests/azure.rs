//! Azure Blob Storage and its sources of tokens, as mocks.

use klamm_config::store::AzureSettings;

use super::credentials::skip;
use super::mock::{Mock, Step, error, ok, response, status};
use super::*;
use StoreFaultKind::{NotFound, Refused};

const SAS: [(&str, &str); 1] = [("AZURE_STORAGE_SAS_TOKEN", "?sv=1&sig=the-token")];

fn store(mock: &Mock, variables: &[(&str, &str)]) -> Result<Store, SetupFault> {
    let settings = AzureSettings {
        container: "c".into(),
        block_bytes: Some(10),
        encryption_scope: Some("scope".into()),
        ..AzureSettings::default()
    };
    let azure_service = Some(format!("{}/{{account}}", mock.url));
    let environment = environment(&[&[("AZURE_STORAGE_ACCOUNT", "shop")], variables].concat());
    Store::new(&Backend::Azure(Box::new(settings)), Environment { azure_service, ..environment })
}

#[tokio::test]
async fn all_requests_of_an_upload_are_signed_and_name_the_scope() {
    let mock = Mock::start(&[ok("")]).await;
    let text = format!("AccountName=other;AccountKey=YQ==;BlobEndpoint={}/;", mock.url);
    let store = store(&mock, &[("AZURE_STORAGE_CONNECTION_STRING", &text)]).expect("valid");
    for len in [1, 11] {
        put(&store, "k", pattern(len)).await.expect("uploaded");
    }
    assert_eq!(mock.fields("x-ms-encryption-scope"), ["scope"; 4]);
    assert!(mock.fields("authorization").iter().all(|field| field.starts_with("SharedKey other:")));
    assert_eq!(mock.lines()[3], "PUT /c/k?comp=blocklist");
}

#[tokio::test]
async fn only_a_missing_blob_is_not_found_and_no_message_has_the_signature() {
    let mock = Mock::start(&[error(404, "BlobNotFound")]).await;
    let store = store(&mock, &SAS).expect("valid");
    assert_fault(get(&store, "k", None).await, NotFound, "az://c/k");
    delete(&store, "k", true).await.expect("a missing blob is no fault");
    assert_eq!(mock.lines()[1..], ["DELETE /shop/c/k?sv=1&sig=the-token"]);
    for (step, text) in [
        (error(404, "ContainerNotFound"), "create the container"),
        (error(403, "AuthorizationPermissionMismatch"), "Storage Blob Data Contributor"),
        (Step::Close("no HTTP\r\n\r\n".into()), "not valid HTTP"),
    ] {
        mock.follow(&[step]);
        assert_fault(get(&store, "k", None).await, Refused, text);
        assert_fault(delete(&store, "k", false).await, Refused, text);
    }
    assert!(!store.description().contains("the-token"));
}

#[tokio::test]
async fn a_listing_follows_its_markers_and_omits_directories() {
    let page = |name: &str, kind: &str, marker: &str| {
        let properties = format!("<ResourceType>{kind}</ResourceType><Content-Length>1</Content-Length>");
        let blobs =
            format!("<Blobs><Blob><Name>{name}</Name><Properties>{properties}</Properties></Blob></Blobs>");
        ok(&format!(
            "\u{feff}<EnumerationResults>{blobs}<NextMarker>{marker}</NextMarker></EnumerationResults>"
        ))
    };
    let mock = Mock::start(&[page("a", "file", "next"), page("ab", "directory", "")]).await;
    assert_eq!(list(&store(&mock, &SAS).expect("valid"), "a").await, [("a".to_owned(), 1)]);
    assert!(mock.lines()[1].contains("marker=next"));
}

#[tokio::test]
async fn tokens_come_from_a_secret_a_workload_identity_or_the_managed_identity() {
    let mock = Mock::start(&[ok("")]).await;
    let service =
        Mock::start(&[ok(r#"{"access_token":"t","expires_in":3600,"expires_on":"4000000000"}"#)]).await;
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, "assertion").expect("written");
    let with = |variable| {
        let variables = [
            ("AZURE_AUTHORITY_HOST", &*service.url),
            ("IDENTITY_ENDPOINT", &service.url),
            ("AZURE_CLIENT_ID", "id"),
            ("AZURE_TENANT_ID", "tenant"),
            variable,
        ];
        store(&mock, &variables).expect("valid")
    };
    let secret = ("AZURE_CLIENT_SECRET", "the-secret");
    for variable in [secret, ("AZURE_FEDERATED_TOKEN_FILE", file.path().to_str().expect("text")), ("", "")] {
        get(&with(variable), "k", None).await.expect("a response");
    }
    assert_eq!(mock.fields("authorization"), ["Bearer t"; 3]);
    assert_eq!(service.lines()[..2], ["POST /tenant/oauth2/v2.0/token"; 2]);
    assert!(String::from_utf8_lossy(&service.seen()[1].body).contains("client_assertion=assertion"));
    assert!(service.lines()[2].contains("client_id=id"));
    service.follow(&[Step::Send(response(
        401,
        "",
        r#"{"error":"invalid_client","error_description":"the-secret"}"#,
    ))]);
    assert_fault(get(&with(secret), "k", None).await, Refused, "401 invalid_client");
}

#[tokio::test]
async fn unusable_credentials_are_refused_at_the_start() {
    let mock = Mock::start(&[]).await;
    for (variable, text) in [
        ("", "set IDENTITY_ENDPOINT"),
        ("AZURE_CLIENT_SECRET", "set AZURE_AUTHORITY_HOST"),
        ("AZURE_STORAGE_KEY", "not base64"),
        ("AZURE_STORAGE_SAS_TOKEN", "not the query"),
        ("AZURE_STORAGE_CONNECTION_STRING", "NAME=VALUE"),
    ] {
        assert_unusable(store(&mock, &[(variable, "the-secret")]), text);
    }
}

/// A response of the managed identity with a token for an hour.
fn token(name: &str) -> Step {
    ok(&format!(r#"{{"access_token":"{name}","expires_on":"{}"}}"#, crate::time::now() + 3600))
}

#[tokio::test]
async fn a_token_is_used_until_it_expires_while_its_renewal_fails() {
    let mock = Mock::start(&[ok("")]).await;
    let service = Mock::start(&[token("one"), status(400)]).await;
    let store = store(&mock, &[("IDENTITY_ENDPOINT", &service.url)]).expect("valid");
    get(&store, "k", None).await.expect("a response");
    skip(3310).await;
    while service.seen().len() < 2 {
        get(&store, "k", None).await.expect("the token is valid");
    }
    get(&store, "k", None).await.expect("the token is still valid");
    assert_eq!(mock.field("authorization"), "Bearer one");
    skip(300).await;
    assert_fault(get(&store, "k", None).await, Refused, "from the managed identity");
    service.follow(&[token("two")]);
    skip(60).await;
    get(&store, "k", None).await.expect("a new token");
    assert_eq!(mock.field("authorization"), "Bearer two");
}

#[tokio::test]
async fn an_update_or_overload_of_the_identity_endpoint_is_a_temporary_failure() {
    let service = Mock::start(&[]).await;
    let builder = object_store::azure::MicrosoftAzureBuilder::new()
        .with_account("shop")
        .with_container_name("c")
        .with_endpoint(service.url.clone())
        .with_retry(crate::library::no_retries());
    let environment = environment(&[("IDENTITY_ENDPOINT", &service.url)]);
    let source = crate::credentials::azure::tokens(builder, &environment).expect("valid");
    for (code, is_temporary) in [(404, true), (410, true), (429, true), (503, true), (400, false)] {
        service.follow(&[status(code)]);
        assert_eq!(
            source.fetch().await.err().map(|failure| failure.is_temporary()),
            Some(is_temporary),
            "{code}"
        );
    }
}
