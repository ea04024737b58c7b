//! Merges and expiry.

use iceberg::TableUpdate;
use iceberg::spec::{Literal, SnapshotReference, SnapshotRetention};
use klamm_connect_api::{SchemaAndValue, Sink};
use serde_json::json;

use crate::catalog::Trouble;
use crate::harness::{Lake, TABLE, UPSERTS, numbered, plain, record, records, with_lake};

const MAINTAINS: (&str, &str) = ("klamm.iceberg.maintenance", "auto");
const NO_HISTORY: (&str, &str) =
    ("iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms", "-1");

/// One commit for each of these offsets, without maintenance.
async fn commit_each(lake: &Lake, offsets: std::ops::Range<i64>, settings: &[(&str, &str)]) {
    let mut task = lake.task(settings).await;
    for offset in offsets {
        task.commit(numbered(offset..offset + 1)).await.unwrap();
    }
}

fn set_ref(lake: &Lake, name: &str, snapshot_id: i64, retention: SnapshotRetention) {
    let reference = SnapshotReference::new(snapshot_id, retention);
    let update = TableUpdate::SetSnapshotRef { ref_name: name.to_owned(), reference };
    lake.state.borrow_mut().update(TABLE, vec![update]).unwrap();
}

#[test]
fn manifests_are_merged_even_if_files_cannot_be() {
    with_lake(async |lake| {
        commit_each(lake, 0..101, &[NO_HISTORY, ("iceberg.tables.default-partition-by", "id")]).await;
        let mut task = lake.task(&[MAINTAINS]).await;
        for _ in 0..3 {
            task.maintain().await;
        }
        let metadata = lake.metadata();
        let (manifests, files) = lake.contents(metadata.current_snapshot().unwrap()).await;
        assert_eq!((manifests.len(), files.len(), metadata.snapshots().len()), (1, 101, 1));
        assert_eq!((lake.ids(TABLE).await, lake.orphans().await), ((0..101).collect(), 0));
    });
}

#[test]
fn tags_and_branches_keep_their_files() {
    with_lake(async |lake| {
        commit_each(lake, 0..12, &[NO_HISTORY]).await;
        let ids: Vec<i64> = lake.metadata().history().iter().map(|entry| entry.snapshot_id).collect();
        set_ref(lake, "tag", ids[2], SnapshotRetention::Tag { max_ref_age_ms: None });
        set_ref(lake, "old", ids[4], SnapshotRetention::Tag { max_ref_age_ms: Some(-1) });
        set_ref(lake, "branch", ids[7], SnapshotRetention::branch(Some(2), None, None));
        let mut task = lake.task(&[MAINTAINS]).await;
        task.maintain().await;
        assert_eq!(
            (lake.files().await.len(), lake.metadata().snapshots().len(), lake.orphans().await),
            (1, 4, 0)
        );
        for index in [2, 6, 7] {
            assert_eq!(lake.read(TABLE, Some(ids[index]), None).await.len(), index + 1);
        }
        assert_eq!(task.warnings(), "");
    });
}

#[test]
fn a_snapshot_that_was_rolled_back_takes_no_files_of_others_with_it() {
    with_lake(async |lake| {
        let mut task = lake.task(&UPSERTS).await;
        // Each commit replaces the only file, except for the fourth.
        for (offset, id) in (0..).zip([0, 0, 0, 1]) {
            task.commit(records(offset, &[json!({"id": id})])).await.unwrap();
        }
        let third = lake.metadata().history()[2].snapshot_id;
        set_ref(lake, "main", third, SnapshotRetention::branch(Some(10), None, None));
        task.commit(records(4, &[json!({"id": 0})])).await.unwrap();
        let age = [("history.expire.max-snapshot-age-ms".to_owned(), "-1".to_owned())].into();
        lake.state.borrow_mut().update(TABLE, vec![TableUpdate::SetProperties { updates: age }]).unwrap();
        lake.task(&[MAINTAINS]).await.maintain().await;
        assert_eq!((lake.metadata().snapshots().len(), lake.orphans().await), (4, 0));
    });
}

#[test]
fn other_tables_and_shared_files_are_left_alone() {
    for (property, files) in [("klamm.maintenance", 10), ("gc.enabled", 1)] {
        with_lake(async |lake| {
            let name = format!("iceberg.tables.auto-create-props.{property}");
            commit_each(lake, 0..10, &[NO_HISTORY, (&name, "false")]).await;
            lake.task(&[MAINTAINS]).await.maintain().await;
            assert!(lake.metadata().snapshots().len() >= 10);
            assert_eq!(lake.files().await.len(), files);
        });
    }
}

#[test]
fn a_merge_is_abandoned_if_one_of_its_rows_is_deleted_meanwhile() {
    with_lake(async |lake| {
        let mut task = lake.task(&UPSERTS).await;
        for first in (0..50).step_by(5) {
            task.commit(numbered(first..first + 5)).await.unwrap();
        }
        let tombstone = vec![record(0, 50, plain(&json!(7)), SchemaAndValue::NULL)];
        lake.trouble(Trouble::After(Box::pin(async move { task.commit(tombstone).await.unwrap() })));
        let mut maintainer = lake.task(&[MAINTAINS]).await;
        for files in [11, 1] {
            maintainer.maintain().await;
            assert_eq!(
                (lake.ids(TABLE).await.len(), lake.files().await.len(), lake.orphans().await),
                (49, files, 0)
            );
        }
    });
}

#[test]
fn merged_rows_keep_their_ids_and_get_the_current_columns() {
    with_lake(async |lake| {
        let mut task = lake.task(&[("iceberg.tables.auto-create-props.format-version", "3")]).await;
        let value = |id: i64| json!({"id": id, "all": [{"a": id}], "in": if id < 10 { json!({"a": 1}) } else { json!({"b": "x"}) }});
        for id in (0..20).step_by(2) {
            task.commit(records(id, &[value(id), value(id + 1)])).await.unwrap();
        }
        let before = lake.read(TABLE, None, Some(&["id", "_row_id"])).await;
        lake.task(&[MAINTAINS]).await.maintain().await;
        assert_eq!((lake.files().await.len(), lake.rows().await), (1, (0..20).map(value).collect()));
        assert_eq!(lake.read(TABLE, None, Some(&["id", "_row_id"])).await, before);
        assert_eq!(before[9]["_row_id"], 9);
    });
}

#[test]
fn a_damaged_file_stops_neither_the_records_nor_other_merges() {
    with_lake(async |lake| {
        commit_each(lake, 0..11, &[]).await;
        let file = &lake.files().await[3];
        std::fs::write(&file.file_path()["file://".len()..], vec![0; file.file_size_in_bytes() as usize])
            .unwrap();
        let mut task = lake.task(&[MAINTAINS]).await;
        task.maintain().await;
        task.maintain().await;
        task.sink.put(numbered(11..12)).await.unwrap();
        assert!(task.warnings().contains(file.file_path()), "{}", task.warnings());
        assert_eq!(lake.files().await.len(), 2);
    });
}

#[test]
fn a_partition_field_whose_name_avro_forbids_keeps_its_values() {
    with_lake(async |lake| {
        let fields = [json!({"id": 1, "name": "id", "type": "long", "required": true})];
        let spec = json!({"fields": [{"source-id": 1, "name": "_cdc.región", "transform": "truncate[100]"}]});
        let schema = json!({"type": "struct", "schema-id": 0, "fields": fields});
        lake.state
            .borrow_mut()
            .create("shop", json!({"name": "orders", "schema": schema, "partition-spec": spec}));
        commit_each(lake, 100..110, &[]).await;
        lake.task(&[("klamm.iceberg.maintenance", "true")]).await.maintain().await;
        let files = lake.files().await;
        assert_eq!((files.len(), files[0].partition().fields()), (1, &[Some(Literal::long(100))][..]));
    });
}

#[test]
fn files_of_a_dropped_partition_column_can_still_be_changed() {
    with_lake(async |lake| {
        let settings = [UPSERTS[0], UPSERTS[1], ("iceberg.tables.default-partition-by", "old")];
        let mut task = lake.task(&settings).await;
        task.commit(records(0, &[0, 1].map(|id| json!({"id": id, "old": "a"})))).await.unwrap();
        let id = lake.metadata().current_schema().field_by_name("id").unwrap().clone();
        let updates = json!([
            {"action": "add-spec", "spec": {"fields": []}},
            {"action": "set-default-spec", "spec-id": -1},
            {"action": "add-schema", "schema": {"type": "struct", "schema-id": 1, "fields": [id]}},
            {"action": "set-current-schema", "schema-id": -1},
        ]);
        lake.state.borrow_mut().update(TABLE, serde_json::from_value(updates).unwrap()).unwrap();
        lake.task(&UPSERTS).await.commit(records(2, &[0, 1].map(|id| json!({"id": id})))).await.unwrap();
        let metadata = lake.metadata();
        assert_eq!(
            metadata.current_snapshot().unwrap().summary().additional_properties["total-records"],
            "2"
        );
    });
}
