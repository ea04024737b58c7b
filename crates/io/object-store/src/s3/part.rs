//! The bytes of one request of an upload, and what protects them: a CRC-32C, or the signature if the store knows no
//! checksums.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use bytes::Bytes;
use klamm_http::Method;

use super::request::{Body, Expected, Request};
use crate::environment::Environment;
use crate::fault::{Failure, SetupFault};

pub const CONTENT_TYPE: &str = "application/octet-stream";
const VARIABLE: &str = "AWS_REQUEST_CHECKSUM_CALCULATION";

/// Whether uploads carry checksums.
pub struct Checksums(AtomicBool);

/// The same for all parts of an upload.
#[derive(Clone, Copy)]
pub struct Protection {
    pub has_checksum: bool,
    pub is_encrypted: bool,
}

pub struct Part {
    pub body: Body,
    /// CRC-32C, big-endian, in base64.
    pub checksum: Option<String>,
}

impl Checksums {
    pub fn new(environment: &Environment) -> Result<Checksums, SetupFault> {
        match environment.variable(VARIABLE).map(str::to_ascii_lowercase).as_deref() {
            None | Some("when_supported") => Ok(Checksums(true.into())),
            Some("when_required") => Ok(Checksums(false.into())),
            Some(_) => Err(SetupFault::invalid(VARIABLE, "it must be when_supported or when_required")),
        }
    }

    pub fn are_sent(&self) -> bool {
        self.0.load(Relaxed)
    }

    /// Stops sending checksums if the failure says that the store does not know them. It then becomes a temporary one.
    pub fn learn(&self, failure: Failure) -> Failure {
        let names_checksum = failure.cause.to_ascii_lowercase().contains("x-amz-checksum-");
        if !names_checksum || !matches!(&*failure.code, "NotImplemented" | "InvalidArgument") {
            return failure;
        }
        self.0.store(false, Relaxed);
        Failure::unavailable(failure.cause).and(&format!(
            "further uploads are signed instead of carrying a checksum; set {VARIABLE}=when_required to begin with that"
        ))
    }
}

impl Part {
    /// With TLS and a checksum, the signature need not cover the bytes, which saves their SHA-256.
    pub fn new(bytes: Bytes, Protection { has_checksum, is_encrypted }: Protection) -> Part {
        let checksum =
            has_checksum.then(|| klamm_base::base64::encode(&crc_fast::crc32_iscsi(&bytes).to_be_bytes()));
        let body = match is_encrypted && has_checksum {
            true => Body { content_type: CONTENT_TYPE, bytes, hash: "UNSIGNED-PAYLOAD".to_owned() },
            false => Body::signed(CONTENT_TYPE, bytes),
        };
        Part { body, checksum }
    }

    pub fn into_request<'a>(self, operation: &'static str, key: &'a str) -> Request<'a> {
        let fields = Vec::from_iter(self.checksum.map(|checksum| ("x-amz-checksum-crc32c", checksum)));
        Request { fields, body: Some(self.body), ..Request::new(operation, Method::Put, key, Expected::Tag) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_without_a_checksum_are_signed_also_over_tls() {
        let part = Part::new("123456789".into(), Protection { has_checksum: false, is_encrypted: true });
        assert!(part.checksum.is_none() && part.body.hash.starts_with("15e2b0d3c33891eb"));
    }
}
