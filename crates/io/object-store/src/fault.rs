//! Why a store cannot be set up, and why a step of a request has failed.

use std::fmt;

use klamm_http::client::FetchFault;
use klamm_store_requests::{StoreFault, StoreFaultKind};

/// `Display` is one line with the cause and the remedy, and without secrets.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SetupFault {
    /// A setting or a variable has a value that cannot be used.
    #[error("{what} cannot be used: {cause}")]
    Invalid {
        /// The variable, or what the setting means, such as "the bucket's name".
        what: String,
        cause: String,
    },
    /// No source of credentials is configured, or the chosen one is incomplete or not supported.
    #[error("no credentials for S3: {0}")]
    Credentials(String),
}

impl SetupFault {
    pub(crate) fn no_address(remedy: &str) -> SetupFault {
        SetupFault::invalid("the default address", format!("there is none; {remedy}"))
    }

    pub(crate) fn invalid(what: &str, cause: impl fmt::Display) -> SetupFault {
        SetupFault::Invalid { what: what.to_owned(), cause: cause.to_string() }
    }
}

/// A [`StoreFault`] without its location. Only `Unavailable` is worth another attempt.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{cause}")]
pub struct Failure {
    pub kind: StoreFaultKind,
    /// The code of the store's error response, such as `NoSuchKey`; else empty.
    pub code: String,
    pub cause: String,
}

impl Failure {
    pub fn new(kind: StoreFaultKind, cause: impl Into<String>) -> Failure {
        Failure { kind, code: String::new(), cause: cause.into() }
    }

    pub fn unavailable(cause: impl Into<String>) -> Failure {
        Failure::new(StoreFaultKind::Unavailable, cause)
    }

    pub fn refused(cause: impl Into<String>) -> Failure {
        Failure::new(StoreFaultKind::Refused, cause)
    }

    /// The bytes of an upload cannot be read.
    pub fn of_content(error: impl fmt::Display) -> Failure {
        Failure::new(StoreFaultKind::Content, format!("cannot read the local data of the upload: {error}"))
    }

    /// `server` has sent no usable response.
    pub fn of_fetch(server: &str, fault: &FetchFault) -> Failure {
        let cause = format!("request to {server} failed: {fault}");
        match fault {
            _ if fault.is_retriable() => Failure::unavailable(cause),
            FetchFault::Connection(_) => Failure::refused(format!(
                "{cause}; check the address, and name a private certificate authority in AWS_CA_BUNDLE"
            )),
            _ => Failure::refused(format!("{cause}; check the address, and any proxy in between")),
        }
    }

    /// Whether the store itself has said that the object does not exist. Status 404 alone may also mean a missing bucket
    /// or KMS key, or come from a proxy.
    pub fn is_missing_object(&self) -> bool {
        matches!(&*self.code, "NoSuchKey" | "BlobNotFound")
    }

    pub fn is_temporary(&self) -> bool {
        self.kind == StoreFaultKind::Unavailable
    }

    /// Adds text to the end of the cause.
    pub fn and(mut self, text: &str) -> Failure {
        self.cause.extend(["; ", text]);
        self
    }

    pub fn at(self, location: String) -> StoreFault {
        StoreFault { kind: self.kind, location, cause: self.cause }
    }
}
