//! The bytes of one request of an upload, and what protects them: a checksum, or the signature if the store knows none.
//!
//! The library's checksums are not used. It has them only for S3, where older services do not know CRC-64, and it would
//! compute SHA-256 on the thread that also serves reads.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use bytes::Bytes;
use klamm_base::base64;
use md5::{Digest as _, Md5};
use ring::digest::{Digest, SHA256, digest};

use super::request::{Expected, Request};
use crate::fault::Failure;
use crate::providers::s3::CHECKSUM_VARIABLE;
use crate::providers::{Checksum, Dialect, Provider};

/// Whether the store has refused checksums.
#[derive(Default)]
pub struct Checksums(AtomicBool);

/// The same for all parts of an upload.
#[derive(Clone, Copy)]
pub struct Protection {
    pub checksum: Option<Checksum>,
    is_signed: bool,
}

pub struct Part {
    pub bytes: Bytes,
    /// CRC-32C, big-endian, in base64.
    pub crc32c: Option<String>,
    /// In base64.
    md5: Option<String>,
    sha256: Option<Digest>,
}

impl Protection {
    /// With TLS and a checksum, the signature for S3 need not cover the bytes, which saves their SHA-256.
    fn new(dialect: Dialect, checksum: Option<Checksum>, has_tls: bool) -> Protection {
        Protection { checksum, is_signed: dialect == Dialect::S3 && !(has_tls && checksum.is_some()) }
    }
}

impl Checksums {
    /// The protection of the next upload.
    pub fn protection(&self, provider: &Provider) -> Protection {
        let checksum = provider.checksum.filter(|_| !self.0.load(Relaxed));
        Protection::new(provider.dialect, checksum, provider.base.starts_with("https:"))
    }

    /// Stops sending checksums if the failure says that the store does not know them. It then becomes a temporary one.
    pub fn learn(&self, failure: Failure) -> Failure {
        let names_checksum = failure.cause.to_ascii_lowercase().contains("x-amz-checksum-");
        if !names_checksum || !matches!(&*failure.code, "NotImplemented" | "InvalidArgument") {
            return failure;
        }
        self.0.store(true, Relaxed);
        Failure::unavailable(failure.cause).and(&format!(
            "further uploads are signed instead of carrying a checksum; set {CHECKSUM_VARIABLE}=when_required to begin with that"
        ))
    }
}

impl Part {
    pub fn new(bytes: Bytes, Protection { checksum, is_signed }: Protection) -> Part {
        Part {
            crc32c: (checksum == Some(Checksum::Crc32c))
                .then(|| base64::encode(&crc_fast::crc32_iscsi(&bytes).to_be_bytes())),
            md5: (checksum == Some(Checksum::Md5)).then(|| base64::encode(&Md5::digest(&bytes))),
            sha256: is_signed.then(|| digest(&SHA256, &bytes)),
            bytes,
        }
    }

    pub fn request(&self, operation: &'static str, key: &str) -> Request {
        let mut request = Request::new(operation, key, Expected::Nothing);
        request.fields.extend(self.crc32c.clone().map(|checksum| ("x-amz-checksum-crc32c", checksum)));
        request.fields.extend(self.md5.clone().map(|checksum| ("content-md5", checksum)));
        Request { upload_bytes: self.bytes.len() as u64, sha256: self.sha256, ..request }
    }
}

/// Adds the CRC-32C of each part to the library's document for CompleteMultipartUpload, where S3 requires them again.
pub fn with_checksums(document: &str, checksums: &[String]) -> String {
    let mut checksums = checksums.iter();
    let pieces = document.split_inclusive("<Part>").map(|piece| match checksums.next() {
        Some(checksum) => format!("{piece}<ChecksumCRC32C>{checksum}</ChecksumCRC32C>"),
        None => piece.to_owned(),
    });
    pieces.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_without_a_checksum_are_signed_also_over_tls() {
        let part = Part::new("123456789".into(), Protection::new(Dialect::S3, None, true));
        assert!(
            part.crc32c.is_none()
                && crate::text::hex(part.sha256.expect("signed").as_ref()).starts_with("15e2b0d3c33891eb")
        );
    }
}
