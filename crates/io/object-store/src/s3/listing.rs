//! Lists objects and unfinished uploads, page by page. The keys of objects are requested percent-encoded, because XML
//! cannot carry all characters. Those of uploads are not: Ceph would encode them without saying so.

use klamm_http::Method;

use super::client::Client;
use super::request::{Expected, Request};
use crate::fault::Failure;
use crate::object::Listed;
use crate::xml::Element;

/// The pages of one listing.
struct Pages {
    request: Request<'static>,
    /// For each parameter that selects the next page, the element that has its value.
    markers: &'static [(&'static str, &'static str)],
    has_ended: bool,
}

pub async fn objects(client: &Client, prefix: &str) -> Result<Vec<Listed>, Failure> {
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
        let request = Request::new(operation, Method::Get, "", Expected::Document(root));
        Pages { request: Request { query, is_slow: true, ..request }, markers, has_ended: false }
    }

    async fn next(&mut self, client: &Client) -> Result<Option<Element>, Failure> {
        if self.has_ended {
            return Ok(None);
        }
        let page = client.send(&self.request).await?.document;
        self.has_ended = page.text("IsTruncated").map(str::trim) != Some("true");
        let before = self.request.query.clone();
        for (parameter, element) in self.markers {
            let value = match *parameter {
                "key-marker" => key(&page, &page, element),
                _ => page.text(element).map(str::to_owned),
            };
            if let Some(value) = value {
                self.request.query.retain(|(name, _)| name != parameter);
                self.request.query.push((parameter, value));
            }
        }
        // The same page would be requested for ever.
        if !self.has_ended && self.request.query == before {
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
        "{part} in the listing is malformed; check that the store is compatible with S3"
    ))
}
