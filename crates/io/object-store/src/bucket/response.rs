//! Sorts out errors, and passes other responses to the library in the form that it accepts.

use http::header::{CONTENT_LENGTH, CONTENT_RANGE};
use klamm_http::client::Fetched;
use object_store::client::HttpResponse;

use super::request::Expected;
use crate::fault::Failure;
use crate::xml::Element;

/// The code of the failure for a range that begins after the object's last byte.
pub const BEYOND_END: &str = "InvalidRange";

pub enum Rejected {
    /// The store has sent an error.
    Error(Fetched),
    /// The response lacks what was expected.
    Unexpected(Failure),
}

pub fn check(fetched: Fetched, expected: &Expected) -> Result<HttpResponse, Rejected> {
    let unexpected = |failure| Err(Rejected::Unexpected(failure));
    let beyond_end = || Failure { code: BEYOND_END.to_owned(), ..Failure::refused("the range is empty") };
    let len = fetched.body.len() as u64;
    // The library requires the length, which a chunked response lacks.
    let mut response = http::Response::builder().status(fetched.status).header(CONTENT_LENGTH, len);
    match (expected, fetched.status) {
        (Expected::Range(_), 416) => return unexpected(beyond_end()),
        (_, 300..) => return Err(Rejected::Error(fetched)),
        // CompleteMultipartUpload sends its status before it knows the result.
        (Expected::Document, _) if Element::parse(&fetched.body).is_some_and(|root| root.name == "Error") => {
            return Err(Rejected::Error(fetched));
        }
        (Expected::Object, _) if !is_whole(&fetched) => {
            return unexpected(Failure::unavailable("the response may not be the whole object"));
        }
        // HTTP allows the whole object instead of a range, but the library does not.
        (Expected::Range(range), _) if is_whole(&fetched) && range.start == 0 && len <= range.end => {
            let Some(last) = len.checked_sub(1) else { return unexpected(beyond_end()) };
            response = response.status(206).header(CONTENT_RANGE, format!("bytes 0-{last}/{len}"));
        }
        (Expected::Range(_), status) if fetched.field("content-range").is_none() => {
            let failure = Failure::refused(format!("the response has status {status} and no Content-Range"));
            return unexpected(failure.and("the store and any proxy in between must support ranges"));
        }
        // Azurite sends an empty range instead of status 416.
        (Expected::Range(range), _) if object_size(&fetched).is_some_and(|size| size <= range.start) => {
            return unexpected(beyond_end());
        }
        // Some services send a range with status 200.
        (Expected::Range(_), _) => response = response.status(206),
        _ => {}
    }
    // The library would refuse an object to which another program has given metadata outside ASCII.
    // It also insists on one form of the time, which nothing here uses.
    response = response.header("last-modified", "Thu, 01 Jan 1970 00:00:00 GMT");
    let is_replaced = |name: &str| matches!(name, "content-length" | "last-modified");
    for (name, value) in fetched.fields.iter().filter(|(name, value)| !is_replaced(name) && value.is_ascii())
    {
        response = response.header(name, value);
    }
    response
        .body(fetched.body.into())
        .or_else(|_| unexpected(Failure::unavailable("the response has a malformed field")))
}

/// A body that ends with its connection may have been cut.
fn is_whole(fetched: &Fetched) -> bool {
    let has_end = fetched.field("content-length").or(fetched.field("transfer-encoding")).is_some();
    fetched.status == 200 && has_end && fetched.field("content-range").is_none()
}

fn object_size(fetched: &Fetched) -> Option<u64> {
    fetched.field("content-range")?.rsplit_once('/')?.1.parse().ok()
}
