//! Uploads an object: with one PutObject if it fits into a part, else as a multipart upload. One part is read while the
//! previous one is sent.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use bytes::Bytes;
use klamm_config::store::S3Settings;
use klamm_http::Method;
use klamm_store_requests::{Content, StoreFaultKind};
use tracing::warn;

use super::client::Client;
use super::listing;
use super::part::{CONTENT_TYPE, Checksums, Part, Protection};
use super::request::{Body, Expected, Request};
use super::response::content_range;
use crate::blocking::Threads;
use crate::environment::Environment;
use crate::fault::{Failure, SetupFault};
use crate::text::random;
use crate::{LOGGER, xml};

const DEFAULT_PART_BYTES: usize = 8 << 20;
/// S3 refuses smaller parts, except for the last one.
const PART_BYTES_MIN: usize = 5 << 20;
/// Maximum number of threads that read contents.
const THREADS_MAX: usize = 32;
/// Metadata of an object that tells which multipart upload has created it.
const MARK_FIELD: &str = "x-amz-meta-klamm-upload";

pub struct Uploader {
    part_bytes: usize,
    storage_class: Option<String>,
    checksums: Checksums,
    threads: Threads,
    /// Whether the log says that unfinished uploads cannot be aborted.
    has_warned: AtomicBool,
}

/// The content after the parts that have been read; `None` after its end.
type Rest = Option<Box<dyn Content>>;

/// A multipart upload that S3 has created.
struct Multipart<'a> {
    client: &'a Client,
    key: &'a str,
    id: String,
    protection: Protection,
    /// The value of [`MARK_FIELD`].
    mark: String,
    /// Whether an earlier attempt may have created another upload.
    is_repeated: bool,
    /// The XML of the parts that have been sent.
    parts: Vec<String>,
    size: u64,
}

impl Uploader {
    pub fn new(settings: &S3Settings, environment: &Environment) -> Result<Uploader, SetupFault> {
        let part_bytes = settings.part_bytes.unwrap_or(DEFAULT_PART_BYTES);
        if part_bytes < PART_BYTES_MIN {
            return Err(SetupFault::invalid("the size of parts", "S3 requires at least 5 MiB"));
        }
        // Reading and compressing one part is one step, however large it is.
        let patience = environment.patience * (1 + (part_bytes >> 25).min(64) as u32);
        Ok(Uploader {
            part_bytes,
            storage_class: settings.storage_class.clone(),
            checksums: Checksums::new(environment)?,
            threads: Threads::new(THREADS_MAX, patience),
            has_warned: AtomicBool::new(false),
        })
    }

    pub async fn put(&self, client: &Client, key: &str, content: Box<dyn Content>) -> Result<(), Failure> {
        self.upload(client, key, content).await.map_err(|failure| self.checksums.learn(failure))
    }

    async fn upload(&self, client: &Client, key: &str, content: Box<dyn Content>) -> Result<(), Failure> {
        let protection =
            Protection { has_checksum: self.checksums.are_sent(), is_encrypted: client.is_encrypted() };
        let (first, rest) = self.read(Some(content), protection).await?;
        let (second, rest) = self.read(rest, protection).await?;
        if second.body.bytes.is_empty() {
            let mut request = first.into_request("PutObject", key);
            request.fields.extend(self.storage_class_field());
            return client.send(&request).await.map(drop);
        }
        let mut upload = self.create(client, key, protection).await?;
        let result = self.send_parts(&mut upload, [first, second], rest).await;
        // The failure of the upload matters more than that of its cleaning, which the key's deletion repeats.
        if result.is_err() {
            let _ = client.send(&Request { is_optional: true, ..abort(key, &upload.id) }).await;
        } else if upload.is_repeated {
            let _ = self.abort_all(client, key).await;
        }
        result.map_err(|failure| match &*failure.code {
            "NoSuchUpload" => {
                Failure::unavailable(failure.cause).and("the upload has been aborted meanwhile")
            }
            _ => failure,
        })
    }

    /// Aborts the unfinished uploads of a key. A missing right for that is logged once, and is no failure.
    pub async fn abort_all(&self, client: &Client, key: &str) -> Result<(), Failure> {
        let aborted = async {
            for id in listing::uploads(client, key).await? {
                match client.send(&abort(key, &id)).await {
                    Err(failure) if failure.code != "NoSuchUpload" => return Err(failure),
                    _ => {}
                }
            }
            Ok(())
        };
        match aborted.await {
            Err(failure)
                if matches!(&*failure.code, "AccessDenied" | "NotImplemented" | "MethodNotAllowed") =>
            {
                if !self.has_warned.swap(true, Relaxed) {
                    warn!(
                        target: LOGGER,
                        "{}: unfinished uploads stay in the bucket unless a lifecycle rule removes them: {}",
                        client.address.location(key), failure.cause
                    );
                }
                Ok(())
            }
            // Some services respond like this if the key has no uploads.
            Err(failure) if matches!(&*failure.code, "NoSuchUpload" | "NoSuchKey") => Ok(()),
            result => result,
        }
    }

    /// The next part, which is empty after the end.
    async fn read(&self, rest: Rest, protection: Protection) -> Result<(Part, Rest), Failure> {
        let len = self.part_bytes;
        let Some(mut content) = rest else { return Ok((Part::new(Bytes::new(), protection), None)) };
        let read = self.threads.run(move |_| {
            let bytes = content.next_part(len).map_err(Failure::of_content)?;
            let rest = (bytes.len() >= len).then_some(content);
            Ok((Part::new(bytes, protection), rest))
        });
        read.await.map_err(|failure| match failure.kind {
            StoreFaultKind::Content => failure,
            _ => Failure::of_content(failure.cause),
        })
    }

    fn storage_class_field(&self) -> Option<(&'static str, String)> {
        self.storage_class.clone().map(|class| ("x-amz-storage-class", class))
    }

    async fn create<'a>(
        &self,
        client: &'a Client,
        key: &'a str,
        protection: Protection,
    ) -> Result<Multipart<'a>, Failure> {
        let mark = format!("{:016x}", random());
        let expected = Expected::Document("InitiateMultipartUploadResult");
        let mut request = Request::new("CreateMultipartUpload", Method::Post, key, expected);
        request.query.push(("uploads", String::new()));
        request.fields = vec![(MARK_FIELD, mark.clone())];
        request
            .fields
            .extend(protection.has_checksum.then(|| ("x-amz-checksum-algorithm", "CRC32C".to_owned())));
        request.fields.extend(self.storage_class_field());
        request.body = Some(Body::signed(CONTENT_TYPE, Bytes::new()));
        let reply = client.send(&request).await?;
        let id = reply.document.text("UploadId");
        let id = id.ok_or_else(|| Failure::unavailable("the response has no UploadId"))?.to_owned();
        Ok(Multipart {
            client,
            key,
            id,
            protection,
            mark,
            is_repeated: reply.is_repeated,
            parts: Vec::new(),
            size: 0,
        })
    }

    async fn send_parts(
        &self,
        upload: &mut Multipart<'_>,
        read: [Part; 2],
        mut rest: Rest,
    ) -> Result<(), Failure> {
        let [first, mut part] = read;
        let protection = upload.protection;
        upload.send(first).await?;
        while !part.body.bytes.is_empty() {
            // A failed read does not cancel the part: S3 may keep a part that arrives during the abort.
            let (sent, read) = tokio::join!(upload.send(part), self.read(rest, protection));
            (part, rest) = sent.and(read)?;
        }
        upload.complete().await
    }
}

impl Multipart<'_> {
    async fn send(&mut self, part: Part) -> Result<(), Failure> {
        let element = |checksum| format!("<ChecksumCRC32C>{checksum}</ChecksumCRC32C>");
        let number = self.parts.len() + 1;
        let checksum = part.checksum.clone().map(element).unwrap_or_default();
        self.size += part.body.bytes.len() as u64;
        let mut request = part.into_request("UploadPart", self.key);
        request.query = vec![("partNumber", number.to_string()), ("uploadId", self.id.clone())];
        let reply = self.client.send(&request).await?;
        let tag = xml::escape(reply.fetched.field("etag").unwrap_or_default());
        self.parts
            .push(format!("<Part>{checksum}<ETag>{tag}</ETag><PartNumber>{number}</PartNumber></Part>"));
        Ok(())
    }

    async fn complete(&self) -> Result<(), Failure> {
        let document = format!(
            "<CompleteMultipartUpload xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">{}</CompleteMultipartUpload>",
            self.parts.concat()
        );
        let expected = Expected::Document("CompleteMultipartUploadResult");
        let mut request = Request::new("CompleteMultipartUpload", Method::Post, self.key, expected);
        request.query.push(("uploadId", self.id.clone()));
        request.body = Some(Body::signed("application/xml", document.into()));
        request.is_slow = true;
        match self.client.send(&request).await {
            // Either an attempt whose response was lost has completed the upload, or it has been aborted.
            Err(failure) if failure.code == "NoSuchUpload" => match self.has_created_object().await? {
                true => Ok(()),
                false => Err(failure),
            },
            result => result.map(drop),
        }
    }

    async fn has_created_object(&self) -> Result<bool, Failure> {
        match self.client.send(&Request::get(self.key, Some(0..1))).await {
            Ok(reply) => Ok(reply.fetched.field(MARK_FIELD) == Some(&self.mark)
                && content_range(&reply.fetched).is_some_and(|(_, size)| size == self.size)),
            Err(failure) if failure.code == "NoSuchKey" => Ok(false),
            Err(failure) => Err(failure),
        }
    }
}

fn abort<'a>(key: &'a str, id: &str) -> Request<'a> {
    let query = vec![("uploadId", id.to_owned())];
    Request { query, ..Request::new("AbortMultipartUpload", Method::Delete, key, Expected::Nothing) }
}
