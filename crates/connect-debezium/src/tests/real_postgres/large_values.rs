//! Unchanged large values whose types have no placeholder.

use klamm_connect_api::{Connector, Record, Value};

use crate::tests::server::{Database, run};

const LARGE: &str = r#"
    CREATE TABLE "it's" (id text PRIMARY KEY, n int, "F" float8[] NOT NULL, flags bool[]);
    ALTER TABLE "it's" ALTER "F" SET STORAGE EXTERNAL, ALTER flags SET STORAGE EXTERNAL;
    INSERT INTO "it's" SELECT id, 0, array_fill(1, '{999}'), array_fill(true, '{9000}') FROM unnest('{a,b,c}'::text[]) id"#;

/// The lengths of both arrays in each new row.
fn lengths(records: &[Record]) -> Vec<[Option<usize>; 2]> {
    let rows = records.iter().filter_map(|it| it.value.value.get("after")).filter(|it| it.get("F").is_some());
    let length =
        |value: Option<&Value>| if let Some(Value::Array(all)) = value { Some(all.len()) } else { None };
    rows.map(|row| ["F", "flags"].map(|name| length(row.get(name)))).collect()
}

#[test]
#[ignore = "needs PostgreSQL in KLAMM_TEST_POSTGRES"]
fn they_are_read_from_the_table_while_it_has_them() {
    run(async {
        let mut database = Database::create("reread", LARGE).await;
        let mut task = database.open(&[("snapshot.mode", "no_data")], None).await.expect("a task");
        let (whole, lost) = ([Some(999), Some(9000)], [Some(0), None]);
        for (sql, expected) in [
            ("UPDATE T SET n = 1 WHERE id = 'a'", &[whole][..]),
            ("UPDATE T SET id = 'a, b' WHERE id = 'a'", &[whole]),
            (
                "UPDATE T SET n = 1 WHERE id = 'b'; UPDATE T SET flags = NULL WHERE id = 'b'",
                &[[Some(999), None]; 2],
            ),
            ("UPDATE T SET n = 1 WHERE id = 'c'; DELETE FROM T WHERE id = 'c'", &[lost]),
            (
                "UPDATE T SET n = 2 WHERE id = 'b'; ALTER TABLE T RENAME TO old; CREATE TABLE T AS TABLE old WITH NO DATA",
                &[lost],
            ),
        ] {
            database.step(&sql.replace(" T ", r#" "it's" "#)).await;
            assert_eq!(lengths(&task.until_marker().await), expected, "{sql}");
        }
        database.step("UPDATE old SET n = 3 WHERE id = 'b'; DROP TABLE old").await;
        assert_eq!(lengths(&task.until_marker().await).len(), 1);
        task.source.close().await;
        database.drop_slots().await;
    });
}
