//! The options of a bucket and its credentials. Aiven's plug-in: `S3StorageConfig`.

use klamm_config::store::{AssumedRole, CredentialSource, Encryption, S3Settings};

use super::bucket::{KMS_KEY, either, endpoint, proxy};
use super::options::Options;
use super::url::{REGION, is_name};

pub(super) const BUCKET: &str = "storage.s3.bucket.name";
pub(super) const S3_REGION: &str = "storage.s3.region";
const S3_ENDPOINT: &str = "storage.s3.endpoint.url";
const PATH_STYLE: &str = "storage.s3.path.style.access.enabled";
const PART_SIZE: &str = "storage.s3.multipart.upload.part.size";
const STORAGE_CLASS: &str = "storage.s3.storage.class";
const CALL_TIMEOUT: &str = "storage.s3.api.call.timeout";
const ATTEMPT_TIMEOUT: &str = "storage.s3.api.call.attempt.timeout";
const CERTIFICATE_CHECK: &str = "storage.aws.certificate.check.enabled";
const KEY_ID: &str = "storage.aws.access.key.id";
const SECRET_KEY: &str = "storage.aws.secret.access.key";
const SESSION_TOKEN: &str = "storage.aws.session.token";
const CREDENTIALS_FILE: &str = "storage.aws.credentials.file";
const PROVIDER: &str = "storage.aws.credentials.provider.class";
const SSE_ALGORITHM: &str = "klamm.sse.algorithm";
const ROLE: &str = "klamm.role.arn";
const SESSION_NAME: &str = "klamm.role.session.name";
const EXTERNAL_ID: &str = "klamm.role.external.id";

/// All options for S3. The last two select checksums of Amazon's SDK, and have no effect.
pub(super) const NAMES: [&str; 20] = [
    BUCKET,
    S3_REGION,
    S3_ENDPOINT,
    PATH_STYLE,
    PART_SIZE,
    STORAGE_CLASS,
    CALL_TIMEOUT,
    ATTEMPT_TIMEOUT,
    CERTIFICATE_CHECK,
    KEY_ID,
    SECRET_KEY,
    SESSION_TOKEN,
    CREDENTIALS_FILE,
    PROVIDER,
    SSE_ALGORITHM,
    ROLE,
    SESSION_NAME,
    EXTERNAL_ID,
    "storage.aws.checksum.check.enabled",
    "storage.s3.legacy.md5.plugin.enabled",
];

const STORAGE_CLASSES: [&str; 13] = [
    "STANDARD",
    "REDUCED_REDUNDANCY",
    "STANDARD_IA",
    "ONEZONE_IA",
    "INTELLIGENT_TIERING",
    "GLACIER",
    "DEEP_ARCHIVE",
    "OUTPOSTS",
    "GLACIER_IR",
    "SNOW",
    "EXPRESS_ONEZONE",
    "FSX_OPENZFS",
    "FSX_ONTAP",
];

/// The settings of the bucket with this name.
pub(super) fn read(options: &mut Options<'_>, bucket: &str) -> S3Settings {
    if options.boolean(CERTIFICATE_CHECK) == Some(false) {
        let advice =
            "remove the line, and add the authority of the service to the certificates of the system";
        options.refuse(CERTIFICATE_CHECK, "Klamm always checks the certificate of a store", advice);
    }
    if matches!(options.any_text(STORAGE_CLASS), Some("GLACIER" | "DEEP_ARCHIVE")) {
        options.refuse(STORAGE_CLASS, "consumers cannot read objects of this class", "use GLACIER_IR");
    }
    S3Settings {
        bucket: bucket.to_owned(),
        region: either(options, REGION, S3_REGION, is_name, "the name of a region, such as eu-west-1"),
        endpoint: endpoint(options, S3_ENDPOINT),
        is_path_style: options.boolean(PATH_STYLE),
        part_bytes: options.number(PART_SIZE, 5 << 20, i64::from(i32::MAX - 8)).map(|bytes| bytes as usize),
        storage_class: options.one_of(STORAGE_CLASS, &STORAGE_CLASSES).map(str::to_owned),
        call_timeout_ms: options.number(CALL_TIMEOUT, 1, i64::MAX).map(i64::unsigned_abs),
        attempt_timeout_ms: options.number(ATTEMPT_TIMEOUT, 1, i64::MAX).map(i64::unsigned_abs),
        credentials: credentials(options),
        role: role(options),
        encryption: encryption(options),
        proxy: proxy(options),
    }
}

/// As in the plug-in, at most one source may be set.
fn credentials(options: &mut Options<'_>) -> CredentialSource {
    options.check_at_most_one(&[KEY_ID, CREDENTIALS_FILE, PROVIDER]);
    options.check_needs(&[(KEY_ID, SECRET_KEY), (SECRET_KEY, KEY_ID)]);
    if let (Some(id), Some(secret)) = (options.text(KEY_ID), options.text(SECRET_KEY)) {
        return CredentialSource::Static {
            access_key_id: id.to_owned(),
            secret_access_key: secret.to_owned(),
            session_token: options.text(SESSION_TOKEN).map(str::to_owned),
        };
    }
    match options.text(CREDENTIALS_FILE) {
        Some(path) => CredentialSource::PropertiesFile(path.into()),
        None => provider(options),
    }
}

fn provider(options: &mut Options<'_>) -> CredentialSource {
    let Some(class) = options.text(PROVIDER) else { return CredentialSource::Chain };
    match class.strip_prefix("software.amazon.awssdk.auth.credentials.") {
        Some("DefaultCredentialsProvider") => CredentialSource::Chain,
        Some("EnvironmentVariableCredentialsProvider") => CredentialSource::Environment,
        Some("WebIdentityTokenFileCredentialsProvider") => CredentialSource::WebIdentity,
        Some("ProfileCredentialsProvider") => CredentialSource::Profile,
        Some("ContainerCredentialsProvider") => CredentialSource::Container,
        Some("InstanceProfileCredentialsProvider") => CredentialSource::Instance,
        _ => {
            let advice = "remove the line, and provide credentials by settings, AWS_* variables, a file, a web identity \
                          or a role";
            options.refuse(PROVIDER, "it is a Java class that Klamm does not have", advice);
            CredentialSource::Chain
        }
    }
}

fn role(options: &mut Options<'_>) -> Option<AssumedRole> {
    options.check_needs(&[(SESSION_NAME, ROLE), (EXTERNAL_ID, ROLE)]);
    let [arn, session_name, external_id] =
        [ROLE, SESSION_NAME, EXTERNAL_ID].map(|name| options.text(name).map(str::to_owned));
    Some(AssumedRole { arn: arn?, session_name, external_id, duration_seconds: None })
}

/// A key alone selects `aws:kms`.
fn encryption(options: &mut Options<'_>) -> Option<Encryption> {
    let key = options.text(KMS_KEY);
    let algorithm = options.one_of(SSE_ALGORITHM, &Encryption::ALGORITHMS).or(key.and(Some("aws:kms")))?;
    if algorithm == "AES256" && key.is_some() {
        options.contradict(KMS_KEY, &options.full_name(SSE_ALGORITHM));
    }
    Some(Encryption { algorithm: algorithm.to_owned(), kms_key_id: key.map(str::to_owned) })
}
