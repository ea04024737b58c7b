//! Reads an object or a range of it.

use std::ops::Range;

use bytes::Bytes;
use object_store::{Attributes, GetOptions};

use super::client::Client;
use super::request::Request;
use super::response::BEYOND_END;
use super::transport::{PATH, incomplete};
use crate::fault::Failure;

#[derive(Default)]
pub struct Download {
    pub bytes: Bytes,
    /// Size of the whole object.
    pub size: u64,
    pub attributes: Attributes,
}

/// `range` is not empty. If it begins after the object's end, all fields of the result are empty.
pub async fn get(client: &Client, key: &str, range: Option<Range<u64>>) -> Result<Download, Failure> {
    let request = Request::get(key, range);
    let options = GetOptions::new().with_range(request.range());
    match client.call(request, || attempt(client, options.clone())).await {
        Err(failure) if failure.code == BEYOND_END => Ok(Download::default()),
        result => result,
    }
}

async fn attempt(client: &Client, options: GetOptions) -> object_store::Result<Download> {
    let mut found = client.provider.objects.get_opts(&PATH, options).await?;
    let size = found.meta.size;
    let announced = found.range.end - found.range.start;
    let attributes = std::mem::take(&mut found.attributes);
    let bytes = found.bytes().await?;
    // The library compares the announced range with the requested one, but not with the body.
    if bytes.len() as u64 != announced {
        return Err(incomplete(format!("the response has {} bytes instead of {announced}", bytes.len())));
    }
    Ok(Download { bytes, size, attributes })
}
