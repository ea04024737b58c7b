//! All requests against real servers, whose buckets exist and are empty. `interop/storage/tiered/run.sh client` starts
//! the servers and runs each test.
//!
//! | Variable | Value |
//! |---|---|
//! | `KLAMM_TEST_S3` | `ENDPOINT,BUCKET,ACCESS_KEY_ID,SECRET` |
//! | `KLAMM_TEST_S3_CA` | the file of a private certificate authority, if there is one |
//! | `KLAMM_TEST_ROLE` | `ROLE_ARN,KMS_KEY_ID`; the endpoint of S3 also serves AssumeRole |
//! | `KLAMM_TEST_GOOGLE` | `ENDPOINT,BUCKET`; the bucket is public |
//! | `KLAMM_TEST_AZURE` | `CONNECTION_STRING,CONTAINER` |

use klamm_config::store::{AssumedRole, AzureSettings, Encryption, GoogleCredentials, GoogleSettings};
use tokio::sync::oneshot;

use super::*;
use StoreFaultKind::{NotFound, Refused, Unavailable};

/// Stops before its third part, which is when its upload exists, until it is told to go on.
struct Pausing {
    bytes: Bytes,
    parts: usize,
    pause: Option<(oneshot::Sender<()>, oneshot::Receiver<()>)>,
}

impl Content for Pausing {
    fn next_part(&mut self, len: usize) -> io::Result<Bytes> {
        self.parts += 1;
        if let Some((paused, resumed)) = self.pause.take_if(|_| self.parts == 3) {
            drop(paused);
            let _ = resumed.blocking_recv();
        }
        self.bytes.next_part(len)
    }
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_S3 names"]
async fn all_requests_work_with_a_real_server() {
    let [endpoint, bucket, id, secret] = &values("KLAMM_TEST_S3");
    let environment =
        environment(&[("AWS_CA_BUNDLE", &std::env::var("KLAMM_TEST_S3_CA").unwrap_or_default())]);
    let store_of = |bucket: &str, id: &str, secret: &str| {
        let settings =
            S3Settings { bucket: bucket.into(), credentials: fixed(id, secret, None), ..settings(endpoint) };
        open(S3Settings { storage_class: Some("STANDARD".to_owned()), ..settings }, environment.clone())
    };
    let store = store_of(bucket, id, secret);
    check_all_requests(&store).await;
    check_large_objects(&store).await;
    check_aborted_upload(&store).await;
    check_long_listing(&store).await;
    assert_fault(
        get(&store_of("klamm-no-such-bucket", id, secret), "k", None).await,
        Refused,
        "create the bucket",
    );
    assert_fault(get(&store_of(bucket, "unknown", secret), "k", None).await, Refused, "InvalidAccessKeyId");
    assert_fault(
        put(&store_of(bucket, id, "wrong"), "k", pattern(PART)).await,
        Refused,
        "SignatureDoesNotMatch",
    );
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_S3 and KLAMM_TEST_ROLE name"]
async fn a_role_writes_encrypted_objects_to_a_real_server() {
    let [endpoint, bucket, id, secret] = values("KLAMM_TEST_S3");
    let [arn, key] = values("KLAMM_TEST_ROLE");
    let store_with = |key: &str| {
        let settings = S3Settings {
            bucket: bucket.clone(),
            credentials: fixed(&id, &secret, None),
            role: Some(AssumedRole { arn: arn.clone(), ..AssumedRole::default() }),
            encryption: Some(Encryption { algorithm: "aws:kms".into(), kms_key_id: Some(key.into()) }),
            ..settings(&endpoint)
        };
        open(settings, environment(&[("AWS_ENDPOINT_URL_STS", &endpoint)]))
    };
    check_all_requests(&store_with(&key)).await;
    check_large_objects(&store_with(&key)).await;
    for len in [1, PART + 1] {
        assert_fault(put(&store_with("unknown"), "k", pattern(len)).await, Refused, "the KMS key exists");
    }
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_GOOGLE names"]
async fn requests_for_google_work_with_a_real_server() {
    let [endpoint, bucket] = values("KLAMM_TEST_GOOGLE");
    let settings = GoogleSettings {
        bucket,
        endpoint: Some(endpoint),
        part_bytes: Some(PART),
        credentials: GoogleCredentials::Anonymous,
        ..GoogleSettings::default()
    };
    let store = Store::new(&Backend::Google(Box::new(settings)), environment(&[])).expect("valid settings");
    check_all_requests(&store).await;
    check_large_objects(&store).await;
    check_aborted_upload(&store).await;
    check_long_listing(&store).await;
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_AZURE names"]
async fn requests_for_azure_work_with_a_real_server() {
    let [connection, container] = values("KLAMM_TEST_AZURE");
    let store_of = |container: &str| {
        let settings = AzureSettings {
            container: container.into(),
            block_bytes: Some(PART),
            ..AzureSettings::default()
        };
        let environment = environment(&[("AZURE_STORAGE_CONNECTION_STRING", &connection)]);
        Store::new(&Backend::Azure(Box::new(settings)), environment).expect("valid settings")
    };
    let store = store_of(&container);
    check_all_requests(&store).await;
    check_large_objects(&store).await;
    check_long_listing(&store).await;
    let missing = store_of("klamm-no-such-container");
    assert_fault(get(&missing, "k", None).await, Refused, "create the container");
    assert_fault(delete(&missing, "k", true).await, Refused, "create the container");
}

/// For servers that have only a part of S3, such as that of rclone.
#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_S3 names"]
async fn large_objects_work_with_a_real_server() {
    let [endpoint, bucket, id, secret] = values("KLAMM_TEST_S3");
    let settings = S3Settings { bucket, credentials: fixed(&id, &secret, None), ..settings(&endpoint) };
    check_large_objects(&open(settings, environment(&[]))).await;
}

fn values<const N: usize>(variable: &str) -> [String; N] {
    let text = std::env::var(variable).expect(variable);
    Vec::from_iter(text.split(',').map(str::to_owned)).try_into().expect("the number of values in the table")
}

async fn check_large_objects(store: &Store) {
    let key = "large/a b+é";
    for len in [PART, PART + 1, 2 * PART, 3 * PART + 7] {
        put(store, key, pattern(len)).await.expect("uploaded");
        assert!(get(store, key, None).await == Ok(pattern(len)), "{len}");
    }
    let across = PART as u64 - 5..PART as u64 + 5;
    assert_eq!(get(store, key, Some(across)).await, Ok(pattern(PART + 5).slice(PART - 5..)));
    delete(store, key, true).await.expect("deleted");
    assert_fault(put(store, key, Failing(pattern(2 * PART))).await, StoreFaultKind::Content, "bad sector");
    assert_fault(get(store, key, None).await, NotFound, key);
}

async fn check_aborted_upload(store: &Store) {
    let (key, (paused, has_paused), (resume, resumed)) =
        ("large/c d+é", oneshot::channel(), oneshot::channel());
    let content = Pausing { bytes: pattern(3 * PART), parts: 0, pause: Some((paused, resumed)) };
    let (uploaded, ()) = tokio::join!(put(store, key, content), async {
        let _ = has_paused.await;
        delete(store, key, true).await.expect("aborted");
        drop(resume);
    });
    match uploaded {
        // SeaweedFS may accept further parts, and refuse only the completion.
        Err(fault) if fault.cause.contains("InvalidPart") => {}
        uploaded => assert_fault(uploaded, Unavailable, "NoSuchUpload"),
    }
    assert_fault(get(store, key, None).await, NotFound, key);
}

async fn check_long_listing(store: &Store) {
    let objects: Vec<_> = (0..1005).map(|number| (format!("many/{number:04} +"), 1)).collect();
    for (key, _) in &objects {
        put(store, key, pattern(1)).await.expect(key);
    }
    assert!(list(store, "many/").await == objects);
    for (key, _) in &objects {
        delete(store, key, false).await.expect(key);
    }
    assert_eq!(list(store, "").await, []);
}
