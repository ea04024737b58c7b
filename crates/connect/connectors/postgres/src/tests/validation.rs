//! Settings that are refused without a database.

use klamm_connect_api::{Connector, Settings};

use crate::PostgresSink;

fn problems(pairs: &[(&str, &str)]) -> Vec<String> {
    let base = [("connection.url", "jdbc:postgresql://127.0.0.1/shop"), ("connection.user", "ann")];
    let settings = Settings::of(PostgresSink::SETTINGS, &[&base, pairs].concat());
    let problems = settings.map_or_else(|problems| problems, |settings| PostgresSink::check(&settings));
    problems.into_iter().map(|problem| problem.name).collect()
}

#[test]
fn a_usual_configuration_is_valid() {
    let pairs = [
        ("insert.mode", "UPSERT"),
        ("pk.mode", "record_key"),
        ("delete.enabled", "true"),
        ("max.retries", "1"),
    ];
    assert_eq!(problems(&pairs), [""; 0]);
}

#[test]
fn a_problem_names_its_setting() {
    for (pairs, name) in [
        (&[("insert.mode", "upsert")][..], "pk.mode"),
        (&[("delete.enabled", "true"), ("pk.mode", "record_value")], "pk.mode"),
        (&[("pk.mode", "kafka"), ("pk.fields", "a,b")], "pk.fields"),
        (&[("db.timezone", "Europe/Atlantis")], "db.timezone"),
        (&[("db.timezone", "+01:00"), ("date.timezone", "+02:00")], "date.timezone"),
        (&[("dialect.name", "MySqlDatabaseDialect")], "dialect.name"),
        (&[("topics.to.tables.mapping", "a")], "topics.to.tables.mapping"),
        (&[("klamm.offsets.table", "a..b")], "klamm.offsets.table"),
        (&[("connection.targetServerType", "primary")], "connection.url"),
    ] {
        assert_eq!(problems(pairs), [name]);
    }
}
