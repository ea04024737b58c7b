//! Statements of the binary log, applied to the known tables.

use klamm_connect_mysql_ddl::{Catalog, Flavor, Outcome, Server, Session, SqlMode, redact_in};

use crate::input::{Input, seed};
use crate::parts::{Accepted, Part};

pub const STATEMENTS: Part = Part::new("MySQL's DDL", statements, statement_seeds).with_memory_mib(16);

const MODES: [SqlMode; 6] = [
    SqlMode(0),
    SqlMode::ANSI_QUOTES,
    SqlMode::NO_BACKSLASH_ESCAPES,
    SqlMode::ORACLE,
    SqlMode::MAXDB,
    SqlMode::STRICT,
];

const TABLE: &str = "CREATE TABLE t (a INT KEY, b VARCHAR(9) DEFAULT 'x', c DATETIME(3), UNIQUE i (b(2), c))";
const CHANGES: [&str; 8] = [
    "ALTER TABLE t ADD d ENUM('a', 'b') NOT NULL AFTER a, DROP c, CHANGE b e TEXT FIRST, RENAME INDEX i TO j",
    "ALTER TABLE t DROP PRIMARY KEY, ADD PRIMARY KEY (b, a), MODIFY a BIGINT UNSIGNED, ALTER b SET DEFAULT 0x41",
    "ALTER TABLE t CONVERT TO CHARACTER SET latin1, RENAME COLUMN a TO `x``y`, RENAME TO u",
    "CREATE TABLE u (a INT, g INT AS (a + 1) STORED, FOREIGN KEY (a) REFERENCES t (a) ON DELETE CASCADE)",
    "CREATE TEMPORARY TABLE u LIKE t",
    "/*!50100 RENAME TABLE t TO other.u, other.u TO t */",
    "ALTER DATABASE shop CHARACTER SET = cp1251",
    "CREATE USER ann IDENTIFIED BY 'secret'",
];

pub fn catalog(is_mariadb: bool, lower_case_table_names: bool) -> Catalog {
    let (flavor, version) = if is_mariadb { (Flavor::MariaDb, 101_100) } else { (Flavor::MySql, 80_400) };
    Catalog::new(Server { flavor, version, lower_case_table_names, charset: "utf8mb4".to_owned() })
}

/// Each piece is a statement. One without changes leaves the tables as they are, and keys name only existing columns.
fn statements(mut input: Input<'_>) -> Accepted {
    let is_mariadb = input.flag();
    let mut catalog = catalog(is_mariadb, input.flag());
    let session = Session { sql_mode: input.pick(&MODES), thread: Some(1), ..Session::in_database("shop") };
    let mut is_readable = true;
    while !input.is_empty() {
        let sql = input.text()?;
        // Statements that change no table are redacted too, for the log.
        redact_in(sql, session.sql_mode);
        let before = catalog.clone();
        let outcome = catalog.apply(sql, &session);
        is_readable &= !matches!(outcome, Outcome::Unreadable(_));
        let Outcome::Changes(changes) = outcome else {
            assert!(catalog.tables().eq(before.tables()), "{sql}");
            continue;
        };
        for table in changes.iter().filter_map(|change| change.table.as_ref()) {
            assert!(table.primary_key.iter().all(|name| table.column(name).is_some()), "{sql}");
        }
    }
    is_readable.then_some(())
}

fn statement_seeds() -> Vec<Vec<u8>> {
    let mut seeds = Vec::from(CHANGES.map(|sql| seed(&[0, 0, 0], &[TABLE.as_bytes(), sql.as_bytes()], b"")));
    for (is_mariadb, lines) in super::recordings() {
        let statements = lines.iter().filter_map(|line| line["Ddl"]["sql"].as_str());
        seeds.extend(statements.map(|sql| seed(&[is_mariadb.into(), 0, 0], &[sql.as_bytes()], b"")));
    }
    seeds
}
