//! Change events with Debezium's sink: changed tables, repeated events, and other records.

use klamm_connect_api::{Record, SchemaAndValue, SinkRecord, Type, Value};

use super::database::Database;
use crate::tests::events::{event, mysql_event, refills, swapped_keys};
use crate::tests::records::{at_offset, object, optional};

/// The rows are the expected ones after all events, and after they are repeated from each one on.
async fn check_with_repeats(name: &str, events: &[SinkRecord], expected: &[&str]) {
    for mut database in Database::both(name, &[]).await {
        for first in (0..1).chain(0..events.len()) {
            database.apply(&events[first..]).await.unwrap();
            assert_eq!(database.table().await, expected, "from {first}");
        }
    }
}

#[tokio::test]
#[ignore = "needs MySQL and MariaDB"]
async fn repeated_events_undo_no_change_of_the_columns() {
    let events = [
        event(1, "c", "*id:INT4:9 a:TEXT:gone n:INT4:9 x:TEXT:x"),
        event(2, "t", ""),
        event(3, "c", "*id:INT4:1 a:TEXT:one n:INT4:1 x:TEXT:x"),
        event(4, "c", "*id:INT8:2 b:TEXT:two n:NUMERIC:2.50"),
        event(5, "c", "*id:INT8:3 b:TEXT n:NUMERIC:NaN x:TEXT:y"),
        event(6, "u", "*id:INT8:3 B:TEXT n:NUMERIC:NaN x:INT4:3"),
    ];
    check_with_repeats("columns", &events, &["1|one|1|NULL", "2|two|2.50|NULL", "3|NULL|NaN|3"]).await;
}

#[tokio::test]
#[ignore = "needs MySQL and MariaDB"]
async fn the_binary_log_orders_changes_within_a_second() {
    let number = |name, value: i32| (name, optional(Type::Int32), Value::from(value));
    let events = [
        mysql_event(1, vec![number("id", 1), number("a", 1), number("b", 1)]),
        mysql_event(2, vec![number("id", 2), number("x", 2), number("b", 2)]),
        mysql_event(3, vec![number("id", 3), number("x", 3)]),
    ];
    check_with_repeats("second", &events, &["1|1", "2|2", "3|3"]).await;
}

#[tokio::test]
#[ignore = "needs MySQL and MariaDB"]
async fn a_table_follows_its_new_primary_key() {
    let events = [
        event(1, "c", "*a:TEXT:1 b:TEXT:x"),
        event(2, "c", "*a:TEXT:2 *b:TEXT:X"),
        event(3, "c", "a:TEXT *b:TEXT:y"),
    ];
    check_with_repeats("new_key", &events, &["NULL|y", "1|x", "2|X"]).await;
    let widened = [event(1, "c", "*a:INT4:1 b:INT4:1"), event(2, "c", "a:INT4:2 *b:INT8:2")];
    check_with_repeats("new_key", &widened, &["1|1", "2|2"]).await;
    for database in Database::both("new_key", &[]).await {
        let events = [event(1, "c", "*a:INT4:1"), event(2, "c", "*a:INT4:2 *b:INT4:2")];
        assert!(database.apply(&events).await.unwrap_err().message.contains("rebuild"));
    }
}

#[tokio::test]
#[ignore = "needs MySQL and MariaDB"]
async fn rows_that_swap_their_keys_keep_their_large_values() {
    check_with_repeats("swap", &swapped_keys("TEXT", "one", r"\x62"), &[r"1|\x62", "2|one"]).await;
    check_with_repeats("swap", &swapped_keys("BYTEA", r"\x61", r"\x62"), &["1|b", "2|a"]).await;
}

#[tokio::test]
#[ignore = "needs MySQL and MariaDB"]
async fn a_changed_column_keeps_its_other_attributes() {
    let table = "CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, n int NOT NULL DEFAULT 7 COMMENT 'c')";
    for mut database in Database::both("attributes", &[table]).await {
        database.apply(&[event(1, "c", "*id:INT8:5000000000 n:INT8")]).await.unwrap();
        database.rows("INSERT INTO t VALUES ()").await;
        assert_eq!(database.table().await, ["5000000000|NULL", "5000000001|7"]);
    }
}

#[tokio::test]
#[ignore = "needs MySQL and MariaDB"]
async fn notices_become_no_tables_and_a_dropped_table_has_a_warning() {
    let dropped = object(&[("type", "DROP".into()), ("id", r#""s"."t""#.into())]);
    let change = object(&[
        ("source", object(&[("snapshot", "false".into())])),
        ("databaseName", "s".into()),
        ("ddl", "DROP TABLE t".into()),
        ("tableChanges", Value::Array(vec![dropped])),
    ]);
    let mut notices = [change, object(&[("ts_ms", 1.into())])]
        .map(|value| at_offset(0, Record::new("p", SchemaAndValue::schemaless(value))));
    notices[1].origin.partition.topic = "__debezium-heartbeat.p".into();
    for mut database in Database::both("notices", &[]).await {
        database.apply(&notices).await.unwrap();
        assert!(database.rows("SHOW TABLES").await.is_empty());
        assert!(database.context.warnings.all().concat().contains("dropped or renamed"));
    }
}

#[tokio::test]
#[ignore = "needs MySQL and MariaDB"]
async fn the_copy_has_the_case_of_a_name_and_the_impossible_date_of_its_source() {
    let date = optional(Type::String).with_parameter("__debezium.source.column.type", "DATE");
    let events = [(1, "day"), (2, "Day")].map(|(id, name)| {
        mysql_event(
            id,
            vec![("id", optional(Type::Int64), id.into()), (name, date.clone(), "2023-02-30".into())],
        )
    });
    for mut database in Database::both("spelling", &[]).await {
        database.apply(&events).await.unwrap();
        assert_eq!(database.table().await, ["1|2023-02-30", "2|2023-02-30"]);
        assert!(database.rows("SHOW COLUMNS FROM t").await[1].starts_with("Day|date"));
    }
}

#[tokio::test]
#[ignore = "needs MySQL and MariaDB"]
async fn a_refill_keeps_the_rows_until_its_end_and_survives_restarts() {
    let rows = async |database: &mut Database| database.rows("SELECT * FROM t ORDER BY v").await.join(" ");
    for (events, [during, after]) in refills() {
        for mut database in Database::both("refill", &[]).await {
            for (event, place) in events.iter().zip(1..) {
                database.apply(std::slice::from_ref(event)).await.unwrap();
                if place + 1 == events.len() {
                    assert_eq!(rows(&mut database).await, during);
                }
            }
            for first in (0..=events.len()).rev() {
                database.apply(&events[first..]).await.unwrap();
                assert_eq!(
                    rows(&mut database).await,
                    after,
                    "from {first}: {:?}",
                    database.context.warnings.all()
                );
            }
            assert!(!database.context.warnings.all().concat().contains("its source lacks"));
            assert_eq!(database.rows("SHOW TABLES").await, ["klamm_sink_state", "t"]);
        }
    }
}
