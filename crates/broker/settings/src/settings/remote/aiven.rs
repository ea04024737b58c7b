//! The options of Aiven's plug-in, also where they add to `klamm.remote.storage.url`.

use std::path::Path;

use klamm_config::nearest;
use klamm_config::store::Backend;

use super::options::{METADATA_PREFIX, Options, setting};
use super::store::{ChunkCompression, LayoutSettings, StoreSettings};
use super::url::{ENDPOINT, Place, REGION, Service, URL, is_name};
use super::{azure, bucket, google, s3};
use crate::fault::RemoteFault;

pub(super) const CLASS: &str = "io.aiven.kafka.tieredstorage.RemoteStorageManager";
const S3_CLASS: &str = "io.aiven.kafka.tieredstorage.storage.s3.S3Storage";
const GOOGLE_CLASS: &str = "io.aiven.kafka.tieredstorage.storage.gcs.GcsStorage";
const AZURE_CLASS: &str = "io.aiven.kafka.tieredstorage.storage.azure.AzureBlobStorage";
const DIRECTORY_CLASS: &str = "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage";

const BACKEND: &str = "storage.backend.class";
const ROOT: &str = "storage.root";
const KEY_PREFIX: &str = "key.prefix";
const CHUNK_SIZE: &str = "chunk.size";
const COMPRESSION: &str = "compression.enabled";
const HEURISTIC: &str = "compression.heuristic.enabled";
const ENCRYPTION: &str = "encryption.enabled";
const FORMAT: &str = "segment.format";
const UPLOAD_RATE: &str = "upload.rate.limit.bytes.per.second";

/// The options besides those for buckets. The last three have no effect.
const NAMES: [&str; 12] = [
    BACKEND,
    ROOT,
    KEY_PREFIX,
    CHUNK_SIZE,
    COMPRESSION,
    HEURISTIC,
    ENCRYPTION,
    FORMAT,
    UPLOAD_RATE,
    "custom.metadata.fields.include",
    "key.prefix.mask",
    "storage.overwrite.enabled",
];

/// Beginnings of options without effect: those of caches and metrics, and those that only refused features read.
const WITHOUT_EFFECT: [&str; 7] = [
    "encryption.key.",
    "fetch.chunk.cache.",
    "fetch.indexes.cache.",
    "fetch.manifest.cache.",
    "iceberg.",
    "metrics.",
    "structure.provider.",
];

/// The size that the plug-in recommends.
const CHUNK_BYTES: i64 = 4 << 20;
pub(super) const KEEP_KAFKA: &str = "keep Kafka on these brokers; if no topic is tiered yet, remove the line";

/// The store at `place`, or at the place that the options name.
pub(super) fn read(options: &mut Options<'_>, place: Option<Place<'_>>) -> Option<StoreSettings> {
    let layout = layout(options, place);
    let backend = match place {
        Some(place) => Some(backend_at(options, place)),
        None => backend(options),
    };
    if options.boolean(ENCRYPTION) == Some(true) {
        options.refuse(ENCRYPTION, "Klamm neither writes nor reads encrypted segments", KEEP_KAFKA);
    }
    if options.one_of(FORMAT, &["kafka", "iceberg"]) == Some("iceberg") {
        options.refuse(FORMAT, "Klamm neither writes nor reads Iceberg tables", KEEP_KAFKA);
    }
    refuse_unknown(options, backend.as_ref());
    Some(StoreSettings { layout, backend: backend? })
}

/// The plug-in's own limit for uploads, in bytes per second.
pub(super) fn upload_rate(options: &mut Options<'_>) -> Option<i64> {
    options.number(UPLOAD_RATE, 1 << 20, 1_000_000_000)
}

fn layout(options: &mut Options<'_>, place: Option<Place<'_>>) -> LayoutSettings {
    if place.is_none() {
        options.require(CHUNK_SIZE);
    }
    let chunk_bytes = options.number(CHUNK_SIZE, 1, i64::from(i32::MAX / 2)).unwrap_or(CHUNK_BYTES) as u32;
    let given = options.any_text(KEY_PREFIX);
    let key_prefix = match place {
        Some(Place::Bucket { prefix, .. }) if !prefix.is_empty() => format!("{prefix}/"),
        _ => given.unwrap_or_default().to_owned(),
    };
    if given.is_some_and(|given| given != key_prefix) {
        options.contradict(KEY_PREFIX, URL);
    }
    let compression = match [COMPRESSION, HEURISTIC].map(|name| options.boolean(name) == Some(true)) {
        [true, true] => ChunkCompression::Uncompressed,
        [true, false] => ChunkCompression::Always,
        [false, false] => ChunkCompression::Never,
        [false, true] => {
            options.need(HEURISTIC, &format!("{COMPRESSION}=true"));
            ChunkCompression::Never
        }
    };
    LayoutSettings::Aiven { key_prefix, chunk_bytes, compression }
}

/// The backend that the options name.
fn backend(options: &mut Options<'_>) -> Option<Backend> {
    options.require(BACKEND);
    let service = match options.text(BACKEND)? {
        S3_CLASS => Service::S3,
        GOOGLE_CLASS => Service::Google,
        AZURE_CLASS => Service::Azure,
        DIRECTORY_CLASS => {
            options.require(ROOT);
            return options.text(ROOT).map(|root| Backend::Directory(root.into()));
        }
        _ => {
            let advice = "keep Kafka on these brokers; if no topic is tiered yet, use the plug-in's S3Storage, \
                          GcsStorage, AzureBlobStorage or FileSystemStorage";
            options.refuse(BACKEND, "it is a Java class that Klamm does not have", advice);
            return None;
        }
    };
    let (_, option) = class_and_option(service);
    options.require(option);
    if matches!(service, Service::S3) && setting(options.file, REGION).is_none() {
        options.require(s3::S3_REGION);
    }
    let name = options.any_text(option).and_then(|name| {
        options.valid(option, Some(name).filter(|name| is_name(name)), "the name of a bucket")
    });
    Some(read_bucket(options, service, name.unwrap_or_default()))
}

/// The plug-in's class for a service, and the option that names the bucket.
fn class_and_option(service: Service) -> (&'static str, &'static str) {
    match service {
        Service::S3 => (S3_CLASS, s3::BUCKET),
        Service::Google => (GOOGLE_CLASS, google::BUCKET),
        Service::Azure => (AZURE_CLASS, azure::CONTAINER),
    }
}

fn read_bucket(options: &mut Options<'_>, service: Service, name: &str) -> Backend {
    match service {
        Service::S3 => Backend::S3(Box::new(s3::read(options, name))),
        Service::Google => Backend::Google(Box::new(google::read(options, name))),
        Service::Azure => Backend::Azure(Box::new(azure::read(options, name))),
    }
}

/// The backend of the URL. Options may repeat the place, but not name another one.
fn backend_at(options: &mut Options<'_>, place: Place<'_>) -> Backend {
    let ((class, option), value) = match place {
        Place::Bucket { service, name, .. } => (class_and_option(service), name),
        Place::Directory(path) => ((DIRECTORY_CLASS, ROOT), path),
    };
    let others = [s3::BUCKET, ROOT].into_iter().filter(|name| *name != option).map(|name| (name, None));
    for (name, expected) in [(BACKEND, Some(class)), (option, Some(value))].into_iter().chain(others) {
        // As paths, so that a slash at the end makes no difference.
        if options.any_text(name).is_some_and(|text| Some(Path::new(text)) != expected.map(Path::new)) {
            options.contradict(name, URL);
        }
    }
    let backend = match place {
        Place::Bucket { service, name, .. } => read_bucket(options, service, name),
        Place::Directory(path) => Backend::Directory(path.into()),
    };
    // A directory has no endpoint, and only S3 has regions.
    for name in [ENDPOINT, REGION] {
        if setting(options.file, name).is_some() && !options.used.iter().any(|used| used == name) {
            options.faults.push(RemoteFault::Contradiction { name: name.to_owned(), other: URL.to_owned() });
        }
    }
    backend
}

/// Whether the option is in a group that the backend does not read, so that a wrong name in it does no harm.
fn is_of_other_backend(name: &str, backend: Option<&Backend>) -> bool {
    let groups: &[&str] = match backend {
        Some(Backend::S3(_)) => &["storage.azure.", "storage.gcs."],
        Some(Backend::Google(_)) => &["storage.azure."],
        Some(Backend::Azure(_)) => &["storage.gcs."],
        Some(Backend::Directory(_)) | None => &["storage.azure.", "storage.gcs.", "storage.proxy."],
    };
    groups.iter().any(|start| name.starts_with(start))
}

fn refuse_unknown(options: &mut Options<'_>, backend: Option<&Backend>) {
    let known =
        || [&NAMES[..], &bucket::NAMES, &s3::NAMES, &google::NAMES, &azure::NAMES].concat().into_iter();
    // The two prefixes may overlap.
    let of_metadata =
        format!("{}remote.log.metadata.", setting(options.file, METADATA_PREFIX).unwrap_or_default());
    for name in options.unused() {
        let full_name = options.full_name(name);
        let is_harmless = known().any(|known| known == name)
            || WITHOUT_EFFECT.iter().any(|start| name.starts_with(start))
            || is_of_other_backend(name, backend)
            || full_name.starts_with(&of_metadata);
        if !is_harmless {
            let meant = nearest(name, known()).map(|meant| options.full_name(meant));
            options.used.push(full_name.clone());
            options.faults.push(RemoteFault::Unknown { name: full_name, meant });
        } else if name.starts_with("klamm.") && backend.is_some() {
            // The operator relies on the key or the role, so a note in the log is not enough.
            options.refuse(name, "this kind of store does not have it", "remove the line");
        }
    }
}
