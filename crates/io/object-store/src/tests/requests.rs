//! Reads, deletions and listings against a scripted S3, and its faults.

use klamm_config::tls::{KeyStore, Password, StoreSource, TlsOptions};
use klamm_transport::TlsAcceptor;
use klamm_transport::tls::{Issued, Profile};

use super::mock::{Mock, Step, error, lost, ok, response, status};
use super::*;
use StoreFaultKind::{NotFound, Refused, Unavailable};

async fn start(script: &[Step], patience: Duration) -> (Store, Mock) {
    let mock = Mock::start(script).await;
    (open(settings(&mock.url), Environment { patience, ..Environment::default() }), mock)
}

fn partial(range: &str, body: &str) -> Step {
    Step::Send(response(206, &format!("Content-Range: bytes {range}\r\n"), body))
}

fn connections(mock: &Mock) -> Vec<usize> {
    mock.seen().iter().map(|seen| seen.connection).collect()
}

#[tokio::test]
async fn requests_are_signed_and_share_a_connection() {
    let script = [ok("whole"), partial("2-3/4", "cd"), error(416, "InvalidRange"), status(204)];
    let (store, mock) = start(&script, environment(&[]).patience).await;
    assert_eq!(get(&store, "a b/c+", None).await, Ok("whole".into()));
    assert_eq!(get(&store, "k", Some(2..10)).await, Ok("cd".into()));
    assert_eq!(
        (mock.field("range"), mock.field("x-amz-security-token")),
        ("bytes=2-9".into(), "the-token".into())
    );
    let signed =
        "/us-east-1/s3/aws4_request, SignedHeaders=host;range;x-amz-content-sha256;x-amz-date;x-amz-security";
    assert!(mock.field("authorization").contains(signed));
    assert_eq!(get(&store, "k", Some(4..10)).await, Ok(Bytes::new()));
    delete(&store, "k", false).await.expect("deleted");
    for key in ["", "/", "a/../b"] {
        assert_fault(delete(&store, key, false).await, Refused, "check the key prefix");
    }
    assert_eq!(
        mock.lines(),
        ["GET /bucket/a%20b/c%2B", "GET /bucket/k", "GET /bucket/k", "DELETE /bucket/k"]
    );
    assert_eq!(connections(&mock), [0; 4]);
}

#[tokio::test]
async fn refusals_are_not_repeated_and_name_a_remedy() {
    let moved = Step::Send(response(301, "x-amz-bucket-region: eu-west-1\r\n", ""));
    let malformed = "<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-north-1</Region></Error>";
    let (store, mock) = start(&[], environment(&[]).patience).await;
    for (step, kind, text) in [
        (error(404, "NoSuchKey"), NotFound, "s3://bucket/k: the object does not exist"),
        (
            error(404, "NoSuchBucket"),
            Refused,
            "404 NoSuchBucket: About [hidden] (request R1); create the bucket",
        ),
        (Step::Send(response(404, "", "<html>a proxy</html>")), Refused, "check the endpoint"),
        (error(403, "AccessDenied"), Refused, "s3:ListBucket, without which a missing object gives 403"),
        (error(403, "RequestTimeTooSkewed"), Refused, "synchronize the clocks"),
        (error(403, "SignatureDoesNotMatch"), Refused, "check the secret access key from the settings"),
        (error(403, "InvalidAccessKeyId"), Refused, "check the access key's id"),
        (error(400, "ExpiredToken"), Refused, "renew the credentials"),
        (error(404, "kms:KeyNotFound"), Refused, "check that the KMS key exists"),
        (error(501, "NotImplemented"), Refused, "NotImplemented"),
        (moved, Refused, "not in us-east-1: set the region to eu-west-1"),
        (Step::Send(response(400, "", malformed)), Refused, "set the region to eu-north-1"),
        (ok("the whole object"), Refused, "must support ranges"),
    ] {
        mock.follow(&[step]);
        assert_fault(get(&store, "k", Some(2..4)).await, kind, text);
        assert_eq!(mock.seen().len(), 1, "{text}");
    }
    mock.follow(&[error(404, "NoSuchKey"), error(404, "NoSuchBucket")]);
    delete(&store, "k", false).await.expect("a missing object is no fault");
    assert_fault(delete(&store, "k", false).await, Refused, "NoSuchBucket");
}

#[test]
fn temporary_faults_are_retried() {
    with_patience(3000, async |patience| {
        let head = "HTTP/1.1 206 -\r\nContent-Range: bytes 2-3/9\r\n";
        for fault in [
            error(503, "SlowDown"),
            error(500, "InternalError"),
            error(400, "RequestTimeout"),
            status(502),
            status(429),
            lost(),
            Step::Close(format!("{head}Content-Length: 2\r\n\r\nc")),
            Step::Close(format!("{head}\r\nc")),
            partial("0-1/9", "ab"),
            partial("2-2/9", "c"),
            Step::Hang,
        ] {
            let (store, mock) = start(&[fault.clone(), fault, partial("2-3/9", "cd")], patience).await;
            assert_eq!(get(&store, "k", Some(2..4)).await, Ok("cd".into()));
            assert_eq!(connections(&mock), [0, 1, 2]);
        }
        let (store, _mock) =
            start(&[Step::Close("HTTP/1.1 200 -\r\n\r\nwho".into()), ok("whole")], patience).await;
        assert_eq!(get(&store, "k", None).await, Ok("whole".into()));
    });
}

#[test]
fn a_store_that_stays_down_is_given_up() {
    with_patience(400, async |patience| {
        for (step, text) in [
            (error(503, "SlowDown"), "503 SlowDown"),
            (Step::Hang, "no response within"),
            (lost(), "the connection ended"),
        ] {
            let (store, mock) = start(&[step], patience).await;
            assert_fault(get(&store, "k", None).await, Unavailable, text);
            assert!((3..20).contains(&mock.seen().len()), "{text}");
        }
    });
}

#[test]
fn configured_timeouts_apply() {
    with_patience(100, async |limit| {
        let (mock, ms) = (Mock::start(&[Step::Hang, ok("a")]).await, Some(limit.as_millis() as u64));
        let store = open(S3Settings { call_timeout_ms: ms, ..settings(&mock.url) }, environment(&[]));
        assert_fault(get(&store, "k", None).await, Unavailable, "has not succeeded within the configured");
        mock.follow(&[Step::Hang, ok("a")]);
        let limited =
            S3Settings { attempt_timeout_ms: ms, call_timeout_ms: Some(7000), ..settings(&mock.url) };
        assert_eq!(get(&open(limited, environment(&[])), "k", None).await, Ok("a".into()));
    });
}

#[tokio::test]
async fn a_listing_follows_its_pages() {
    let page = |keys: &str, more: &str| ok(&format!("<ListBucketResult>{keys}{more}</ListBucketResult>"));
    let more = "<IsTruncated>true</IsTruncated><NextContinuationToken>a+/=</NextContinuationToken>";
    let first =
        page("<EncodingType>url</EncodingType><Contents><Key>p+%2B</Key><Size>7</Size></Contents>", more);
    let last =
        page("<Contents><Key>p+&amp;%</Key><Size>0</Size></Contents>", "<IsTruncated>false</IsTruncated>");
    let (store, mock) = start(&[first.clone(), last], environment(&[]).patience).await;
    assert_eq!(list(&store, "p").await, [("p +".to_owned(), 7), ("p+&%".to_owned(), 0)]);
    let query = "encoding-type=url&list-type=2&prefix=p";
    assert_eq!(
        mock.lines(),
        [format!("GET /bucket?{query}"), format!("GET /bucket?continuation-token=a%2B%2F%3D&{query}")]
    );
    for broken in [first, page("", "<IsTruncated>true</IsTruncated>"), page("<Contents/>", "")] {
        mock.follow(&[broken]);
        assert_fault(store.list("p").await.map(|_| Bytes::new()), Refused, "in the listing is malformed");
    }
}

#[tokio::test]
async fn tls_trusts_the_authorities_of_the_bundle() {
    let (folder, now_ms) = (tempfile::tempdir().expect("a folder"), crate::time::now() * 1000);
    let [own, other] =
        ["own", "other"].map(|name| Issued::self_signed(&Profile::authority(name, now_ms)).expect("keys"));
    let server = own.issue(&Profile::new("s3", &["127.0.0.1"], now_ms)).expect("keys");
    let source = StoreSource::PemText(Password::new(server.key_pem() + &server.certificate_pem()));
    let options =
        TlsOptions { key_store: Some(KeyStore { source, key_password: None }), ..TlsOptions::default() };
    let mock = Mock::start_with(&[ok("")], Some(TlsAcceptor::new(&options).expect("valid"))).await;
    let bundle = folder.path().join("bundle.pem");
    let environment = environment(&[("AWS_CA_BUNDLE", bundle.to_str().expect("text"))]);
    let missing = Store::new(&Backend::S3(Box::new(settings(&mock.url))), environment.clone());
    assert!(missing.err().expect("no file").to_string().starts_with("AWS_CA_BUNDLE cannot be used"));

    std::fs::write(&bundle, other.certificate_pem()).expect("written");
    assert_fault(
        get(&open(settings(&mock.url), environment.clone()), "k", None).await,
        Refused,
        "AWS_CA_BUNDLE",
    );
    std::fs::write(&bundle, own.certificate_pem()).expect("written");
    let store = open(settings(&mock.url), environment);
    for _ in 0..2 {
        put(&store, "k", pattern(PART)).await.expect("trusted");
    }
    assert!(mock.seen().iter().all(|seen| seen.body == pattern(PART)));
    assert_eq!(
        (mock.field("x-amz-content-sha256"), connections(&mock)),
        ("UNSIGNED-PAYLOAD".into(), vec![1, 1])
    );
}

#[tokio::test]
async fn keys_keep_all_their_slashes() {
    for key in ["/a", "a//b", "a/"] {
        let page = format!(
            "<ListBucketResult><Contents><Key>{key}</Key><Size>1</Size></Contents></ListBucketResult>"
        );
        let (store, mock) = start(&[ok(&page)], environment(&[]).patience).await;
        put(&store, key, pattern(1)).await.expect(key);
        get(&store, key, None).await.expect(key);
        delete(&store, key, false).await.expect(key);
        assert_eq!(mock.lines(), ["PUT", "GET", "DELETE"].map(|method| format!("{method} /bucket/{key}")));
        assert_eq!(list(&store, "").await, [(key.to_owned(), 1)]);
    }
}

#[tokio::test]
async fn chunks_and_a_whole_object_instead_of_a_range_are_accepted() {
    let chunked =
        Step::Send("HTTP/1.1 200 -\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n".into());
    let (store, _mock) =
        start(&[chunked, ok("ab"), ok(""), partial("2-1/2", "")], environment(&[]).patience).await;
    for (range, expected) in [(None, "a"), (Some(0..9), "ab"), (Some(0..9), ""), (Some(2..9), "")] {
        assert_eq!(get(&store, "k", range).await, Ok(expected.into()));
    }
}
