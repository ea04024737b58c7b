//! Each record reaches its tables once, whatever happens to tasks, requests and topics.

use iceberg::TableUpdate;
use iceberg::spec::{SnapshotReference, SnapshotRetention};
use klamm_base::Uuid;
use klamm_connect_api::{FailureKind, SchemaAndValue, Sink, TopicPartition};
use serde_json::json;

use crate::catalog::Trouble;
use crate::harness::{TABLE, numbered, plain, record, records, with_lake};

#[test]
fn the_group_passes_a_record_only_when_the_table_has_it() {
    with_lake(async |lake| {
        let mut task = lake.task(&[]).await;
        task.sink.put(numbered(3..5)).await.unwrap();
        assert_eq!(task.flush(5).await, Some(3));
        task.sink.finish().await.unwrap();
        assert_eq!(task.flush(6).await, Some(6));
        assert!(task.context.progress.all()[0].contains("records until 1970-01-01T00:00:00.004Z"));
        let metrics = &task.context.metrics;
        assert_eq!(metrics.value("klamm_connect_iceberg_records_total", &[("table", TABLE)]), Some(2.0));
    });
}

#[test]
fn a_task_skips_what_the_table_has_and_warns_meanwhile() {
    with_lake(async |lake| {
        lake.task(&[]).await.commit(numbered(0..3)).await.unwrap();
        // Tables of all releases have the property in this form.
        let stored = format!(
            r#"{{"topic_id":"{}","starts":{{"0":0}},"offsets":{{"0":3}},"sequence_number":1}}"#,
            Uuid([1; 16])
        );
        assert_eq!(lake.metadata().properties()["klamm.offsets.sink.orders"], stored);
        let mut task = lake.task(&[]).await;
        task.commit(numbered(0..2)).await.unwrap();
        assert!(task.warnings().contains("before offset 3"));
        task.commit(numbered(2..5)).await.unwrap();
        assert_eq!((lake.ids(TABLE).await, task.warnings()), (vec![0, 1, 2, 3, 4], String::new()));
    });
}

#[test]
fn a_replaced_task_commits_nothing() {
    for is_during_request in [false, true] {
        with_lake(async |lake| {
            let mut paused = lake.task(&[]).await;
            paused.commit(numbered(0..1)).await.unwrap();
            paused.sink.put(numbered(1..4)).await.unwrap();
            let mut successor = lake.task(&[]).await;
            let takeover = Box::pin(async move { successor.commit(numbered(1..3)).await.unwrap() });
            if is_during_request {
                lake.trouble(Trouble::After(takeover))
            } else {
                takeover.await
            }
            let failure = paused.sink.finish().await.unwrap_err();
            assert!(
                failure.kind == FailureKind::Transient && failure.message.contains("another task"),
                "{failure}"
            );
            assert_eq!(paused.flush(4).await, None);
            assert_eq!((lake.ids(TABLE).await, lake.orphans().await), (vec![0, 1, 2], 0));
        });
    }
}

#[test]
fn tasks_with_different_partitions_both_commit() {
    with_lake(async |lake| {
        let mut first = lake.task(&[]).await;
        first.commit(numbered(0..1)).await.unwrap();
        let mut second = lake.task(&[]).await;
        let other = vec![record(1, 0, SchemaAndValue::NULL, plain(&json!({"id": 9})))];
        lake.trouble(Trouble::After(Box::pin(async move { second.commit(other).await.unwrap() })));
        first.commit(numbered(1..2)).await.unwrap();
        assert_eq!((lake.ids(TABLE).await, lake.orphans().await), (vec![0, 1, 9], 0));
        assert!(lake.metadata().properties()["klamm.offsets.sink.orders"].contains(r#"{"0":2,"1":1}"#));
    });
}

#[test]
fn a_commit_whose_response_is_lost_or_wrong_counts_once() {
    with_lake(async |lake| {
        let mut task = lake.task(&[]).await;
        let troubles = [Trouble::Lost(503), Trouble::Lost(409), Trouble::Failed(500), Trouble::Failed(409)];
        for (offset, trouble) in (0..).zip(troubles) {
            lake.trouble(trouble);
            task.commit(numbered(offset..offset + 1)).await.unwrap();
        }
        assert_eq!((lake.ids(TABLE).await, lake.orphans().await), (vec![0, 1, 2, 3], 0));
        lake.trouble(Trouble::Failed(403));
        let failure = task.commit(numbered(4..5)).await.unwrap_err();
        assert!(
            failure.kind == FailureKind::Fatal && failure.message.contains("table shop.orders: the catalog")
        );
    });
}

#[test]
fn a_topic_with_another_id_stops_until_the_user_says_what_it_is() {
    let id = Uuid([2; 16]).to_string();
    for (setting, expected) in [("new", vec![0, 0, 1, 1, 2]), ("copied", vec![0, 1, 2])] {
        with_lake(async |lake| {
            let mut running = lake.task(&[]).await;
            running.sink.put(numbered(0..2)).await.unwrap();
            lake.topic.id.set(1);
            let failure = running.commit(numbered(0..3)).await.unwrap_err();
            assert!(failure.kind == FailureKind::Fatal && failure.message.contains(&id), "{failure}");
            assert_eq!(lake.task(&[]).await.commit(numbered(0..3)).await, Err(failure));
            let setting = format!("klamm.iceberg.{setting}.topic.ids");
            for _ in 0..2 {
                lake.task(&[(&setting, &id)]).await.commit(numbered(0..3)).await.unwrap();
                assert_eq!(lake.ids(TABLE).await, expected);
            }
        });
    }
}

#[test]
fn a_partition_that_ends_before_the_tables_offset_stops() {
    with_lake(async |lake| {
        lake.task(&[]).await.commit(numbered(0..5)).await.unwrap();
        lake.topic.end.set(Some(3));
        let failure = lake.task(&[]).await.commit(numbered(2..3)).await.unwrap_err();
        assert!(
            failure.message.contains("remove the table's property klamm.offsets.sink.orders"),
            "{failure}"
        );
        let removal =
            TableUpdate::RemoveProperties { removals: vec!["klamm.offsets.sink.orders".to_owned()] };
        lake.state.borrow_mut().update(TABLE, vec![removal]).unwrap();
        lake.task(&[]).await.commit(numbered(2..3)).await.unwrap();
        assert_eq!(lake.ids(TABLE).await, [0, 1, 2, 2, 3, 4]);
    });
}

#[test]
fn each_of_several_tables_has_its_own_offsets() {
    with_lake(async |lake| {
        let routed = [
            ("iceberg.tables", "shop.a,shop.b"),
            ("iceberg.tables.route-field", "to.name"),
            ("iceberg.table.shop.a.route-regex", "a|both"),
            ("iceberg.table.shop.b.route-regex", "b|both"),
        ];
        let values: Vec<_> = (0..)
            .zip(["a", "both", "none", "b"])
            .map(|(id, to)| json!({"id": id, "to": {"name": to}}))
            .collect();
        lake.trouble(Trouble::None);
        lake.trouble(Trouble::Failed(403));
        lake.task(&routed).await.commit(records(0, &values)).await.unwrap_err();
        let mut task = lake.task(&routed).await;
        task.commit(records(0, &values)).await.unwrap();
        assert_eq!((lake.ids("shop.a").await, lake.ids("shop.b").await), (vec![0, 1], vec![1, 3]));
        assert!(task.warnings().contains("match no table"));
    });
}

#[test]
fn a_record_that_names_no_usable_table_is_a_bad_one() {
    with_lake(async |lake| {
        lake.task(&[]).await.commit(numbered(0..1)).await.unwrap();
        let dynamic = [
            ("iceberg.tables", ""),
            ("iceberg.tables.dynamic-enabled", "true"),
            ("iceberg.tables.route-field", "to"),
            ("iceberg.tables.auto-create-enabled", "false"),
            ("errors.tolerance", "all"),
        ];
        let values = [json!("Shop.Orders"), json!("shop.other"), json!("../a.b"), json!(null)]
            .map(|to| json!({"id": 1, "to": to}));
        lake.task(&dynamic).await.commit(records(1, &values)).await.unwrap();
        assert_eq!(lake.ids(TABLE).await, [0, 1]);
        let rejected = lake.rejected();
        assert!(
            ["auto-create-enabled", "NAMESPACE.TABLE", "no value"]
                .iter()
                .zip(&rejected)
                .all(|(part, it)| it.contains(part))
        );
        assert_eq!(rejected.len(), 3);
    });
}

#[test]
fn the_records_before_one_that_stops_the_task_are_committed() {
    with_lake(async |lake| {
        let values = [json!({"id": 0}), json!({"id": 1}), json!({"id": "two"}), json!({"id": 3})];
        let failure = lake.task(&[]).await.commit(records(0, &values)).await.unwrap_err();
        assert_eq!((failure.kind, lake.ids(TABLE).await), (FailureKind::BadRecord, vec![0, 1]));
        assert_eq!(lake.topic.memory.sink_offsets.borrow()[&TopicPartition::new("orders", 0)].offset, 2);
    });
}

#[test]
fn a_task_drops_the_records_of_lost_partitions_and_notices_a_replaced_table() {
    with_lake(async |lake| {
        let mut task = lake.task(&[]).await;
        task.commit(numbered(0..1)).await.unwrap();
        let mut other = lake.task(&[]).await;
        other.sink.put(numbered(1..2)).await.unwrap();
        assert!(other.sink.revoked(&[TopicPartition::new("orders", 0)]).await.is_err());
        lake.state.borrow_mut().tables.clear();
        lake.task(&[]).await.commit(numbered(0..1)).await.unwrap();
        assert!(
            task.commit(numbered(1..2)).await.unwrap_err().message.contains("dropped, renamed or replaced")
        );
    });
}

#[test]
fn a_branch_begins_at_main_and_leaves_it_alone() {
    with_lake(async |lake| {
        lake.task(&[]).await.commit(numbered(0..1)).await.unwrap();
        lake.task(&[("iceberg.tables.default-commit-branch", "audit")])
            .await
            .commit(numbered(1..2))
            .await
            .unwrap();
        let head = lake.metadata().snapshot_for_ref("audit").unwrap().snapshot_id();
        assert_eq!((lake.ids(TABLE).await.len(), lake.read(TABLE, Some(head), None).await.len()), (1, 2));
    });
}

#[test]
fn a_rollback_is_reported() {
    with_lake(async |lake| {
        let mut task = lake.task(&[]).await;
        task.commit(numbered(0..1)).await.unwrap();
        let first = lake.metadata().current_snapshot_id().unwrap();
        task.commit(numbered(1..2)).await.unwrap();
        assert_eq!(task.warnings(), "");
        let reference = SnapshotReference::new(first, SnapshotRetention::branch(None, None, None));
        let rollback = TableUpdate::SetSnapshotRef { ref_name: "main".to_owned(), reference };
        lake.state.borrow_mut().update(TABLE, vec![rollback]).unwrap();
        task.commit(numbered(2..3)).await.unwrap();
        assert!(task.warnings().contains("set back to an earlier snapshot"));
    });
}

#[test]
fn a_table_that_records_no_longer_name_may_be_dropped() {
    with_lake(async |lake| {
        let dynamic = [
            ("iceberg.tables", ""),
            ("iceberg.tables.dynamic-enabled", "true"),
            ("iceberg.tables.route-field", "to"),
        ];
        let mut task = lake.task(&dynamic).await;
        task.commit(records(0, &[json!({"to": TABLE})])).await.unwrap();
        lake.state.borrow_mut().tables.clear();
        assert_eq!(
            task.sink.assigned(&[TopicPartition::new("orders", 1)], &mut Default::default()).await,
            Ok(())
        );
    });
}

#[test]
fn a_commit_that_the_catalog_has_lost_stops_the_task() {
    with_lake(async |lake| {
        let mut task = lake.task(&[]).await;
        task.commit(numbered(0..1)).await.unwrap();
        let earlier = lake.metadata();
        task.commit(numbered(1..2)).await.unwrap();
        lake.state.borrow_mut().tables.insert(TABLE.to_owned(), earlier);
        let failure = task.commit(numbered(2..3)).await.unwrap_err();
        assert!(failure.kind == FailureKind::Fatal && failure.message.ends_with("back to 1"), "{failure}");
    });
}

#[test]
fn records_before_those_of_the_table_cause_a_lasting_warning() {
    with_lake(async |lake| {
        lake.task(&[]).await.commit(numbered(2..3)).await.unwrap();
        let mut task = lake.task(&[]).await;
        task.commit(numbered(0..4)).await.unwrap();
        assert!(task.warnings().contains("never written some earlier records"));
    });
}
