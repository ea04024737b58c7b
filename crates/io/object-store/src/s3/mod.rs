//! Objects in a bucket of Amazon S3 or of a compatible service.
//!
//! * `address` – the bucket's URL and region; `signature` – Signature Version 4
//! * `request` – one request; `client` – sends it; `schedule` – its time limits and retries
//! * `response` – checks a success; `refusal` – explains an error
//! * `upload` – PutObject and multipart uploads; `part` – their bytes and checksums
//! * `listing` – objects and unfinished uploads

mod address;
mod client;
mod listing;
mod part;
mod refusal;
mod request;
mod response;
mod schedule;
mod signature;
mod upload;

use std::ops::Range;

use bytes::Bytes;
use klamm_config::store::S3Settings;
use klamm_http::Method;
use klamm_store_requests::{StoreFaultKind, StoreRequest};

use crate::credentials::ProfileFiles;
use crate::environment::Environment;
use crate::fault::{Failure, SetupFault};
use crate::object::Listed;
use client::Client;
use request::{Expected, Request};
use upload::Uploader;

pub struct Bucket {
    client: Client,
    uploader: Uploader,
}

impl Bucket {
    pub fn new(settings: &S3Settings, environment: &Environment) -> Result<Bucket, SetupFault> {
        let profile = ProfileFiles::of(environment).read();
        let profile = profile.map_err(|failure| SetupFault::invalid("the AWS profile", failure.cause))?;
        let environment = &profile.complete(environment);
        Ok(Bucket {
            client: Client::new(settings, environment, &profile)?,
            uploader: Uploader::new(settings, environment)?,
        })
    }

    pub fn location(&self, key: &str) -> String {
        self.client.address.location(key)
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
        match self.client.send(&Request::get(key, range)).await {
            Ok(reply) => Ok(reply.fetched.body),
            Err(failure) if failure.code == "NoSuchKey" => {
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
        match self.client.send(&Request::new("DeleteObject", Method::Delete, key, Expected::Nothing)).await {
            // Amazon responds with 204 for a missing object, and some other services with 404.
            Err(failure) if failure.code != "NoSuchKey" => Err(failure),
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
