//! The options of a bucket of Google Cloud Storage. Aiven's plug-in: `GcsStorageConfig`.

use klamm_config::store::{GoogleCredentials, GoogleSettings};
use klamm_config::tls::Password;

use super::bucket::{KMS_KEY, endpoint, proxy};
use super::options::Options;

pub(super) const BUCKET: &str = "storage.gcs.bucket.name";
const ENDPOINT: &str = "storage.gcs.endpoint.url";
const CHUNK_SIZE: &str = "storage.gcs.resumable.upload.chunk.size";
const JSON: &str = "storage.gcs.credentials.json";
const PATH: &str = "storage.gcs.credentials.path";
const DEFAULT: &str = "storage.gcs.credentials.default";

pub(super) const NAMES: [&str; 6] = [BUCKET, ENDPOINT, CHUNK_SIZE, JSON, PATH, DEFAULT];

/// The settings of the bucket with this name.
pub(super) fn read(options: &mut Options<'_>, bucket: &str) -> GoogleSettings {
    options.check_at_most_one(&[JSON, PATH, DEFAULT]);
    let credentials = match (options.text(JSON), options.text(PATH), options.boolean(DEFAULT)) {
        (Some(json), ..) => GoogleCredentials::Json(Password::new(json)),
        (_, Some(path), _) => GoogleCredentials::File(path.into()),
        (.., Some(false)) => GoogleCredentials::Anonymous,
        _ => GoogleCredentials::ApplicationDefault,
    };
    let chunk_bytes = options.number(CHUNK_SIZE, 256 << 10, i32::MAX.into());
    GoogleSettings {
        bucket: bucket.to_owned(),
        endpoint: endpoint(options, ENDPOINT),
        // Klamm uses multipart uploads, whose parts cannot be as small as the chunks of resumable ones.
        part_bytes: chunk_bytes.map(|bytes| bytes.max(5 << 20) as usize),
        credentials,
        kms_key: options.text(KMS_KEY).map(str::to_owned),
        proxy: proxy(options),
    }
}
