//! The settings of an object store: a directory, or a bucket and its credentials.

use std::path::PathBuf;

/// The service that keeps the objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Backend {
    /// Keys are paths below this directory.
    Directory(PathBuf),
    S3(Box<S3Settings>),
}

/// A bucket. What is `None` comes from the environment, or has a default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct S3Settings {
    pub bucket: String,
    pub region: Option<String>,
    /// URL of another service than Amazon's.
    pub endpoint: Option<String>,
    /// Whether the bucket is part of the path instead of the host name.
    pub is_path_style: Option<bool>,
    /// Size of the parts of large uploads, at least 5 MiB.
    pub part_bytes: Option<usize>,
    pub storage_class: Option<String>,
    /// Maximum time of a request with all its attempts.
    pub call_timeout_ms: Option<u64>,
    /// Maximum time of one attempt.
    pub attempt_timeout_ms: Option<u64>,
    pub credentials: CredentialSource,
}

/// Where the credentials for a bucket come from.
#[derive(Clone, Default, PartialEq, Eq)]
pub enum CredentialSource {
    /// The first of the sources below that is configured, in the order of Amazon's SDK for Java.
    #[default]
    Chain,
    Static {
        access_key_id: String,
        secret_access_key: String,
        session_token: Option<String>,
    },
    /// A properties file of Aiven's plug-in, which is read again when it changes.
    PropertiesFile(PathBuf),
    Environment,
    WebIdentity,
    /// `~/.aws/credentials` and `~/.aws/config`
    Profile,
    Container,
    Instance,
}

/// Omits the secrets.
impl std::fmt::Debug for CredentialSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "CredentialSource({:?})", std::mem::discriminant(self))
    }
}
