//! Objects as files below a directory, which several brokers may share.
//!
//! An upload is written to a hidden file next to its target, and renamed. Kafka's `LocalTieredStorage` opens the files of
//! a segment by name, so such a file does not disturb it.
//!
//! * `root` – the paths of keys, and whether the disk is there; `note` – what earlier starts have seen there
//! * `read`, `write` – the requests; `copy` – the bytes of an upload

mod copy;
mod note;
mod read;
mod root;
mod write;

use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use klamm_store_requests::StoreRequest;

use crate::blocking::Threads;
use crate::environment::Environment;
use crate::fault::Failure;
use crate::object::Listed;
use root::Root;

/// Maximum number of threads, and so of those that hang.
const THREADS_MAX: usize = 64;

pub struct Directory {
    root: Arc<Root>,
    threads: Threads,
}

impl Directory {
    pub fn new(path: PathBuf, environment: &Environment) -> Directory {
        let root = Arc::new(Root::new(path, environment.directory_note.clone()));
        Directory { root, threads: Threads::new(THREADS_MAX, environment.patience) }
    }

    pub fn location(&self, key: &str) -> String {
        format!("{}{key}", self.root.path.join("").display())
    }

    pub async fn prepare(&self) -> Result<(), Failure> {
        let root = self.root.clone();
        self.threads.run(move |_| root.prepare()).await
    }

    pub async fn execute(&self, request: StoreRequest) -> Result<Bytes, Failure> {
        let root = self.root.clone();
        let path = self.root.path_of(request.key())?;
        let done = self.threads.run(move |watch| match request {
            StoreRequest::Get { range, .. } => read::get(&root, &path, range.unwrap_or(0..u64::MAX)),
            StoreRequest::Put { content, .. } => {
                write::put(&root, &path, content, watch).map(|()| Bytes::new())
            }
            StoreRequest::List { .. } => unreachable!("the store calls `list`"),
            StoreRequest::Delete { aborts_uploads, .. } => {
                write::delete(&root, &path, aborts_uploads).map(|()| Bytes::new())
            }
        });
        done.await
    }

    pub async fn list(&self, prefix: &str) -> Result<Vec<Listed>, Failure> {
        let root = self.root.clone();
        let prefix = prefix.to_owned();
        self.threads.run(move |watch| read::list(&root, &prefix, watch)).await
    }
}
