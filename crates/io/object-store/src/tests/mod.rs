//! Tests of whole stores. Their environment has no default addresses, so they reach only the mocks on loopback.

mod azure;
mod credentials;
mod directory;
mod google;
mod mock;
mod proxies;
mod real_server;
mod requests;
mod roles;
mod uploads;

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use klamm_config::store::{Backend, CredentialSource, S3Settings};
use klamm_store_requests::{Content, FilePart, SourceFile, StoreFaultKind, StoreRequest, StoreResponse};

use crate::{Environment, SetupFault, Store};

const PART: usize = 5 << 20;

/// Its patience is so long that no attempt times out on a busy machine.
pub fn environment(variables: &[(&str, &str)]) -> Environment {
    let mut environment = Environment { patience: Duration::from_secs(120), ..Environment::default() };
    for (name, value) in variables {
        environment.variables.insert((*name).to_owned(), (*value).to_owned());
    }
    environment
}

/// Runs a test that waits for time limits. If it fails, it runs again with longer ones.
pub fn with_patience(ms: u64, test: impl AsyncFn(Duration)) {
    klamm_testing::timing::with_growing_limit(Duration::from_millis(ms), |patience| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        runtime.block_on(test(patience));
    });
}

/// Bytes whose period divides no size of a part or a step.
pub fn pattern(len: usize) -> Bytes {
    Bytes::from((0..251).collect::<Vec<u8>>().repeat(len / 251 + 1)).slice(..len)
}

/// Writes `bytes` to a file in `folder`, and returns a range of it.
pub fn file_part(folder: &Path, bytes: &[u8], range: Range<usize>) -> FilePart {
    let path = folder.join("segment");
    std::fs::write(&path, bytes).expect("room on the disk");
    let file = Box::new(RealFile(File::open(path).expect("written")));
    FilePart { file, range: range.start as u64..range.end as u64 }
}

struct RealFile(File);

impl SourceFile for RealFile {
    fn read_exact_at(&self, buffer: &mut [u8], position: u64) -> io::Result<()> {
        self.0.read_exact_at(buffer, position)
    }

    fn fd(&self) -> Option<BorrowedFd<'_>> {
        Some(self.0.as_fd())
    }
}

/// Fails after its bytes.
struct Failing(Bytes);

impl Content for Failing {
    fn next_part(&mut self, len: usize) -> io::Result<Bytes> {
        if len <= self.0.len() { self.0.next_part(len) } else { Err(io::Error::other("bad sector")) }
    }
}

fn settings(endpoint: &str) -> S3Settings {
    S3Settings {
        bucket: "bucket".to_owned(),
        endpoint: Some(endpoint.to_owned()),
        part_bytes: Some(PART),
        credentials: fixed("ID", "the-secret", Some("the-token")),
        ..S3Settings::default()
    }
}

fn fixed(id: &str, secret: &str, token: Option<&str>) -> CredentialSource {
    let (access_key_id, secret_access_key) = (id.to_owned(), secret.to_owned());
    CredentialSource::Static { access_key_id, secret_access_key, session_token: token.map(str::to_owned) }
}

fn open(settings: S3Settings, environment: Environment) -> Store {
    Store::new(&Backend::S3(Box::new(settings)), environment).expect("valid settings")
}

async fn put(store: &Store, key: &str, content: impl Content + 'static) -> StoreResponse {
    store.execute(StoreRequest::Put { key: key.to_owned(), content: Box::new(content) }).await
}

async fn get(store: &Store, key: &str, range: Option<Range<u64>>) -> StoreResponse {
    store.execute(StoreRequest::Get { key: key.to_owned(), range }).await
}

async fn delete(store: &Store, key: &str, aborts_uploads: bool) -> StoreResponse {
    store.execute(StoreRequest::Delete { key: key.to_owned(), aborts_uploads }).await
}

async fn list(store: &Store, prefix: &str) -> Vec<(String, u64)> {
    store.list(prefix).await.expect("a listing").into_iter().map(|object| (object.key, object.size)).collect()
}

#[track_caller]
fn assert_fault(response: StoreResponse, kind: StoreFaultKind, text: &str) {
    let fault = response.map(|bytes| bytes.len()).expect_err(text);
    assert!(
        fault.kind == kind && fault.to_string().contains(text),
        "{fault:?} instead of {kind:?} with {text}"
    );
    assert!(!fault.cause.contains("the-secret") && !fault.cause.contains("the-token"), "{fault}");
}

#[track_caller]
fn assert_unusable(opened: Result<Store, SetupFault>, text: &str) {
    let fault = opened.err().expect(text).to_string();
    assert!(fault.contains(text) && !fault.contains("the-secret"), "{fault}");
}

/// What every store must do. It must have no keys that begin with `all`.
async fn check_all_requests(store: &Store) {
    let keys = ["all/a b+c=d&e%2F", "all/deep/er/é中?#<\"'>~*$;,@", "all/empty", "allow"];
    for (key, len) in keys.into_iter().zip([1000, 3, 0, 1]) {
        assert_fault(get(store, key, None).await, StoreFaultKind::NotFound, key);
        put(store, key, Bytes::from("replaced")).await.expect(key);
        put(store, key, pattern(len)).await.expect(key);
        assert_eq!(get(store, key, None).await, Ok(pattern(len)));
    }
    for (range, expected) in [(0..1, 0..1), (10..20, 10..20), (990..2000, 990..1000), (5..u64::MAX, 5..1000)]
    {
        assert_eq!(get(store, keys[0], Some(range)).await, Ok(pattern(1000).slice(expected)));
    }
    for (key, range) in [(keys[0], 1000..1001), (keys[0], u64::MAX - 1..u64::MAX), (keys[2], 0..10)] {
        assert_eq!(get(store, key, Some(range)).await, Ok(Bytes::new()));
    }
    assert_fault(get(store, "all/missing", Some(0..1)).await, StoreFaultKind::NotFound, "does not exist");
    match get(store, "all/deep", None).await {
        // SeaweedFS serves the folder of other keys as an empty object.
        Ok(bytes) if store.location("").starts_with("s3:") => assert!(bytes.is_empty()),
        response => assert_fault(response, StoreFaultKind::NotFound, "does not exist"),
    }
    let all: Vec<_> = keys.into_iter().map(str::to_owned).zip([1000, 3, 0, 1]).collect();
    for (prefix, found) in
        [("all", 0..4), ("all/", 0..3), ("all/de", 1..2), ("all/a b+", 0..1), ("all/x/", 0..0)]
    {
        assert_eq!(list(store, prefix).await, all[found], "{prefix}");
    }
    for key in keys {
        delete(store, key, false).await.expect(key);
        delete(store, key, true).await.expect("a missing object is no fault");
    }
    assert_eq!(list(store, "all").await, []);
}
