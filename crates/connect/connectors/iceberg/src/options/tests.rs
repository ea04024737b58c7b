//! The rules of the settings.

use klamm_config::store::{AzureCredentials, Backend, CredentialSource};

use super::*;
use crate::settings::SETTINGS;

const BASE: [(&str, &str); 3] = [
    ("iceberg.catalog.type", "rest"),
    ("iceberg.catalog.uri", "http://127.0.0.1:1/"),
    ("iceberg.tables", "a.b"),
];

fn settings(pairs: &[(&str, &str)]) -> Settings {
    Settings::of(SETTINGS, &[&BASE, pairs].concat()).ok().unwrap()
}

fn properties(pairs: &[(&str, &str)]) -> Properties {
    pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
}

#[test]
fn each_refusal_names_what_to_set_instead() {
    assert_eq!(problems(&settings(&[])), []);
    for (name, value, expected) in [
        ("iceberg.catalog.catalog-impl", "org.apache.iceberg.aws.glue.GlueCatalog", "rest.signing-name=glue"),
        ("iceberg.catalog.type", "hive", "iceberg.catalog.type=rest"),
        ("iceberg.catalog.uri", "", "URL of the REST catalog"),
        ("iceberg.catalog.header.a b", "c", "valid header field"),
        ("iceberg.catalog.s3.access-key-id", "id", "s3.secret-access-key"),
        ("iceberg.hadoop.fs.s3a.endpoint", "x", "iceberg.catalog.s3.endpoint"),
        ("iceberg.tables.id-columns", "id", "default-id-columns"),
        ("iceberg.catalog.table-override.format-version", "1", "versions 2 and 3"),
        ("iceberg.tables", "orders", "NAMESPACE.TABLE"),
        ("iceberg.tables.dynamic-enabled", "true", "set either"),
        ("iceberg.tables.route-field", "type", "iceberg.table.a.b.route-regex"),
        ("iceberg.table.a.b.route-regex", "x", "iceberg.tables.route-field"),
        ("iceberg.table.b.id-columns", "id", "lacks this table"),
        ("iceberg.table.a.b.id-column", "id", "id-columns"),
        ("iceberg.tables.default-partition-by", "bucket(16,id)", "bucket(COLUMN,N)"),
        ("iceberg.tables.write-props.write.format.default", "orc", "only parquet"),
        ("iceberg.tables.auto-create-props.format-version", "1", "versions 2 and 3"),
    ] {
        let found = problems(&settings(&[(name, value)]));
        assert!(found.len() == 1 && found[0].message.contains(expected), "{name}: {found:?}");
    }
}

#[test]
fn id_columns_without_upserts_cause_a_warning() {
    let ids = ("iceberg.tables.default-id-columns", "id");
    assert!(warnings(&settings(&[ids]))[0].message.contains("upsert-mode-enabled"));
    assert_eq!(warnings(&settings(&[ids, ("iceberg.tables.cdc-field", "_cdc.op")])), []);
}

#[test]
fn the_settings_of_a_table_replace_the_defaults() {
    let settings = settings(&[
        ("iceberg.tables.default-partition-by", "other"),
        ("iceberg.tables.default-id-columns", " a , b, "),
        ("iceberg.table.a.b.partition-by", " region, Days( at ) ,bucket(id, 16),"),
    ]);
    let table = TableOptions::new(TableName::parse("a.b").unwrap(), &settings);
    let fields: Vec<_> = table.partition_by.iter().map(|it| (&*it.column, &*it.transform)).collect();
    assert_eq!(fields, [("region", "identity"), ("at", "day"), ("id", "bucket[16]")]);
    assert_eq!(table.id_columns, ["a", "b"]);
    assert_eq!(table.branch, "main");
}

#[test]
fn a_name_cannot_leave_its_namespace() {
    for text in ["a", "a.", ".a", "a..b", "a.b/c", "a.b\\c", "a\u{1f}b.c"] {
        assert!(TableName::parse(text).is_err(), "{text}");
    }
    let name = TableName::parse("a.b.c d").unwrap();
    assert_eq!((name.namespace(), name.table()), (vec!["a", "b"], "c d"));
}

#[test]
fn a_location_selects_its_store() {
    for text in ["/a/b", "file:/a/b", "file:///a/b"] {
        assert_eq!(Location::parse(text), Location { scheme: "file", authority: "", key: "a/b" });
    }
    let given = properties(&[
        ("s3.access-key-id", "id"),
        ("s3.secret-access-key", "secret"),
        ("adls.sas-token.lake.dfs.core.windows.net", "sig=1"),
    ]);
    let Ok(Backend::S3(s3)) = backend(&Location::parse("s3a://bucket/key"), &given) else { panic!() };
    assert!(s3.bucket == "bucket" && matches!(s3.credentials, CredentialSource::Static { .. }));
    let location = Location::parse("abfss://box@lake.dfs.core.windows.net/key");
    let Ok(Backend::Azure(azure)) = backend(&location, &given) else { panic!() };
    assert_eq!(azure.endpoint.as_deref(), Some("https://lake.blob.core.windows.net"));
    assert!(azure.container == "box" && matches!(azure.credentials, Some(AzureCredentials::SasToken(_))));
    assert!(backend(&Location::parse("hdfs://host/key"), &given).unwrap_err().contains("hdfs"));
    let signing = properties(&[("s3.remote-signing-enabled", "true")]);
    assert!(
        backend(&Location::parse("s3://bucket/key"), &signing).unwrap_err().contains("vended-credentials")
    );
}
