//! Turns an error response of S3 into a failure with a remedy. Only its code, message and request id are quoted: other
//! elements repeat the session token.

use klamm_http::client::Fetched;

use super::request::Request;
use crate::credentials::Keys;
use crate::fault::Failure;
use crate::text::quote;
use crate::xml::Element;

/// Codes with a status below 500 after which another attempt may succeed. The last five mean damage on the way.
const TEMPORARY_CODES: [&str; 9] = [
    "SlowDown",
    "RequestTimeout",
    "OperationAborted",
    "ConditionalRequestConflict",
    "IncompleteBody",
    "BadDigest",
    "XAmzContentSHA256Mismatch",
    "XAmzContentChecksumMismatch",
    "ClientDisconnected",
];

/// Codes that other credentials may avoid, whatever the status is.
const CREDENTIAL_CODES: [&str; 4] =
    ["ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired"];

/// Codes inside a response with status 200 that another attempt would get again.
const FINAL_CODES: [&str; 5] =
    ["NoSuchUpload", "InvalidPart", "InvalidPartOrder", "EntityTooSmall", "AccessDenied"];

pub struct Refusal {
    status: u16,
    code: String,
    message: String,
    request_id: Option<String>,
    /// The bucket's region, if the response names it.
    region: Option<String>,
}

impl Refusal {
    /// `keys` have signed the request.
    pub fn new(fetched: &Fetched, keys: &Keys) -> Refusal {
        let error = Element::parse(&fetched.body).filter(|root| root.name == "Error").unwrap_or_default();
        // A short secret may be a part of a name by chance.
        let name = |text: Option<&str>| text.map(|text| quote(text, &[]));
        Refusal {
            status: fetched.status,
            code: name(error.text("Code")).unwrap_or_default(),
            message: quote(error.text("Message").unwrap_or_default(), &keys.secrets()),
            request_id: name(fetched.field("x-amz-request-id")),
            region: name(fetched.field("x-amz-bucket-region").or(error.text("Region"))),
        }
    }

    /// Whether other credentials may succeed.
    pub fn concerns_credentials(&self) -> bool {
        matches!(self.status, 401 | 403) || CREDENTIAL_CODES.contains(&self.code.as_str())
    }

    /// `region` is that of the request, and `source` the origin of its credentials.
    pub fn failure(self, request: &Request<'_>, region: &str, source: &str) -> Failure {
        let mut cause = format!("{} has failed with status {}", request.operation, self.status);
        if !self.code.is_empty() {
            cause += &format!(" {}: {}", self.code, self.message);
        }
        cause.extend(self.request_id.iter().map(|id| format!(" (request {id})")));
        let failure = match (self.is_temporary(), self.remedy(request, region, source)) {
            (true, _) => Failure::unavailable(cause),
            (false, Some(remedy)) => Failure::refused(cause).and(&remedy),
            (false, None) => Failure::refused(cause),
        };
        Failure { code: self.code, ..failure }
    }

    fn is_temporary(&self) -> bool {
        match self.status {
            ..300 => !FINAL_CODES.contains(&self.code.as_str()),
            501 => false,
            408 | 429 | 500.. => true,
            _ => TEMPORARY_CODES.contains(&self.code.as_str()),
        }
    }

    fn remedy(&self, request: &Request<'_>, region: &str, source: &str) -> Option<String> {
        if let (Some(right), 300..=400) = (self.region.as_ref().filter(|right| *right != region), self.status)
        {
            return Some(format!(
                "the bucket is in the region {right}, not in {region}: set the region to {right}"
            ));
        }
        Some(match (self.code.as_str(), self.status) {
            ("NoSuchBucket", _) => "create the bucket, or correct its name".to_owned(),
            ("RequestTimeTooSkewed", _) => {
                "synchronize the clocks of this machine and of the store".to_owned()
            }
            ("InvalidAccessKeyId", _) => format!("check the access key's id from {source}, and the endpoint"),
            ("SignatureDoesNotMatch", _) => {
                format!("check the secret access key from {source}, and that no proxy changes requests")
            }
            (code, _) if CREDENTIAL_CODES.contains(&code) => format!("renew the credentials from {source}"),
            ("InvalidObjectState", _) => {
                "restore the object, and let no lifecycle rule archive segments".to_owned()
            }
            ("InvalidStorageClass", _) => "choose a storage class that the store has".to_owned(),
            (_, 401 | 403) => format!("the credentials from {source} need {}", rights(request.operation)),
            (_, 300..=399) | ("" | "AuthorizationHeaderMalformed", _) => {
                format!(
                    "check the endpoint, the region {region}, and whether the store needs path-style access"
                )
            }
            _ => return None,
        })
    }
}

fn rights(operation: &str) -> &'static str {
    match operation {
        "GetObject" => {
            "s3:GetObject, and s3:ListBucket, without which a missing object gives 403 instead of 404"
        }
        "DeleteObject" => "s3:DeleteObject",
        "ListObjectsV2" => "s3:ListBucket",
        "ListMultipartUploads" => "s3:ListBucketMultipartUploads",
        "AbortMultipartUpload" => "s3:AbortMultipartUpload",
        _ => "s3:PutObject, and the right to use the bucket's KMS key if it has one",
    }
}
