//! Logins at the catalog, and what its responses may choose.

use klamm_connect_api::FailureKind;
use serde_json::json;

use crate::harness::{Lake, numbered, with_lake};

/// The fields `Authorization` of the requests whose paths begin like this, without repetitions.
fn authorizations(lake: &Lake, start: &str) -> Vec<String> {
    let state = lake.state.borrow();
    let matching = state.requests.iter().filter(|(head, _)| head.path.starts_with(start));
    let mut all: Vec<_> = matching.map(|(head, _)| head.field("authorization")).collect();
    all.dedup();
    all
}

#[test]
fn a_token_that_the_catalog_has_forgotten_is_replaced() {
    with_lake(async |lake| {
        lake.state.borrow_mut().token = Some("first".to_owned());
        let mut task = lake
            .task(&[("iceberg.catalog.credential", "id:a&b"), ("iceberg.catalog.header.Realm", "r")])
            .await;
        lake.state.borrow_mut().token = Some("second".to_owned());
        task.commit(numbered(0..1)).await.unwrap();
        assert_eq!(authorizations(lake, "/v1/lake"), ["Bearer first", "Bearer second"]);
        let (head, form) = lake.state.borrow().requests[0].clone();
        assert_eq!(form, "grant_type=client_credentials&client_id=id&client_secret=a%26b&scope=catalog");
        assert_eq!(head.field("realm"), "r");
        let failure = lake.try_task(&[("iceberg.catalog.token", "first")]).await.err().unwrap();
        assert!(
            failure.kind == FailureKind::Fatal && failure.message.contains("iceberg.catalog.token"),
            "{failure}"
        );
    });
}

#[test]
fn requests_are_signed_for_the_service_and_its_region() {
    with_lake(async |lake| {
        let settings = [
            ("iceberg.catalog.rest.sigv4-enabled", "true"),
            ("iceberg.catalog.rest.signing-name", "glue"),
            ("iceberg.catalog.rest.signing-region", "eu-west-1"),
            ("iceberg.catalog.rest.access-key-id", "KEY"),
            ("iceberg.catalog.rest.secret-access-key", "secret"),
        ];
        lake.task(&settings).await.commit(numbered(0..1)).await.unwrap();
        assert!(lake.metadata().location().ends_with("/database/orders"), "Glue needs a location");
        let all = authorizations(lake, "/v1");
        assert!(
            all.iter().all(|it| it.contains("Credential=KEY/") && it.contains("/eu-west-1/glue/")),
            "{all:?}"
        );
    });
}

#[test]
fn each_commit_uses_the_latest_credentials_from_the_catalog() {
    with_lake(async |lake| {
        lake.state.borrow_mut().warehouse = "s3://bucket".to_owned();
        let mut task = lake.task(&[("iceberg.catalog.client.region", "us-east-1")]).await;
        for (offset, key) in (0..).zip(["FIRST", "SECOND"]) {
            lake.state.borrow_mut().config = json!({
                "s3.endpoint": lake.url, "s3.path-style-access": "true", "s3.access-key-id": key, "s3.secret-access-key": "x",
            });
            lake.state.borrow_mut().requests.clear();
            task.commit(numbered(offset..offset + 1)).await.unwrap();
            let all = authorizations(lake, "/bucket");
            assert!(
                !all.is_empty() && all.iter().all(|it| it.contains(&format!("Credential={key}/"))),
                "{all:?}"
            );
        }
    });
}

#[test]
fn a_catalog_cannot_send_files_outside_the_allowed_folders() {
    with_lake(async |lake| {
        let outside = tempfile::tempdir().unwrap();
        let name = outside.path().file_name().unwrap();
        for warehouse in [outside.path().to_owned(), lake.folder.path().join("..").join(name)] {
            lake.state.borrow_mut().tables.clear();
            lake.state.borrow_mut().warehouse = warehouse.display().to_string();
            assert_eq!(
                lake.task(&[]).await.commit(numbered(0..1)).await.unwrap_err().kind,
                FailureKind::Fatal
            );
            assert_eq!(std::fs::read_dir(outside.path()).unwrap().count(), 0);
        }
    });
}
