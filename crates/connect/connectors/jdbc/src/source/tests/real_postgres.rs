//! The source with PostgreSQL.

use klamm_connect_api::{Fields, SourceOffset, Value};

use super::database::{Database, POSTGRES};
use super::{gaps, modes, writers};

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn modes_queries_and_tables() {
    modes::all(POSTGRES).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn polling_leaves_no_gaps() {
    gaps::all(POSTGRES).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn overlapping_writers_and_crashes_lose_no_row() {
    writers::no_row_is_missed(POSTGRES).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn no_column_is_dropped_or_rounded_unasked() {
    let database = Database::new(POSTGRES, "types").await;
    database
        .run("ALTER TABLE t ADD n numeric, ADD a int[]; INSERT INTO t VALUES (-5, 'infinity', 1.5, '{1,2}')")
        .await;
    let failure = database.first(&[]).await.unwrap_err();
    assert!(failure.message.contains("t.n has a value that does not fit"), "{failure}");
    let as_text = ("klamm.text.columns", "t.n");
    let row = database.first(&[as_text]).await.unwrap().value.value;
    assert_eq!([row.get("n"), row.get("a")], [Some(&Value::from("1.5")), Some(&Value::from("{1,2}"))]);
    let row = database.first(&[as_text, ("klamm.omit.other.types", "true")]).await.unwrap().value.value;
    assert_eq!(row.get("a"), None);
    for (column, is_read) in [("b.id", false), ("COALESCE(b.id, NULL)", true)] {
        let query = format!("SELECT {column} FROM t LEFT JOIN t b ON false");
        assert_eq!(database.first(&[("mode", "bulk"), ("query", &query)]).await.is_ok(), is_read);
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_plain_user_waits_for_a_transaction_that_has_not_written_yet() {
    let database = Database::new(POSTGRES, "idle").await;
    database
        .run("DROP ROLE IF EXISTS jdbc_source; CREATE USER jdbc_source; GRANT SELECT ON t TO jdbc_source")
        .await;
    let mut slow = database.run("BEGIN").await;
    database.run("INSERT INTO t (ts) VALUES (now())").await;
    let pairs = [("mode", "timestamp"), ("connection.options", "-c role=jdbc_source")];
    database.until_warning(&mut database.task(&pairs).await, "New rows wait").await;
    // That task has ended, as it does in a pause.
    assert!(!database.has_warning("New rows wait"));
    slow.query("INSERT INTO t (ts) VALUES (now()); COMMIT").await.unwrap();
    assert_eq!(database.ids(&mut database.task(&pairs).await, 2).await, [1, 2]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_result_of_a_terabyte_arrives_in_small_batches() {
    let database = Database::new(POSTGRES, "large").await;
    let query = "SELECT generate_series(1, 1000000) AS id, repeat('x', 1 << 20)";
    let mut task = database.task(&[("mode", "bulk"), ("query", query)]).await;
    assert_eq!(database.ids(&mut task, 1).await.len(), 8);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn offsets_are_found_under_each_name_of_a_table() {
    let database = Database::new(POSTGRES, "names").await;
    database.run("INSERT INTO t (ts) VALUES (now()), (now())").await;
    let versioned = |name| Fields::default().with("protocol", "1").with("table", name);
    let long = versioned("jdbc_source_names.public.t");
    for (partition, next) in
        [(Fields::default().with("table", "t"), versioned("public.t")), (long.clone(), long)]
    {
        let offset = Some(Fields::default().with("incrementing", 1));
        database.host.source_offsets.replace(vec![SourceOffset { partition, offset }]);
        assert_eq!(database.ids(&mut database.task(&[("tables", "public.t")]).await, 1).await, [2]);
        assert_eq!(database.host.source_offsets.borrow()[1].partition, next);
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_prepared_transaction_is_awaited() {
    let prepare = "BEGIN; INSERT INTO t (ts) VALUES (now()); PREPARE TRANSACTION 'poll'";
    gaps::a_prepared_transaction_is_awaited(POSTGRES, prepare, "COMMIT PREPARED 'poll'").await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn readers_can_be_passed_while_writers_are_awaited() {
    let database = Database::new(POSTGRES, "readers").await;
    let _reader = database.run("BEGIN; SELECT * FROM t").await;
    let mut writer = database.run("BEGIN; INSERT INTO t (ts) VALUES ('2020-01-01')").await;
    database.run("INSERT INTO t (ts) VALUES ('2020-01-02')").await;
    let mut task = database.task(&[("mode", "timestamp"), ("klamm.wait.for.readers", "false")]).await;
    for _ in 0..5 {
        assert_eq!(database.poll(&mut task).await.unwrap(), []);
    }
    writer.query("COMMIT").await.unwrap();
    assert_eq!(database.ids(&mut task, 1).await, [1, 2]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_columns_of_a_join_may_have_the_alias_of_their_table() {
    let database = Database::new(POSTGRES, "alias").await;
    database.run("INSERT INTO t (ts) VALUES (now()), (now())").await;
    let query = "SELECT a.id, b.id AS other FROM t a JOIN t b ON a.id + b.id = 3";
    for (column, expected) in [("a.id", [2]), ("b.id", [1])] {
        database.host.source_offsets.take();
        let pairs = [
            ("mode", "incrementing"),
            ("query", query),
            ("incrementing.column.name", column),
            ("incrementing.initial", "1"),
        ];
        assert_eq!(database.ids(&mut database.task(&pairs).await, 1).await, expected);
    }
}
