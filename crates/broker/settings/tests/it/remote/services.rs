//! Google and Azure, and the options for encryption, roles and proxies.

use klamm_config::store::{
    AssumedRole, AzureCredentials, AzureSettings, Encryption, GoogleCredentials, GoogleSettings, Proxy,
    ProxyAccess,
};
use klamm_config::tls::Password;

use super::*;

const GOOGLE: &str = "klamm.remote.storage.url=gs://archive/prod";
const AZURE: &str = "klamm.remote.storage.url=az://archive/prod";

/// Turns options that are separated by white space into lines with the prefix.
fn options(text: &str) -> String {
    text.split_whitespace().map(|option| format!("rsm.config.{option}\n")).collect()
}

#[track_caller]
fn assert_backend(url: &str, text: &str, expected: &Backend) {
    let lines = options(text);
    for base in [url, AIVEN] {
        assert_eq!(&store(&[base, &lines]).backend, expected);
    }
    let settings = settings(&[url, &lines]);
    assert_eq!(settings.without_effect, [""; 0]);
    assert!(!format!("{settings:?} {:?}", settings.describe_broker()).contains("s3cr3t"));
}

#[test]
fn short_urls_select_the_service_and_keep_the_layout() {
    for (url, root) in [(GOOGLE, "gs://archive/"), (AZURE, "az://archive/")] {
        assert_eq!(store(&[url]).backend.root(), root);
        assert_eq!(store(&[url]).layout, store(&[URL]).layout);
        assert_refused(url, &[("klamm.remote.storage.region=a", "region contradicts")]);
    }
}

#[test]
fn the_options_for_google_are_honoured() {
    let text = "storage.backend.class=io.aiven.kafka.tieredstorage.storage.gcs.GcsStorage
        storage.gcs.bucket.name=archive storage.gcs.endpoint.url=http://store.invalid
        storage.gcs.resumable.upload.chunk.size=262144 klamm.sse.kms.key.id=key";
    for (option, credentials) in [
        ("json=s3cr3t", GoogleCredentials::Json(Password::new("s3cr3t"))),
        ("path=/key", GoogleCredentials::File("/key".into())),
        ("default=true", GoogleCredentials::ApplicationDefault),
        ("default=false", GoogleCredentials::Anonymous),
    ] {
        let expected = GoogleSettings {
            bucket: "archive".into(),
            endpoint: Some("http://store.invalid".into()),
            part_bytes: Some(5 << 20),
            credentials,
            kms_key: Some("key".into()),
            proxy: None,
        };
        assert_backend(
            GOOGLE,
            &format!("{text} storage.gcs.credentials.{option}"),
            &Backend::Google(Box::new(expected)),
        );
    }
}

#[test]
fn the_options_for_azure_are_honoured() {
    let text = "storage.backend.class=io.aiven.kafka.tieredstorage.storage.azure.AzureBlobStorage
        storage.azure.container.name=archive storage.azure.endpoint.url=http://store.invalid
        storage.azure.account.name=shop storage.azure.sas.token=s3cr3t storage.azure.upload.block.size=102400
        klamm.sse.scope=scope storage.proxy.host=proxy storage.proxy.port=1080
        storage.proxy.username=user storage.proxy.password=s3cr3t";
    let access = ProxyAccess { is_socks5: true, login: Some(("user".into(), Password::new("s3cr3t"))) };
    let expected = AzureSettings {
        container: "archive".into(),
        account: Some("shop".into()),
        endpoint: Some("http://store.invalid".into()),
        block_bytes: Some(100 << 10),
        credentials: Some(AzureCredentials::SasToken(Password::new("s3cr3t"))),
        encryption_scope: Some("scope".into()),
        proxy: Some(Proxy { host: "proxy".into(), port: 1080, access }),
    };
    assert_backend(AZURE, text, &Backend::Azure(Box::new(expected)));
    let both = options("storage.azure.account.key=a storage.azure.sas.token=b");
    assert_eq!(settings(&[AZURE, &both]).without_effect, ["rsm.config.storage.azure.sas.token"]);
}

#[test]
fn s3_has_encryption_a_role_and_a_proxy() {
    let text =
        "klamm.sse.kms.key.id=key klamm.role.arn=arn klamm.role.session.name=s klamm.role.external.id=e
        storage.proxy.host=proxy storage.proxy.port=3128 klamm.proxy.protocol=http";
    let S3Settings { encryption, role, proxy, .. } = bucket(&[URL, &options(text)]);
    assert_eq!(encryption, Some(Encryption { algorithm: "aws:kms".into(), kms_key_id: Some("key".into()) }));
    assert_eq!(
        role,
        Some(AssumedRole {
            arn: "arn".into(),
            session_name: Some("s".into()),
            external_id: Some("e".into()),
            duration_seconds: None
        })
    );
    assert_eq!(proxy, Some(Proxy { host: "proxy".into(), port: 3128, access: ProxyAccess::default() }));
}

#[test]
fn incomplete_and_contradictory_options_are_refused() {
    for (url, text, expected) in [
        (URL, "klamm.sse.algorithm=AES256 klamm.sse.kms.key.id=a", "key.id contradicts"),
        (URL, "klamm.role.external.id=a", "needs rsm.config.klamm.role.arn"),
        (URL, "storage.proxy.host=a", "needs rsm.config.storage.proxy.port"),
        (GOOGLE, "klamm.role.arn=a", "klamm.role.arn is refused"),
        (GOOGLE, "storage.gcs.bucket.name=other", "bucket.name contradicts"),
        (GOOGLE, "storage.gcs.credential.path=a", "did you mean"),
        (GOOGLE, "storage.gcs.credentials.json=a storage.gcs.credentials.path=a", "path contradicts"),
        (AZURE, "klamm.sse.kms.key.id=a", "key.id is refused"),
        (AZURE, "storage.azure.connection.string=a storage.azure.account.key=a", "key contradicts"),
    ] {
        assert_refused(url, &[(&options(text), expected)]);
    }
}
