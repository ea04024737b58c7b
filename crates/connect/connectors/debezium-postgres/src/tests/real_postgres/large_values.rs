//! Unchanged large values whose types have no placeholder.

use klamm_connect_api::{Connector, Failure, FailureKind, Record, Value};
use klamm_connect_postgres::connection::Connection;

use crate::database::reread::Reread;
use crate::tests::server::{Database, Task, operations, run};

const LARGE: &str = r#"
    CREATE TABLE "it's" (id text PRIMARY KEY, n int, "F" float8[] NOT NULL, flags bool[]);
    ALTER TABLE "it's" ALTER "F" SET STORAGE EXTERNAL, ALTER flags SET STORAGE EXTERNAL;
    INSERT INTO "it's" SELECT id, 0, array_fill(1, '{999}'), array_fill(true, '{9000}') FROM unnest('{a,b,c}'::text[]) id;
    CREATE PUBLICATION dbz_publication FOR ALL TABLES WITH (publish_via_partition_root)"#;
const NO_DATA: (&str, &str) = ("snapshot.mode", "no_data");

/// The lengths of both arrays of a row.
type Lengths = [Option<usize>; 2];
const WHOLE: Lengths = [Some(999), Some(9000)];
const WITHOUT_FLAGS: Lengths = [Some(999), None];
const LOST: Lengths = [Some(0), None];

fn lengths(records: &[Record]) -> Vec<Lengths> {
    let rows = records.iter().filter_map(|it| it.value.value.get("after")).filter(|it| it.get("F").is_some());
    let length =
        |value: Option<&Value>| if let Some(Value::Array(all)) = value { Some(all.len()) } else { None };
    rows.map(|row| ["F", "flags"].map(|name| length(row.get(name)))).collect()
}

fn with_table(sql: &str) -> String {
    sql.replace(" T ", r#" "it's" "#)
}

/// Each step has the new rows that it must give.
fn check(name: &str, steps: &[(&str, &[Lengths])]) {
    run(async {
        let mut database = Database::create(name, LARGE).await;
        let mut task = database.open(&[NO_DATA], None).await.expect("a task");
        for (sql, expected) in steps {
            database.step(&with_table(sql)).await;
            assert_eq!(lengths(&task.until_marker().await), *expected, "{sql}");
        }
        task.source.close().await;
        database.drop_slots().await;
    });
}

/// The failure that must precede the next record.
async fn failure(mut task: Task) -> Failure {
    loop {
        match task.poll().await {
            Ok(records) => assert_eq!(operations(&records), ""),
            Err(failure) => return failure,
        }
    }
}

#[test]
#[ignore = "needs PostgreSQL in KLAMM_TEST_POSTGRES"]
fn they_are_read_from_the_table_while_it_has_the_row() {
    let steps: [(&str, &[Lengths]); 5] = [
        ("UPDATE T SET n = 1 WHERE id = 'a'", &[WHOLE]),
        ("UPDATE T SET id = 'a, b' WHERE id = 'a'", &[WHOLE]),
        ("UPDATE T SET n = 1 WHERE id = 'b'; UPDATE T SET flags = NULL WHERE id = 'b'", &[WITHOUT_FLAGS; 2]),
        ("UPDATE T SET n = 1 WHERE id = 'c'; UPDATE T SET id = 'd' WHERE id = 'c'", &[LOST, WHOLE]),
        ("UPDATE T SET n = 2 WHERE id = 'd'; DELETE FROM T WHERE id = 'd'", &[LOST]),
    ];
    check("reread", &steps);
}

#[test]
#[ignore = "needs PostgreSQL in KLAMM_TEST_POSTGRES"]
fn a_new_definition_loses_only_the_values_that_it_removes() {
    let swap = "UPDATE T SET n = 1 WHERE id = 'a'; ALTER TABLE T RENAME TO old; CREATE TABLE T AS TABLE old WITH NO DATA";
    let retype = "UPDATE old SET n = 2 WHERE id = 'a'; ALTER TABLE old ALTER flags TYPE text[]";
    let steps: [(&str, &[Lengths]); 5] = [
        (swap, &[WHOLE]),
        (retype, &[WITHOUT_FLAGS]),
        (
            "ALTER TABLE old DROP flags; UPDATE old SET n = 3 WHERE id = 'a'; ALTER TABLE old RENAME id TO k",
            &[LOST],
        ),
        ("UPDATE old SET n = 4 WHERE k = 'a'; ALTER TABLE old ALTER k TYPE int USING ascii(k)", &[LOST]),
        ("UPDATE old SET n = 5 WHERE k = 97; DROP TABLE old", &[[None, None]]),
    ];
    check("redefined", &steps);
    check("dropped", &[("UPDATE T SET n = 1 WHERE id = 'a'; ALTER TABLE T DROP flags", &[WITHOUT_FLAGS])]);
}

#[test]
#[ignore = "needs PostgreSQL in KLAMM_TEST_POSTGRES"]
fn a_snapshot_restores_the_values_that_a_rename_has_hidden() {
    run(async {
        let mut database = Database::create("restored", LARGE).await;
        let mut task = database.open(&[], None).await.expect("a task");
        task.until_marker().await;
        database.sql(&with_table("UPDATE T SET n = 1 WHERE id = 'a'; ALTER TABLE T RENAME id TO k")).await;
        assert_eq!(lengths(&task.until_copied().await), [LOST, WHOLE, WHOLE, WHOLE]);
        task.source.close().await;
        database.drop_slots().await;
    });
}

#[test]
#[ignore = "needs PostgreSQL in KLAMM_TEST_POSTGRES"]
fn a_table_has_the_rows_of_its_partitions_but_not_of_its_children() {
    let child = "CREATE TABLE child () INHERITS (\"it's\"); INSERT INTO child VALUES ('a', 0, '{1}')";
    let root = "DROP TABLE child; CREATE TABLE root (LIKE T INCLUDING ALL) PARTITION BY LIST (id);
                ALTER TABLE root ATTACH PARTITION T DEFAULT";
    let steps: [(&str, &[Lengths]); 5] = [
        (child, &[[Some(1), None]]),
        ("UPDATE ONLY T SET n = 1 WHERE id = 'a'", &[WHOLE]),
        ("UPDATE ONLY T SET n = 2 WHERE id = 'a'; DELETE FROM ONLY T WHERE id = 'a'", &[LOST]),
        (root, &[]),
        ("UPDATE root SET n = 1 WHERE id = 'b'", &[WHOLE]),
    ];
    check("inherited", &steps);
}

#[test]
#[ignore = "needs PostgreSQL in KLAMM_TEST_POSTGRES"]
fn missing_rights_stop_the_task_until_they_are_granted() {
    run(async {
        let setup = format!("{LARGE}; DROP ROLE IF EXISTS rereader; CREATE ROLE rereader LOGIN REPLICATION");
        let (mut database, pairs) =
            (Database::create("refused", &setup).await, [NO_DATA, ("database.user", "rereader")]);
        let mut task = database.open(&pairs, None).await.expect("a task");
        database.step(&with_table("UPDATE T SET n = 1 WHERE id = 'a'")).await;
        for (cause, remedy) in [
            (
                "permission",
                r#"GRANT SELECT (id, "F", flags) ON T TO rereader; ALTER TABLE T ENABLE ROW LEVEL SECURITY"#,
            ),
            ("row-level", "ALTER ROLE rereader BYPASSRLS"),
        ] {
            let failure = failure(task).await;
            assert!(failure.kind == FailureKind::Fatal && failure.message.contains(cause), "{failure}");
            database.sql(&with_table(remedy)).await;
            database.until_slots_are_free().await;
            task = database.open(&pairs, None).await.expect("a task");
        }
        assert_eq!(lengths(&task.until_marker().await), [WHOLE]);
        task.source.close().await;
        database.drop_slots().await;
    });
}

#[test]
#[ignore = "needs PostgreSQL in KLAMM_TEST_POSTGRES"]
fn a_locked_table_is_a_transient_failure() {
    run(async {
        let (mut database, pairs) = (
            Database::create("locked_values", LARGE).await,
            [NO_DATA, ("database.query.timeout.ms", "30000")],
        );
        let task = database.open(&pairs, None).await.expect("a task");
        database.step(&with_table("UPDATE T SET n = 1 WHERE id = 'a'")).await;
        database.sql(&with_table("BEGIN; LOCK T IN ACCESS EXCLUSIVE MODE")).await;
        let failure = failure(task).await;
        assert!(failure.kind == FailureKind::Transient && failure.message.contains("55P03"), "{failure}");
        database.sql("COMMIT").await;
        database.until_slots_are_free().await;
        let mut task = database.open(&pairs, None).await.expect("a task");
        assert_eq!(lengths(&task.until_marker().await), [WHOLE]);
        task.source.close().await;
        database.drop_slots().await;
    });
}

#[test]
#[ignore = "needs PostgreSQL in KLAMM_TEST_POSTGRES"]
fn an_invisible_transaction_is_a_transient_failure() {
    run(async {
        let (mut database, mut reread) = (Database::create("invisible", "").await, Reread::default());
        let mut connection = Connection::open(&database.options).await.expect("a connection");
        let id = database.text("BEGIN; SELECT txid_current()").await.parse().expect("an id");
        let failure = reread.await_transaction(&mut connection, id).await.expect_err("invisible");
        assert_eq!(failure.kind, FailureKind::Transient);
        database.sql("COMMIT").await;
        assert_eq!(reread.await_transaction(&mut connection, id).await, Ok(()));
    });
}

#[test]
#[ignore = "needs PostgreSQL in KLAMM_TEST_POSTGRES"]
fn a_row_with_a_new_key_has_its_large_text_by_default() {
    run(async {
        let setup = "CREATE TABLE pages (id int PRIMARY KEY, body text); ALTER TABLE pages ALTER body SET STORAGE EXTERNAL;
            INSERT INTO pages VALUES (1, repeat('x', 9000))";
        let mut database = Database::create("new_key", setup).await;
        let mut task = database.open(&[NO_DATA], None).await.expect("a task");
        database.step("UPDATE pages SET id = 2").await;
        let records = task.until_marker().await;
        let body = records.iter().find_map(|record| record.value.value.get("after")?.get("body")?.as_str());
        assert_eq!(body.map(str::len), Some(9000));
        task.source.close().await;
        database.drop_slots().await;
    });
}
