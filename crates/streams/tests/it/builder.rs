//! The mistakes that `Builder::build` reports.

use std::time::Duration;

use klamm_streams::{
    BoxError, Builder, Context, Data, ErrorKind, Json, Processor, Provided, Record, Store, TestDriver, Topic,
};

const IN: Topic<String, i64> = Topic::new("in");
const OUT: Topic<String, i64> = Topic::new("out");
const KEPT: Store<String, i64> = Store::new("kept");

#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
struct Registered(i64);

impl Data for Registered {
    type Format = Provided;
}

struct Ignoring;

impl Processor<String, i64> for Ignoring {
    type Key = String;
    type Value = i64;

    fn process(&mut self, _: &mut Context<String, i64>, _: Record<String, i64>) -> Result<(), BoxError> {
        Ok(())
    }
}

fn problems(app: Builder) -> String {
    let error = app.build().unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Topology);
    error.to_string().strip_prefix("invalid topology: ").unwrap().to_owned()
}

#[track_caller]
fn assert_refused<T>(expected: &str, build: impl FnOnce(&Builder) -> T) {
    let app = Builder::new();
    build(&app);
    let problems = problems(app);
    assert!(problems.starts_with(expected), "{problems}");
}

#[test]
fn inputs_are_read_once() {
    assert_refused("it reads no topic", |_| {});
    assert_refused("topic in is read twice", |app| (app.stream(&IN), app.stream(&IN)));
    assert_refused("topic in is read twice", |app| (app.stream(&IN), app.table("latest", &IN)));
    assert_refused("topic in is read twice", |app| (app.global_table("all", &IN), app.stream(&IN)));
}

#[test]
fn names_must_be_legal_in_kafka() {
    for name in ["", ".", "..", "a b", "ä", &"a".repeat(250)] {
        let (topic, expected) =
            (Topic::<String, i64>::named(name), format!("{name:?} cannot be the name of a topic"));
        assert_refused(&expected, |app| app.stream(&topic));
        assert_refused(&expected, |app| app.stream(&IN).to(&topic));
    }
    assert_refused("\"a/b-changelog\" cannot be", |app| app.stream(&IN).count("a/b"));
    assert_refused("\"a b-repartition\" cannot be", |app| app.stream(&IN).repartition("a b"));
    assert_refused("a store has an empty name", |app| app.stream(&IN).count(""));
    assert_refused("a repartition topic has an empty name", |app| app.stream(&IN).repartition(""));
}

#[test]
fn names_must_differ() {
    assert_refused("two stores have the name a", |app| app.stream(&IN).count("a").updates().count("a"));
    assert_refused("two operators need the internal topic a-repartition", |app| {
        app.stream(&IN).repartition("a").key_by(i64::to_string).count("a")
    });
}

#[test]
fn options_must_have_an_effect() {
    let kept = || Store::<String, i64>::new("kept");
    assert_refused("store kept has a retention, but no windows", |app| {
        app.table(kept().retention(Duration::from_secs(1)), &IN)
    });
    assert_refused("store kept is not of Builder::table", |app| {
        app.stream(&IN).count(kept().restored_from_source())
    });
    assert_refused("the repartition topic a needs at least 1 partition", |app| {
        app.stream(&IN).repartition_into("a", 0)
    });
}

#[test]
fn processors_need_partitioned_input_and_the_types_of_their_stores() {
    assert_refused("keys may have changed before the processor with the store kept", |app| {
        app.stream(&IN).key_by(i64::to_string).process(&[&KEPT], || Ignoring)
    });
    assert_refused("store kept has other types", |app| {
        let other = Store::<String, String>::new("kept");
        app.stream(&IN).process(&[&KEPT, &other], || Ignoring)
    });
    let app = Builder::new();
    app.stream(&IN).key_by(i64::to_string).assume_partitioned().process(&[&KEPT], || Ignoring).to(&OUT);
    assert!(!app.build().unwrap().to_string().contains("repartition"));
}

#[test]
fn a_provided_format_must_be_given_first() {
    let registered = Topic::<String, Registered>::new("registered");
    assert_refused("the format of it::builder::Registered is Provided", |app| app.stream(&registered));

    let app = Builder::new();
    app.stream(&IN).to(&OUT);
    assert!(problems(app.format::<Registered>(Json, Json)).starts_with("Builder::format must come before"));

    let app = Builder::new().format::<Registered>(Json, Json);
    app.stream(&IN).map(Registered).to_table("latest").to(&registered);
    let mut driver = TestDriver::new(app.build().unwrap());
    driver.send(&IN, "a", 7).unwrap();
    assert_eq!(driver.take_bytes("test-latest-changelog").unwrap()[0].value, Some("7".into()));
    assert_eq!(driver.take(&registered).unwrap(), [("a".to_owned(), Registered(7))]);
}

#[test]
fn all_mistakes_are_reported_together() {
    let app = Builder::new();
    drop((app.stream(&IN).count(""), app.stream(&IN)));
    assert_eq!(
        problems(app),
        "a store has an empty name; topic in is read twice; read it once, and clone the stream or table"
    );
}
