//! `klamm.remote.storage.url` and its companions.

use klamm_config::store::CredentialSource;
use klamm_settings::environment::properties_of_variables;
use klamm_settings::remote::{ChunkCompression, LayoutSettings, store_of_url};

use super::*;

fn layout(key_prefix: &str) -> LayoutSettings {
    LayoutSettings::Aiven {
        key_prefix: key_prefix.into(),
        chunk_bytes: 4 << 20,
        compression: ChunkCompression::Never,
    }
}

#[test]
fn a_url_selects_a_store() {
    let bucket = || Backend::S3(Box::new(S3Settings { bucket: "my.b-1".into(), ..S3Settings::default() }));
    for (url, prefix, backend) in [
        ("s3://my.b-1", "", bucket()),
        ("s3://my.b-1/", "", bucket()),
        ("s3://my.b-1/a", "a/", bucket()),
        (" s3://my.b-1/a/b/ ", "a/b/", bucket()),
        ("file:///data-remote", "", Backend::Directory("/data-remote".into())),
        ("/data/../100%", "", Backend::Directory("/data/../100%".into())),
    ] {
        let expected = StoreSettings { layout: layout(prefix), backend };
        assert_eq!(store(&[&format!("klamm.remote.storage.url={url}")]), expected);
        assert_eq!(store_of_url(url), Ok(expected));
    }
}

#[test]
fn other_urls_are_refused() {
    let urls = "archive ./a gs:// az://a//b ftp://a file://a/b file:///a%20b https://a/b s3:// s3:///a s3://.. s3://a//b s3://a/../b \
                s3://a/b?region=c s3://a:9000/b";
    for url in urls.split(' ') {
        assert_refused(
            "",
            &[(&format!("klamm.remote.storage.url={url}"), "klamm.remote.storage.url must be ")],
        );
        assert!(store_of_url(url).is_err(), "{url}");
    }
    assert!(store_of_url("").is_err());
}

#[test]
fn a_url_enables_tiered_storage_unless_it_is_empty() {
    let described = settings(&[URL]).describe_broker();
    let switch = described.iter().find(|entry| entry.name == "remote.log.storage.system.enable");
    assert_eq!(switch.and_then(|entry| entry.value.as_deref()), Some("true"));
    assert!(!settings(&["klamm.remote.storage.url="]).remote.is_enabled);
}

#[test]
fn options_of_the_plug_in_may_add_to_the_url_and_repeat_it() {
    let repeated = "rsm.config.key.prefix=prod/\nklamm.remote.storage.region=eu-north-1";
    assert_eq!(store(&[URL, AIVEN, repeated]), store(&[AIVEN, repeated]));
    assert_eq!(settings(&[URL, AIVEN, repeated]).without_effect, [""; 0]);
    assert_eq!(
        store(&["klamm.remote.storage.url=/a\nrsm.config.storage.root=/a/\nrsm.config.key.prefix=b"]).layout,
        layout("b")
    );
}

#[test]
fn contradictions_are_refused_with_both_names() {
    for line in [
        "remote.log.storage.system.enable=false",
        "remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
        "rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage",
        "rsm.config.storage.s3.bucket.name=other",
        "rsm.config.storage.root=/a",
        "rsm.config.key.prefix=prod",
    ] {
        let name = line.split('=').next().expect("a name");
        assert_refused(URL, &[(line, name), (line, " contradicts klamm.remote.storage.url")]);
    }
    let cases = [
        ("klamm.remote.storage.region=a", "klamm.remote.storage.region contradicts"),
        ("rsm.config.storage.s3.bucket.name=a", "bucket.name contradicts"),
        ("klamm.remote.storage.url=/data/remote", "/data/remote, is in the log directory /data"),
    ];
    assert_refused("klamm.remote.storage.url=/a", &cases);
    assert_refused(
        AIVEN,
        &[("klamm.remote.storage.region=a", "s3.region contradicts klamm.remote.storage.region")],
    );
    assert_refused(CONTROLLER, &[(&format!("{URL}remote.log.storage.system.enable=false"), "contradicts")]);
}

#[test]
fn variables_reach_all_settings() {
    let variables = [
        ("KAFKA_KLAMM_REMOTE_STORAGE_URL", "s3://archive"),
        ("KAFKA_KLAMM_REMOTE_STORAGE_ENDPOINT", "https://[::1]:9000"),
        ("KAFKA_KLAMM_REMOTE_STORAGE_REGION", "auto"),
        ("KAFKA_RSM_CONFIG_STORAGE_S3_PATH_STYLE_ACCESS_ENABLED", "false"),
        ("KAFKA_RSM_CONFIG_STORAGE_AWS_CREDENTIALS_FILE", "/keys"),
        ("KAFKA_RLMM_CONFIG_REMOTE_LOG_METADATA_TOPIC_NUM_PARTITIONS", "5"),
    ];
    let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let overrides = Vec::from_iter(properties_of_variables(&variables).expect("valid variables"));
    let settings = Settings::from_properties(&file(&[]), &overrides).expect("valid settings");
    let expected = S3Settings {
        bucket: "archive".into(),
        region: Some("auto".into()),
        endpoint: Some("https://[::1]:9000".into()),
        is_path_style: Some(false),
        credentials: CredentialSource::PropertiesFile("/keys".into()),
        ..S3Settings::default()
    };
    assert_eq!(settings.remote.store.map(|store| store.backend), Some(Backend::S3(Box::new(expected))));
    assert_eq!(settings.internal_topics.remote_log_metadata.num_partitions, 5);
    assert_eq!((settings.unknown, settings.without_effect), (vec![], vec![]));
}
