//! Objects in a bucket of S3 or Google Cloud Storage, or in a container of Azure, through the crate `object_store`.
//!
//! * `request` – describes a call of the library; `client` – repeats it; `schedule` – its time limits and pauses
//! * `transport` – amends, signs and sends the library's request; `response` – passes on a success; `refusal` – explains
//!   an error
//! * `download` – reads; `upload` – single and multipart uploads; `part` – their bytes and checksums
//! * `listing` – objects and unfinished uploads

mod client;
mod download;
mod listing;
mod part;
pub mod refusal;
pub mod request;
pub mod response;
mod schedule;
mod transport;
mod upload;

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use klamm_store_requests::{StoreFaultKind, StoreRequest};
use object_store::ObjectStoreExt;
use object_store::client::HttpClient;

use crate::fault::Failure;
use crate::library::Connector;
use crate::object::Listed;
use crate::providers::{Dialect, Provider};
use client::Client;
use request::{Expected, Request};
use transport::{PATH, Transport};
use upload::Uploader;

pub struct Bucket {
    client: Client,
    uploader: Uploader,
}

impl Bucket {
    /// The HTTP client with which a provider must be set up.
    pub fn connector() -> Connector {
        Connector(HttpClient::new(Transport))
    }

    /// `root` is the text before a key in messages.
    pub fn new(root: String, provider: Provider, patience: Duration) -> Bucket {
        Bucket { uploader: Uploader::new(&provider, patience), client: Client::new(root, provider, patience) }
    }

    pub fn location(&self, key: &str) -> String {
        self.client.location(key)
    }

    pub fn description(&self) -> String {
        self.client.description()
    }

    pub async fn execute(&self, request: StoreRequest) -> Result<Bytes, Failure> {
        check_key(request.key())?;
        match request {
            StoreRequest::Get { key, range } => return self.get(&key, range).await,
            StoreRequest::Put { key, content } => {
                Box::pin(self.uploader.put(&self.client, &key, content)).await?
            }
            StoreRequest::List { .. } => unreachable!("the store calls `list`"),
            StoreRequest::Delete { key, aborts_uploads } => self.delete(&key, aborts_uploads).await?,
        }
        Ok(Bytes::new())
    }

    pub async fn list(&self, prefix: &str) -> Result<Vec<Listed>, Failure> {
        listing::objects(&self.client, prefix).await
    }

    async fn get(&self, key: &str, range: Option<Range<u64>>) -> Result<Bytes, Failure> {
        match download::get(&self.client, key, range).await {
            Ok(download) => Ok(download.bytes),
            Err(failure) if failure.is_missing_object() => {
                Err(Failure::new(StoreFaultKind::NotFound, "the object does not exist"))
            }
            Err(failure) => Err(failure),
        }
    }

    async fn delete(&self, key: &str, aborts_uploads: bool) -> Result<(), Failure> {
        // First, so that an upload that is still being completed cannot create the object again.
        if aborts_uploads {
            self.uploader.abort_all(&self.client, key).await?;
        }
        let client = &self.client;
        let request = Request::new("DeleteObject", key, Expected::Nothing);
        let deleted = match client.provider.dialect {
            // The library deletes blobs only in batches, and then cannot tell a missing blob from a missing container.
            Dialect::Azure => {
                client.call(request, || transport::send_own(http::Method::DELETE)).await.map(drop)
            }
            Dialect::S3 | Dialect::Google => {
                client.call(request, || client.provider.objects.delete(&PATH)).await
            }
        };
        match deleted {
            // Amazon responds with 204 for a missing object, and some other services with 404.
            Err(failure) if !failure.is_missing_object() => Err(failure),
            _ => Ok(()),
        }
    }
}

/// Refuses keys that a server or a proxy could take for the bucket itself, or for another object.
fn check_key(key: &str) -> Result<(), Failure> {
    match key.split('/').all(str::is_empty) || key.split('/').any(|name| matches!(name, "." | "..")) {
        true => Err(Failure::refused(
            "the key is empty, or has `.` or `..` between slashes; check the key prefix",
        )),
        false => Ok(()),
    }
}
