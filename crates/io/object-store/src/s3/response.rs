//! Checks that a response is what its request has asked for.

use std::ops::Range;

use bytes::Bytes;
use klamm_http::client::Fetched;

use super::request::Expected;
use crate::fault::Failure;
use crate::xml::Element;

/// A successful response.
pub struct Reply {
    pub fetched: Fetched,
    /// The body of [`Expected::Document`]; else empty.
    pub document: Element,
    /// Whether earlier attempts have failed, which may have taken effect all the same.
    pub is_repeated: bool,
}

pub enum Rejected {
    /// S3 has sent an error.
    Error(Fetched),
    /// The response claims success, but lacks what was expected.
    Unexpected(Failure),
}

pub fn check(mut fetched: Fetched, expected: &Expected) -> Result<Reply, Rejected> {
    let incomplete = |what: &str| Rejected::Unexpected(Failure::unavailable(format!("the response {what}")));
    let mut document = Element::default();
    match (expected, fetched.status) {
        (Expected::Range(_), 416) => fetched.body = Bytes::new(),
        (_, 300..) => return Err(Rejected::Error(fetched)),
        (Expected::Range(range), _) => check_range(&fetched, range).map_err(Rejected::Unexpected)?,
        (Expected::Object, _) if !is_whole(&fetched) => {
            return Err(incomplete("may not be the whole object"));
        }
        (Expected::Tag, _) if fetched.field("etag").is_none() => return Err(incomplete("has no ETag")),
        (Expected::Object | Expected::Tag | Expected::Nothing, _) => {}
        (Expected::Document(name), _) => match Element::parse(&fetched.body) {
            Some(root) if root.name == *name => document = root,
            // CompleteMultipartUpload sends its status before it knows the result.
            Some(root) if root.name == "Error" => return Err(Rejected::Error(fetched)),
            _ => return Err(incomplete(&format!("is not a complete {name}"))),
        },
    }
    Ok(Reply { fetched, document, is_repeated: false })
}

/// A body that ends with its connection may have been cut.
fn is_whole(fetched: &Fetched) -> bool {
    let has_end = fetched.field("content-length").or(fetched.field("transfer-encoding")).is_some();
    fetched.status == 200 && has_end && fetched.field("content-range").is_none()
}

fn check_range(fetched: &Fetched, wanted: &Range<u64>) -> Result<(), Failure> {
    let len = fetched.body.len() as u64;
    // HTTP allows the whole object instead of a range.
    if is_whole(fetched) && wanted.start == 0 && len <= wanted.end {
        return Ok(());
    }
    let Some((sent, size)) = content_range(fetched) else {
        let cause = format!("the response has status {} and no valid Content-Range", fetched.status);
        return Err(Failure::refused(cause).and("the store and any proxy in between must support ranges"));
    };
    match sent == (wanted.start..wanted.end.min(size)) && sent.end.checked_sub(sent.start) == Some(len) {
        true => Ok(()),
        false => Err(Failure::unavailable(format!(
            "the response has {len} bytes as the range from {} to {} of {size}, instead of the range from {} to {}",
            sent.start, sent.end, wanted.start, wanted.end
        ))),
    }
}

/// The range that a response contains, and the size of the object.
pub fn content_range(fetched: &Fetched) -> Option<(Range<u64>, u64)> {
    let (range, size) = fetched.field("content-range")?.strip_prefix("bytes ")?.split_once('/')?;
    let (first, last) = range.split_once('-')?;
    Some((first.parse().ok()?..last.parse::<u64>().ok()?.checked_add(1)?, size.parse().ok()?))
}
