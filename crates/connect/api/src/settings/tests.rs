//! Validation and reading of settings.

use super::*;

const SIZE: Setting = Setting::int("size").default("5").at_least(1);
const TOPICS: Setting = Setting::list("topics").required().rule(Rule::NotEmpty);
const TABLE: &[Setting] = &[
    SIZE,
    TOPICS,
    Setting::password("secret").rule(Rule::Pattern),
    Setting::boolean("compact", false).unsupported(),
    Setting::int("threads").no_effect("a task has one thread"),
    Setting::prefix("mask.").unsupported(),
    Setting::string("mask.note"),
];

fn messages(table: &[Setting], pairs: &[(&str, &str)]) -> Vec<String> {
    Settings::of(table, pairs).err().unwrap_or_default().into_iter().map(|problem| problem.message).collect()
}

#[test]
fn values_are_read_as_people_write_them() {
    let settings =
        Settings::of(TABLE, &[("topics", " a , b, "), ("compact", "False "), ("mask.note", "x")]).unwrap();
    assert_eq!((settings.list(&TOPICS), settings.number(&SIZE)), (vec!["a", "b"], 5));
    assert_eq!(settings.with_prefix("mask.").into_keys().collect::<Vec<_>>(), ["note"]);
}

#[test]
fn each_problem_names_its_setting() {
    assert_eq!(
        messages(TABLE, &[("size", "0"), ("compact", "true"), ("threads", "x"), ("mask.3", "a")]),
        [
            "Invalid value 0 for configuration size: Value must be at least 1",
            "Missing required configuration \"topics\" which has no default value.",
            "Invalid value true for configuration compact: Klamm supports only false",
            "Invalid value x for configuration threads: Not a number of type INT",
            "mask.3 is not supported by Klamm; if the data or its protection depends on it, run this connector \
             on a Java worker",
        ]
    );
}

#[test]
fn a_password_is_not_shown() {
    let messages = messages(TABLE, &[("topics", "a"), ("secret", "hunter(")]);
    assert_eq!(messages, ["Invalid value [hidden] for configuration secret: the value is not valid"]);
}

#[test]
fn an_unsupported_default_must_be_replaced() {
    let table = [Setting::string("plugin").default("old").supports(&["new"])];
    assert_eq!(
        messages(&table, &[]),
        ["plugin must be set, because its default is old: Klamm supports only new"]
    );
    assert_eq!(messages(&table, &[("plugin", "NEW")]), [""; 0]);
}

#[test]
fn settings_without_an_effect_are_reported() {
    let settings = Settings::of(TABLE, &[("topics", "a"), ("threads", "2"), ("szie", "1")]).unwrap();
    let messages: Vec<_> =
        remarks(TABLE, settings.properties()).into_iter().map(|remark| remark.message).collect();
    assert_eq!(
        messages,
        ["szie is not a known setting, and has no effect", "threads has no effect: a task has one thread"]
    );
}
