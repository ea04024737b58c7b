//! The settings of an object store: a directory, or a bucket and its credentials.

use std::path::PathBuf;

use crate::tls::Password;

/// The service that keeps the objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Backend {
    /// Keys are paths below this directory.
    Directory(PathBuf),
    S3(Box<S3Settings>),
    Google(Box<GoogleSettings>),
    Azure(Box<AzureSettings>),
}

impl Backend {
    /// The text before a key in messages, such as `s3://bucket/`.
    pub fn root(&self) -> String {
        match self {
            Backend::Directory(path) => path.join("").display().to_string(),
            Backend::S3(s3) => format!("s3://{}/", s3.bucket),
            Backend::Google(google) => format!("gs://{}/", google.bucket),
            Backend::Azure(azure) => format!("az://{}/", azure.container),
        }
    }
}

/// A bucket of S3. What is `None` comes from the environment, or has a default.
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
    /// A role that is assumed with the credentials. Its temporary keys then sign the requests.
    pub role: Option<AssumedRole>,
    /// Without it, the bucket's default encryption applies.
    pub encryption: Option<Encryption>,
    pub proxy: Option<Proxy>,
}

/// The parameters of the request AssumeRole.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AssumedRole {
    pub arn: String,
    pub session_name: Option<String>,
    pub external_id: Option<String>,
    pub duration_seconds: Option<u32>,
}

/// How S3 encrypts new objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Encryption {
    /// One of [`Encryption::ALGORITHMS`].
    pub algorithm: String,
    /// Without it, KMS uses the account's default key. `AES256` takes no key.
    pub kms_key_id: Option<String>,
}

impl Encryption {
    pub const ALGORITHMS: [&str; 3] = ["AES256", "aws:kms", "aws:kms:dsse"];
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

/// A bucket of Google Cloud Storage.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GoogleSettings {
    pub bucket: String,
    pub endpoint: Option<String>,
    /// Size of the parts of large uploads, at least 5 MiB.
    pub part_bytes: Option<usize>,
    pub credentials: GoogleCredentials,
    /// The resource name of the key in Cloud KMS that encrypts new objects.
    pub kms_key: Option<String>,
    pub proxy: Option<Proxy>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum GoogleCredentials {
    /// The file of `GOOGLE_APPLICATION_CREDENTIALS`, else that of `gcloud`, else the metadata server.
    #[default]
    ApplicationDefault,
    Json(Password),
    /// A file with JSON, which is read again while the process runs.
    File(PathBuf),
    Anonymous,
}

/// A container of Azure Blob Storage. What is `None` comes from the environment, or has a default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AzureSettings {
    pub container: String,
    pub account: Option<String>,
    /// The account's URL, without the container.
    pub endpoint: Option<String>,
    /// Size of the blocks of large uploads.
    pub block_bytes: Option<usize>,
    pub credentials: Option<AzureCredentials>,
    /// The encryption scope of new blobs, which selects a key in Key Vault.
    pub encryption_scope: Option<String>,
    pub proxy: Option<Proxy>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AzureCredentials {
    AccountKey(Password),
    /// A shared access signature, in the form of a URL's query.
    SasToken(Password),
    /// It also names the account or its URL.
    ConnectionString(Password),
}

/// A proxy for one store. It replaces the proxy of Java's options.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proxy {
    pub host: String,
    pub port: u16,
    pub access: ProxyAccess,
}

/// How a client talks to a proxy. The default is HTTP without a login.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProxyAccess {
    pub is_socks5: bool,
    /// The user and the password.
    pub login: Option<(String, Password)>,
}
