//! Rows that replace and delete others.

use std::collections::BTreeMap;

use iceberg::spec::DataContentType;
use klamm_connect_api::{Header, SchemaAndValue, Sink, SinkRecord};
use klamm_testing::mutation::Mutator;
use serde_json::{Value, json};

use crate::catalog::Trouble;
use crate::harness::{TABLE, UPSERTS, plain, record, records, with_lake};

const UNCHANGED: &str = "__debezium_unavailable_value";
const EVENTS: [(&str, &str); 1] = [("iceberg.tables.upsert-mode-enabled", "true")];

/// An event of Debezium.
fn event(offset: i64, operation: &str, row: Value) -> SinkRecord {
    let key = if row.is_null() { SchemaAndValue::NULL } else { plain(&json!({"id": row["id"]})) };
    let [before, after] = if operation == "d" { [row, Value::Null] } else { [Value::Null, row] };
    record(0, offset, key, plain(&json!({"op": operation, "before": before, "after": after, "source": {}})))
}

/// Two partitions, two tasks that crash, disturbed commits, rows that move, and maintenance with the shortest retention.
#[test]
fn a_table_has_the_last_row_of_each_key_whatever_happens_randomized() {
    for seed in klamm_testing::random::seeds(0..4) {
        with_lake(async |lake| {
            let mut dice = Mutator::new(seed);
            let further = [
                ("iceberg.tables.auto-create-props.format-version", ["2", "3"][seed as usize % 2]),
                ("iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms", "0"),
                ("iceberg.tables.default-partition-by", "part"),
                ("klamm.iceberg.maintenance", "auto"),
            ];
            let settings = [&UPSERTS[..], &further].concat();
            let mut tasks = [lake.task(&settings).await, lake.task(&settings).await];
            let mut logs: [Vec<SinkRecord>; 2] = Default::default();
            let mut committed = [0; 2];
            let mut expected = BTreeMap::new();
            for round in 0..30 {
                let partition = *dice.pick(&[0, 1]);
                let log = &mut logs[partition];
                for _ in 0..*dice.pick(&[1, 3, 12]) {
                    let id = 2 * dice.pick(&Vec::from_iter(0..25)) + partition;
                    let row = json!({"id": id, "part": dice.pick(&[0, 1]), "round": round});
                    let is_deleted = round > 0 && *dice.pick(&[true, false, false, false]);
                    let value = if is_deleted { SchemaAndValue::NULL } else { plain(&row) };
                    log.push(record(
                        partition as i32,
                        log.len() as i64,
                        plain(&json!(id.to_string())),
                        value,
                    ));
                    expected.insert(id, (!is_deleted).then_some(row));
                }
                let task = &mut tasks[partition];
                match *dice.pick(&["lost", "failed", "crash", "replay", "none", "none"]) {
                    "lost" => lake.trouble(Trouble::Lost(503)),
                    "failed" => lake.trouble(Trouble::Failed(409)),
                    what @ ("crash" | "replay") => {
                        task.sink.put(log[committed[partition]..].to_vec()).await.unwrap();
                        *task = lake.task(&settings).await;
                        committed[partition] /= if what == "replay" { 2 } else { 1 };
                    }
                    _ => {}
                }
                task.commit(log[committed[partition]..].to_vec()).await.unwrap();
                committed[partition] = log.len();
                if round % 5 == 4 {
                    lake.state.borrow_mut().troubles.clear();
                    task.maintain().await;
                    assert_eq!(
                        lake.rows().await,
                        Vec::from_iter(expected.values().flatten().cloned()),
                        "round {round}"
                    );
                }
                assert!(!task.warnings().contains("maintenance"), "{}", task.warnings());
            }
            assert_eq!(lake.orphans().await, 0);
            assert!(
                lake.files().await.iter().all(|file| file.content_type() != DataContentType::EqualityDeletes)
            );
        });
    }
}

#[test]
fn the_deletes_of_another_task_are_kept_after_a_conflict() {
    for version in ["2", "3"] {
        with_lake(async |lake| {
            let settings =
                [UPSERTS[0], UPSERTS[1], ("iceberg.tables.auto-create-props.format-version", version)];
            let mut task = lake.task(&settings).await;
            task.commit(records(0, &[0, 1, 2].map(|id| json!({"id": id})))).await.unwrap();
            let mut other = lake.task(&settings).await;
            let tombstone = |partition, offset, id: i64| {
                vec![record(partition, offset, plain(&json!({"id": id})), SchemaAndValue::NULL)]
            };
            lake.trouble(Trouble::After(Box::pin(
                async move { other.commit(tombstone(1, 0, 1)).await.unwrap() },
            )));
            task.commit(tombstone(0, 3, 2)).await.unwrap();
            assert_eq!(
                (lake.ids(TABLE).await, lake.files().await.len(), lake.orphans().await),
                (vec![0], 2, 0)
            );
        });
    }
}

#[test]
fn an_unchanged_value_comes_from_the_old_row() {
    with_lake(async |lake| {
        let mut task = lake.task(&[EVENTS[0], ("errors.tolerance", "all")]).await;
        let row = |id: i64, n: i64, text: &str| json!({"id": id, "n": n, "text": text});
        let moved = |offset, old: i64, new: i64| {
            let mut insert = event(offset, "c", row(new, 9, UNCHANGED));
            let value = SchemaAndValue::schemaless(format!("Struct{{id={old}}}"));
            insert.record.headers.push(Header { key: "__debezium.oldkey".into(), value });
            insert
        };
        let first = (0..4).map(|id| event(id, "r", row(id, 0, &format!("text {id}"))));
        task.commit(first.chain([event(4, "u", row(0, 1, UNCHANGED))]).collect()).await.unwrap();
        let second = vec![
            event(5, "u", row(1, 1, UNCHANGED)),
            event(6, "u", row(1, 2, UNCHANGED)),
            event(7, "d", json!({"id": 1})),
            moved(8, 1, 11),
            event(9, "u", row(7, 1, UNCHANGED)),
            event(10, "d", json!({"id": 2})),
            event(11, "d", json!({"id": 3})),
        ];
        task.commit(second).await.unwrap();
        task.commit(vec![moved(12, 2, 12), event(13, "u", row(3, 1, UNCHANGED))]).await.unwrap();
        assert_eq!(lake.rows().await, [row(0, 1, "text 0"), row(11, 9, "text 1"), row(12, 9, "text 2")]);
        assert_eq!(lake.rejected().iter().filter(|message| message.contains("lacks that value")).count(), 2);
    });
}

#[test]
fn a_truncate_removes_all_earlier_rows_of_a_single_partition() {
    with_lake(async |lake| {
        let mut task = lake.task(&EVENTS).await;
        let insert = |id| event(id, "c", json!({"id": id}));
        task.commit(vec![insert(0), insert(1)]).await.unwrap();
        task.commit(vec![insert(2), event(3, "t", Value::Null), insert(4)]).await.unwrap();
        assert_eq!((lake.ids(TABLE).await, lake.files().await.len()), (vec![4], 1));
        lake.topic.partitions.set(Some(2));
        let failure = task.commit(vec![insert(5), event(6, "t", Value::Null)]).await.unwrap_err();
        assert!(failure.message.contains("one partition"), "{failure}");
        assert_eq!(lake.ids(TABLE).await, [4, 5]);
    });
}

#[test]
fn a_field_can_mark_deletes_and_a_row_needs_its_id() {
    with_lake(async |lake| {
        let settings = [UPSERTS[1], ("iceberg.tables.cdc-field", "_cdc.op"), ("errors.tolerance", "all")];
        let changes = [(json!(1), "I"), (json!(2), "I"), (json!(1), "D"), (json!(null), "U")];
        let mut all = records(0, &changes.map(|(id, op)| json!({"id": id, "_cdc": {"op": op}})));
        all.push(record(0, 4, plain(&json!({"other": 2})), SchemaAndValue::NULL));
        lake.task(&settings).await.commit(all).await.unwrap();
        assert_eq!((lake.ids(TABLE).await, lake.rejected().len()), (vec![2], 2));
    });
}

#[test]
fn an_unchanged_value_that_cannot_be_known_is_not_guessed() {
    with_lake(async |lake| {
        let mut task = lake.task(&[EVENTS[0], ("errors.tolerance", "all")]).await;
        let rows = [0, 1].map(|id| json!({"id": id, "body": "large"}));
        task.commit(vec![event(0, "r", rows[0].clone())]).await.unwrap();
        let renamed = |offset, id: i64| event(offset, "u", json!({"id": id, "text": UNCHANGED}));
        task.commit(vec![renamed(1, 0), event(2, "c", rows[1].clone()), renamed(3, 1)]).await.unwrap();
        lake.topic.partitions.set(Some(2));
        let mut moved = event(4, "c", json!({"id": 2, "body": UNCHANGED}));
        moved
            .record
            .headers
            .push(Header { key: "__debezium.oldkey".into(), value: plain(&json!({"id": 1})) });
        task.commit(vec![moved]).await.unwrap();
        let rejected = lake.rejected();
        assert!(rejected.len() == 3 && rejected[2].contains("klamm.reread.on.key.change"), "{rejected:?}");
        assert_eq!(lake.rows().await, rows);
    });
}

#[test]
fn another_primary_key_stops_the_topic() {
    with_lake(async |lake| {
        let mut wider = event(1, "c", json!({"id": 0, "tenant": 2}));
        wider.record.key = plain(&json!({"id": 0, "tenant": 2}));
        let events = vec![event(0, "c", json!({"id": 0, "tenant": 1})), wider];
        let failure = lake.task(&EVENTS).await.commit(events).await.unwrap_err();
        assert!(failure.message.contains("the fields [id, tenant]"), "{failure}");
        assert_eq!(lake.rows().await, [json!({"id": 0, "tenant": 1})]);
    });
}

#[test]
fn an_odd_record_does_not_prevent_the_table() {
    with_lake(async |lake| {
        let mut all = records(0, &[json!({"id": 1.5})]);
        all.push(event(1, "c", json!({"id": 1})));
        lake.task(&[EVENTS[0], ("errors.tolerance", "all")]).await.commit(all).await.unwrap();
        assert_eq!((lake.ids(TABLE).await, lake.rejected().len()), (vec![1], 1));
    });
}

#[test]
fn id_columns_other_than_the_primary_key_follow_the_old_rows() {
    with_lake(async |lake| {
        let mut task = lake.task(&[EVENTS[0], ("iceberg.tables.default-id-columns", "mail")]).await;
        let row = |id: i64, mail: &str| json!({"id": id, "mail": mail});
        let key = |id: i64| plain(&json!({"id": id}));
        let update = json!({"op": "u", "before": row(1, "a"), "after": row(1, "new"), "source": {}});
        task.commit(vec![event(0, "c", row(1, "a")), event(1, "c", row(2, "b"))]).await.unwrap();
        let tombstone = record(0, 4, key(2), SchemaAndValue::NULL);
        task.commit(vec![record(0, 2, key(1), plain(&update)), event(3, "d", row(2, "b")), tombstone])
            .await
            .unwrap();
        assert_eq!(lake.rows().await, [row(1, "new")]);
        assert!(!task.warnings().contains("REPLICA IDENTITY"));
        task.commit(vec![event(5, "u", row(1, "new"))]).await.unwrap();
        assert!(task.warnings().contains("REPLICA IDENTITY FULL"));
    });
}

#[test]
fn a_missing_or_unknown_operation_is_reported() {
    with_lake(async |lake| {
        let settings = [UPSERTS[1], ("iceberg.tables.cdc-field", "_deleted"), ("errors.tolerance", "all")];
        let mut task = lake.task(&settings).await;
        let values = [json!({"id": 0}), json!({"id": 1}), json!({"id": 1, "_deleted": "true"})];
        let further = [json!({"id": 2, "_deleted": "T"}), json!({"id": 3, "_deleted": false})];
        task.commit(records(0, &[&values[..], &further].concat())).await.unwrap();
        assert_eq!((lake.ids(TABLE).await, lake.rejected().len()), (vec![0, 3], 1));
        assert!(task.warnings().contains("lack the field") && task.warnings().contains("Spark reserves"));
    });
}
