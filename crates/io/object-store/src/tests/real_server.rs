//! All requests against a real server, such as MinIO. `KLAMM_TEST_S3` is `ENDPOINT,BUCKET,ACCESS_KEY_ID,SECRET`, and the
//! bucket exists and is empty. A private certificate authority is named by `KLAMM_TEST_S3_CA`.
//!
//! ```text
//! KLAMM_TEST_S3=http://127.0.0.1:9000,test,minioadmin,minioadmin cargo test -p klamm-store -- --ignored
//! ```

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
    let named = std::env::var("KLAMM_TEST_S3").expect("KLAMM_TEST_S3 is set");
    let [endpoint, bucket, id, secret] = named.split(',').collect::<Vec<_>>()[..] else {
        panic!("four values")
    };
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
    assert_fault(uploaded, Unavailable, "NoSuchUpload");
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
