//! Turns an error response into a failure with a remedy. Only its code, message and request id are quoted: other
//! elements repeat the session token.

use klamm_http::client::Fetched;

use super::request::Request;
use crate::fault::Failure;
use crate::providers::Dialect;
use crate::text::quote;
use crate::xml::Element;

/// Codes with a status below 500 after which another attempt may succeed. The last six mean damage on the way.
const TEMPORARY_CODES: [&str; 10] = [
    "SlowDown",
    "RequestTimeout",
    "OperationAborted",
    "ConditionalRequestConflict",
    "IncompleteBody",
    "BadDigest",
    "Md5Mismatch",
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

const REQUEST_IDS: [&str; 3] = ["x-amz-request-id", "x-guploader-uploadid", "x-ms-request-id"];

pub struct Refusal {
    dialect: Dialect,
    status: u16,
    code: String,
    message: String,
    request_id: Option<String>,
    /// The bucket's region, if the response names it.
    region: Option<String>,
}

impl Refusal {
    /// `secrets` are those of the request.
    pub fn new(fetched: &Fetched, dialect: Dialect, secrets: &[String]) -> Refusal {
        let secrets = Vec::from_iter(secrets.iter().map(String::as_str));
        let error = Element::parse(&fetched.body).filter(|root| root.name == "Error").unwrap_or_default();
        // A short secret may be a part of a name by chance.
        let name = |text: Option<&str>| text.map(|text| quote(text, &[]));
        Refusal {
            dialect,
            status: fetched.status,
            code: name(error.text("Code").or(fetched.field("x-ms-error-code"))).unwrap_or_default(),
            message: quote(error.text("Message").unwrap_or_default(), &secrets),
            request_id: name(REQUEST_IDS.into_iter().find_map(|field| fetched.field(field))),
            region: name(fetched.field("x-amz-bucket-region").or(error.text("Region"))),
        }
    }

    /// Whether other credentials may succeed.
    pub fn concerns_credentials(&self) -> bool {
        matches!(self.status, 401 | 403) || CREDENTIAL_CODES.contains(&self.code.as_str())
    }

    /// `region` is that of a request to S3, and `source` the origin of its credentials.
    pub fn failure(self, request: &Request, region: Option<&str>, source: &str) -> Failure {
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

    fn remedy(&self, request: &Request, region: Option<&str>, source: &str) -> Option<String> {
        if let (Some(right), Some(region), 300..=400) = (&self.region, region, self.status)
            && right != region
        {
            return Some(format!(
                "the bucket is in the region {right}, not in {region}: set the region to {right}"
            ));
        }
        Some(match (self.code.as_str(), self.status) {
            ("NoSuchBucket", _) => "create the bucket, or correct its name".to_owned(),
            ("ContainerNotFound", _) => "create the container, or correct its name".to_owned(),
            ("AuthenticationFailed" | "AuthenticationRequired" | "InvalidAuthenticationInfo", _) => {
                format!("check the credentials from {source}, their expiry, and this machine's clock")
            }
            (code, _) if code.to_ascii_lowercase().contains("kms") => {
                "check that the KMS key exists and is enabled, and that the credentials may use it".to_owned()
            }
            (_, 407) => "check the user and the password for the proxy".to_owned(),
            ("RequestTimeTooSkewed", _) => {
                "synchronize the clocks of this machine and of the store".to_owned()
            }
            ("InvalidAccessKeyId", _) => format!("check the access key's id from {source}, and the endpoint"),
            ("SignatureDoesNotMatch", _) => {
                format!("check the secret access key from {source}, and that no proxy changes requests")
            }
            (code, _) if CREDENTIAL_CODES.contains(&code) => format!("renew the credentials from {source}"),
            ("InvalidObjectState" | "BlobArchived", _) => {
                "restore the object, and let no lifecycle rule archive segments".to_owned()
            }
            ("InvalidStorageClass", _) => "choose a storage class that the store has".to_owned(),
            (_, 401 | 403) => {
                format!("the credentials from {source} need {}", rights(self.dialect, request.operation))
            }
            (_, 300..=399) | ("" | "AuthorizationHeaderMalformed", _) => match region {
                Some(region) => format!(
                    "check the endpoint, the region {region}, and whether the store needs path-style access"
                ),
                None => "check the endpoint".to_owned(),
            },
            _ => return None,
        })
    }
}

fn rights(dialect: Dialect, operation: &str) -> &'static str {
    match operation {
        _ if dialect == Dialect::Google => "the role Storage Object User",
        _ if dialect == Dialect::Azure => {
            "the role Storage Blob Data Contributor, or a valid key, or a SAS with the permissions rwdl"
        }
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
