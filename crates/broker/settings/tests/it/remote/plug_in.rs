//! Stores that are selected by the name of a class.

use klamm_config::store::CredentialSource;
use klamm_settings::remote::{ChunkCompression, LayoutSettings, store_of_properties};

use super::*;

const DIRECTORY: &str = "
    rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage
    rsm.config.storage.root=/archive";
const LOCAL: &str = "
    remote.log.storage.system.enable=true
    remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage
    rsm.config.dir=/archive";
const KEYS: &str =
    "rsm.config.storage.aws.access.key.id=s3cr3t-id\nrsm.config.storage.aws.secret.access.key=s3cr3t";

#[test]
fn all_options_of_a_bucket_are_honoured() {
    let options = "
        rsm.config.key.prefix=prod-
        rsm.config.segment.format=kafka
        rsm.config.encryption.enabled=false
        rsm.config.compression.enabled=TRUE
        rsm.config.compression.heuristic.enabled=true
        rsm.config.storage.aws.certificate.check.enabled=true
        rsm.config.storage.aws.session.token=token
        rsm.config.storage.s3.endpoint.url=http://minio:9000
        rsm.config.storage.s3.path.style.access.enabled=true
        rsm.config.storage.s3.multipart.upload.part.size=5242880
        rsm.config.storage.s3.storage.class=STANDARD_IA
        rsm.config.storage.s3.api.call.timeout=9000
        rsm.config.storage.s3.api.call.attempt.timeout=3000";
    let bucket = S3Settings {
        bucket: "archive".into(),
        region: Some("eu-north-1".into()),
        endpoint: Some("http://minio:9000".into()),
        is_path_style: Some(true),
        part_bytes: Some(5 << 20),
        storage_class: Some("STANDARD_IA".into()),
        call_timeout_ms: Some(9000),
        attempt_timeout_ms: Some(3000),
        credentials: CredentialSource::Static {
            access_key_id: "s3cr3t-id".into(),
            secret_access_key: "s3cr3t".into(),
            session_token: Some("token".into()),
        },
        ..S3Settings::default()
    };
    let compression = ChunkCompression::Uncompressed;
    let layout = LayoutSettings::Aiven { key_prefix: "prod-".into(), chunk_bytes: 1 << 20, compression };
    let expected = StoreSettings { layout, backend: Backend::S3(Box::new(bucket)) };
    assert_eq!(store(&[AIVEN, KEYS, options]), expected);
    assert_eq!(settings(&[AIVEN, KEYS, options]).without_effect, [""; 0]);
    assert_eq!(store_of_properties(&properties(&[AIVEN, KEYS, options].join("\n"))), Ok(expected));
}

#[test]
fn harmless_options_are_reported() {
    let harmless = "
        remote.log.storage.manager.class.path=/opt/plugin/*
        remote.log.metadata.manager.listener.name=PLAINTEXT
        remote.log.index.file.cache.total.size.bytes=5
        rlmm.config.remote.log.metadata.common.client.security.protocol=SSL
        rsm.config.custom.metadata.fields.include=REMOTE_SIZE
        rsm.config.encryption.key.pair.id=a
        rsm.config.fetch.chunk.cache.class=io.aiven.kafka.tieredstorage.fetch.cache.DiskChunkCache
        rsm.config.fetch.indexes.cache.size=1
        rsm.config.fetch.manifest.cache.retention.ms=1
        rsm.config.iceberg.namespace=a
        rsm.config.key.prefix.mask=true
        rsm.config.metrics.recording.level=DEBUG
        rsm.config.storage.aws.checksum.check.enabled=true
        rsm.config.storage.aws.session.token=without-keys
        rsm.config.storage.gcs.bucket.name=a
        rsm.config.storage.root=/a
        rsm.config.storage.s3.legacy.md5.plugin.enabled=true";
    assert_eq!(store(&[AIVEN, harmless]), store(&[AIVEN]));
    assert_eq!(settings(&[AIVEN, harmless]).without_effect, Vec::from_iter(properties(harmless).into_keys()));
}

#[test]
fn unsupported_options_are_refused_with_their_names_and_a_remedy() {
    for line in [
        "remote.log.storage.manager.class.name=com.example.Store",
        "rsm.config.encryption.enabled=true",
        "rsm.config.segment.format=iceberg",
        "rsm.config.storage.backend.class=com.example.Backend",
        "rsm.config.storage.aws.certificate.check.enabled=false",
        "rsm.config.storage.aws.credentials.provider.class=com.example.DefaultCredentialsProvider",
        "rsm.config.klamm.sse.scope=of-azure",
    ] {
        assert_refused(
            AIVEN,
            &[(line, &format!("{} is refused: ", line.split('=').next().expect("a name")))],
        );
        let fault = store_of_properties(&file(&[AIVEN, line])).expect_err(line);
        assert!(fault.advice().is_some(), "{line}");
        assert_eq!(Settings::for_tool(&file(&[AIVEN, line])).expect(line).remote.store, None);
    }
}

#[test]
fn invalid_and_unknown_options_are_named() {
    let cases = [
        ("rsm.config.chunk.size=0", "rsm.config.chunk.size must be a number from 1 to 1073741823"),
        ("rsm.config.compression.enabled=yes", "rsm.config.compression.enabled must be true or false"),
        ("rsm.config.compression.heuristic.enabled=true", "needs rsm.config.compression.enabled=true"),
        ("rsm.config.segment.format=Iceberg", "must be one of kafka, iceberg"),
        ("rsm.config.upload.rate.limit.bytes.per.second=1000", "from 1048576 to 1000000000"),
        ("rsm.config.storage.s3.bucket.name=s3://archive", "bucket.name must be the name of a bucket"),
        ("rsm.config.storage.s3.region=", "rsm.config.storage.s3.region must be the name of a region"),
        ("rsm.config.storage.s3.endpoint.url=minio:9000", "endpoint.url must be http://HOST"),
        (
            "rsm.config.storage.s3.multipart.upload.part.size=5242879",
            "part.size must be a number from 5242880",
        ),
        ("rsm.config.storage.s3.storage.class=COLD", "storage.class must be one of STANDARD, "),
        ("rsm.config.storage.s3.storage.class=GLACIER", "consumers cannot read objects of this class"),
        (
            "rsm.config.key.prefx=a",
            "rsm.config.key.prefx is not a known setting of the store (did you mean rsm.config.key.prefix?)",
        ),
        ("rsm.config.storage.s3.kms.key=a", "rsm.config.storage.s3.kms.key is not a known setting"),
    ];
    assert_refused(AIVEN, &cases);
    let several = [AIVEN, "rsm.config.chunk.size=0\nrsm.config.encryption.enabled=true\nrsm.config.a=b"];
    assert_eq!(refusals(&file(&several)).len(), 3);
}

#[test]
fn missing_options_are_named() {
    for (texts, name) in [
        ([AIVEN, ""], "rsm.config.chunk.size"),
        ([AIVEN, ""], "rsm.config.storage.backend.class"),
        ([AIVEN, ""], "rsm.config.storage.s3.bucket.name"),
        ([AIVEN, ""], "rsm.config.storage.s3.region"),
        ([AIVEN, DIRECTORY], "rsm.config.storage.root"),
        ([LOCAL, ""], "rsm.config.dir"),
    ] {
        let mut file = file(&texts);
        file.remove(name);
        assert_eq!(
            refusals(&file),
            [format!("Missing required configuration \"{name}\" which has no default value.")]
        );
    }
    assert_refused("", &[("remote.log.storage.system.enable=true", "needs a store")]);
    assert!(store_of_properties(&Properties::new()).is_err());
}

#[test]
fn credentials_have_one_source() {
    let provider =
        "rsm.config.storage.aws.credentials.provider.class=software.amazon.awssdk.auth.credentials.";
    for (class, expected) in [
        ("Default", CredentialSource::Chain),
        ("EnvironmentVariable", CredentialSource::Environment),
        ("WebIdentityTokenFile", CredentialSource::WebIdentity),
        ("Profile", CredentialSource::Profile),
        ("Container", CredentialSource::Container),
        ("InstanceProfile", CredentialSource::Instance),
    ] {
        assert_eq!(bucket(&[AIVEN, &format!("{provider}{class}CredentialsProvider")]).credentials, expected);
    }
    let of_file = "rsm.config.storage.aws.credentials.file=/keys";
    assert_eq!(bucket(&[AIVEN, of_file]).credentials, CredentialSource::PropertiesFile("/keys".into()));
    let cases = [
        ("rsm.config.storage.aws.access.key.id=a", "needs rsm.config.storage.aws.secret.access.key"),
        ("rsm.config.storage.aws.secret.access.key=a", "needs rsm.config.storage.aws.access.key.id"),
        (
            &format!("{KEYS}\nrsm.config.storage.aws.secret.access.key="),
            "secret.access.key must be non-empty",
        ),
        (&format!("{KEYS}\n{of_file}"), "credentials.file contradicts rsm.config.storage.aws.access.key.id"),
        (&format!("{of_file}\n{provider}DefaultCredentialsProvider"), "provider.class contradicts"),
    ];
    assert_refused(AIVEN, &cases);
}

#[test]
fn secrets_are_neither_described_nor_printed() {
    let settings = settings(&[AIVEN, KEYS]);
    let text = format!("{settings:?} {:?}", settings.describe_broker());
    assert!(text.contains("rsm.config.storage.aws.secret.access.key") && !text.contains("s3cr3t"));
    for line in [
        "klamm.remote.storage.url=s3://id:s3cr3t@archive",
        "klamm.remote.storage.endpoint=https://id:s3cr3t@minio",
        "rsm.config.storage.aws.secret.acess.key=s3cr3t",
        "rsm.config.storage.proxy.password=s3cr3t",
    ] {
        let refused = refusals(&file(&[URL, line]));
        assert!(refused.len() == 1 && !refused[0].contains("s3cr3t"), "{refused:?}");
    }
}

#[test]
fn the_prefix_of_the_options_can_be_changed() {
    for prefix in ["tiered.", "remote.log."] {
        let moved = format!(
            "{}\nremote.log.storage.manager.impl.prefix={prefix}\nrsm.config.key.prefix=old
            remote.log.metadata.manager.impl.prefix={prefix}\n{prefix}remote.log.metadata.topic.min.isr=1",
            AIVEN.replace("rsm.config.", prefix)
        );
        assert_eq!(store(&[&moved]), store(&[AIVEN]));
        assert_eq!(settings(&[&moved]).without_effect, ["rsm.config.key.prefix"]);
    }
}

#[test]
fn both_plug_ins_can_use_a_directory() {
    let backend = Backend::Directory("/archive".into());
    let compression = ChunkCompression::Always;
    let layout = LayoutSettings::Aiven { key_prefix: String::new(), chunk_bytes: 1 << 20, compression };
    let expected = StoreSettings { layout, backend: backend.clone() };
    assert_eq!(store(&[AIVEN, DIRECTORY, "rsm.config.compression.enabled=true"]), expected);
    assert_eq!(store(&[LOCAL]), StoreSettings { layout: LayoutSettings::LocalTieredStorage, backend });
    let harmless = settings(&[LOCAL, "rsm.config.delete.on.close=true\nrsm.config.a=b"]).without_effect;
    assert_eq!(harmless, ["rsm.config.a", "rsm.config.delete.on.close"]);
    let cases = [
        ("rsm.config.delete.enable=false", "rsm.config.delete.enable is refused"),
        ("rsm.config.transferer.class=a.B", "rsm.config.transferer.class is refused"),
        ("rsm.config.dir=/data", "is in the log directory /data"),
    ];
    assert_refused(LOCAL, &cases);
}
