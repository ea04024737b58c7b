//! Records that cannot be written, and failures that must not skip a record.

use klamm_connect_api::{FailureKind, SchemaAndValue, Value};

use super::database::{Database, UPSERT, put};
use crate::tests::records::{change, object};

fn json(name: &str, value: impl Into<Value>) -> SchemaAndValue {
    SchemaAndValue::schemaless(object(&[(name, value.into())]))
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn bad_records_are_rejected_and_the_others_are_written() {
    let sql = "CREATE DOMAIN short AS varchar(2); CREATE TABLE parent (id int PRIMARY KEY);
               CREATE TABLE t (n int UNIQUE, s varchar(2), d short, l char(2)[], at date, b bytea,
                               p int REFERENCES parent DEFERRABLE INITIALLY DEFERRED)";
    let mut database = Database::new("bad_records", sql).await;
    let bad = [
        json("n", 0),
        json("n", "x"),
        json("n", i64::MAX),
        json("s", "long"),
        json("d", "long"),
        json("l", Value::Array(vec!["long".into()])),
        json("s", "\0"),
        json("at", 200_101),
        json("b", "no base64"),
        json("p", 1),
        json("unknown", 1),
        json("\0", 1),
        SchemaAndValue::schemaless("text"),
        SchemaAndValue::NULL,
    ];
    let values: Vec<_> = (0..).zip(bad).flat_map(|(at, bad): (i32, _)| [json("n", at), bad]).collect();
    assert_eq!(database.write(&[], values[..2].to_vec()).await.unwrap_err().kind, FailureKind::BadRecord);
    assert_eq!(database.rows("SELECT count(*) FROM t").await, ["0"]);
    database.host.skips_bad_records.set(true);
    database.write(&[], values).await.unwrap();
    assert_eq!(database.rejected(), (1..28).step_by(2).collect::<Vec<_>>());
    assert_eq!(database.rows("SELECT count(*), count(n) FROM t").await, ["14|14"]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn changes_that_are_valid_only_in_their_order_are_not_rejected() {
    let sql = "CREATE TABLE t (id int PRIMARY KEY, v text UNIQUE); INSERT INTO t VALUES (1, 'a'), (2, 'b')";
    let mut database = Database::new("unique", sql).await;
    let changes = [(1, Some("free")), (2, Some("a")), (1, Some("b")), (2, None), (3, Some("a"))];
    put(&mut database.sink(&UPSERT).await, 0, changes.map(|(key, text)| change(key, text)).into())
        .await
        .unwrap();
    assert_eq!(database.rows("SELECT * FROM t ORDER BY id").await, ["1|b", "3|a"]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn missing_rights_and_outages_skip_no_record() {
    let mut database = Database::new("outages", "CREATE TABLE t (v text)").await;
    database.host.skips_bad_records.set(true);
    for (options, kind) in [
        ("-c role=pg_monitor", FailureKind::Fatal),
        ("-c default_transaction_read_only=on", FailureKind::Transient),
    ] {
        assert_eq!(
            database.write(&[("connection.options", options)], vec![json("v", 1)]).await.unwrap_err().kind,
            kind
        );
    }
    for record in [change(0, Some("a")), change(0, None)] {
        let mut sink = database.sink(&[("connection.ApplicationName", "ended")]).await;
        let sinks = "pg_stat_activity WHERE datname = current_database() AND application_name = 'ended'";
        database.rows(&format!("SELECT pg_terminate_backend(pid, 60000) FROM {sinks}")).await;
        assert_eq!(put(&mut sink, 0, vec![record]).await.unwrap_err().kind, FailureKind::Transient);
    }
    assert_eq!(database.rejected(), [0; 0]);
}
