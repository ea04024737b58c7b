//! Lists objects and unfinished uploads, page by page. The keys of objects are requested percent-encoded, because XML
//! cannot carry all characters. Those of uploads are not: Ceph would encode them without saying so.
//!
//! The library's listings are not used. They fail at a key with two slashes in a row, drop slashes at the ends of keys,
//! take a truncated page without a token for the last one, and omit a blob whose name equals the prefix.

use http::Method;

use super::client::Client;
use super::request::{Expected, Request};
use super::transport::{incomplete, send_own};
use crate::fault::Failure;
use crate::object::Listed;
use crate::providers::Dialect;
use crate::xml::Element;

/// The pages of one listing.
struct Pages {
    operation: &'static str,
    /// The name of each page's root element.
    root: &'static str,
    query: Vec<(&'static str, String)>,
    /// For each parameter that selects the next page, the element that has its value.
    markers: &'static [(&'static str, &'static str)],
    has_ended: bool,
}

pub async fn objects(client: &Client, prefix: &str) -> Result<Vec<Listed>, Failure> {
    if client.provider.dialect == Dialect::Azure {
        return blobs(client, prefix).await;
    }
    let markers = &[("continuation-token", "NextContinuationToken")];
    let query = [("list-type", "2"), ("encoding-type", "url"), ("prefix", prefix)];
    let mut pages = Pages::new("ListObjectsV2", "ListBucketResult", &query, markers);
    let mut listed = Vec::new();
    while let Some(page) = pages.next(client).await? {
        for object in page.all("Contents") {
            let size = object.text("Size").and_then(|size| size.trim().parse().ok());
            let (key, size) = key(&page, object, "Key").zip(size).ok_or_else(|| malformed("an object"))?;
            listed.push(Listed { key, size });
        }
    }
    Ok(listed)
}

async fn blobs(client: &Client, prefix: &str) -> Result<Vec<Listed>, Failure> {
    let mut query = vec![("restype", "container"), ("comp", "list"), ("maxresults", "1000")];
    query.extend((!prefix.is_empty()).then_some(("prefix", prefix)));
    let mut pages = Pages::new("ListBlobs", "EnumerationResults", &query, &[("marker", "NextMarker")]);
    let mut listed = Vec::new();
    while let Some(page) = pages.next(client).await? {
        for blob in page.all("Blobs").flat_map(|blobs| blobs.all("Blob")) {
            let property = |name| blob.child("Properties")?.text(name);
            // An account with a hierarchical namespace also lists its directories.
            if property("ResourceType") != Some("directory") {
                let size = property("Content-Length").and_then(|size| size.parse().ok());
                let (key, size) = blob.text("Name").zip(size).ok_or_else(|| malformed("a blob"))?;
                listed.push(Listed { key: key.to_owned(), size });
            }
        }
    }
    Ok(listed)
}

/// The ids of the unfinished uploads of exactly this key.
pub async fn uploads(client: &Client, wanted: &str) -> Result<Vec<String>, Failure> {
    let markers = &[("key-marker", "NextKeyMarker"), ("upload-id-marker", "NextUploadIdMarker")];
    let query = [("uploads", ""), ("prefix", wanted)];
    let mut pages = Pages::new("ListMultipartUploads", "ListMultipartUploadsResult", &query, markers);
    let mut ids = Vec::new();
    while let Some(page) = pages.next(client).await? {
        for upload in page.all("Upload") {
            let found = key(&page, upload, "Key").zip(upload.text("UploadId"));
            let (key, id) = found.ok_or_else(|| malformed("an upload"))?;
            ids.extend((key == wanted).then(|| id.to_owned()));
        }
    }
    Ok(ids)
}

impl Pages {
    fn new(
        operation: &'static str,
        root: &'static str,
        query: &[(&'static str, &str)],
        markers: &'static [(&'static str, &'static str)],
    ) -> Pages {
        let query = query.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
        Pages { operation, root, query, markers, has_ended: false }
    }

    async fn attempt(&self) -> object_store::Result<Element> {
        let page = Element::parse(&send_own(Method::GET).await?).filter(|page| page.name == self.root);
        page.ok_or_else(|| incomplete(format!("the response is not a complete {}", self.root)))
    }

    async fn next(&mut self, client: &Client) -> Result<Option<Element>, Failure> {
        if self.has_ended {
            return Ok(None);
        }
        let request = Request::new(self.operation, "", Expected::Document);
        let request = Request { query: self.query.clone(), is_slow: true, ..request };
        let page = client.call(request, || self.attempt()).await?;
        self.has_ended = match client.provider.dialect {
            Dialect::Azure => page.text("NextMarker").is_none(),
            Dialect::S3 | Dialect::Google => page.text("IsTruncated").map(str::trim) != Some("true"),
        };
        let before = self.query.clone();
        for (parameter, element) in self.markers {
            let value = match *parameter {
                "key-marker" => key(&page, &page, element),
                _ => page.text(element).map(str::to_owned),
            };
            if let Some(value) = value {
                self.query.retain(|(name, _)| name != parameter);
                self.query.push((parameter, value));
            }
        }
        // The same page would be requested for ever.
        if !self.has_ended && self.query == before {
            return Err(malformed("the marker of the next page"));
        }
        Ok(Some(page))
    }
}

/// The key in a child of `parent`. Some services ignore the request to encode it.
fn key(page: &Element, parent: &Element, name: &str) -> Option<String> {
    let text = parent.text(name)?;
    match page.text("EncodingType") {
        Some("url") => klamm_base::percent::decode(&text.replace('+', " ")),
        _ => Some(text.to_owned()),
    }
}

fn malformed(part: &str) -> Failure {
    Failure::refused(format!(
        "{part} in the listing is malformed; check that the endpoint is that of a compatible store"
    ))
}
