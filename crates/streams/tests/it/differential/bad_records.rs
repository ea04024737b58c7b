//! The topologies of `BadRecords.java`.

use std::borrow::Cow;

use klamm_client::{Deserializer, Serializer};
use klamm_streams::{BoxError, Builder, Bytes, Reaction, Record, TestDriver, Topic, Topology};

use super::harness::{Case, Line, check, topic};
use super::processors::Scripted;
use super::values::{Text, input, key_of, number};

fn checked(value: Text) -> Result<Text, BoxError> {
    if number(&value) % 5 == 4 { Err("refused".into()) } else { Ok(value) }
}

struct Checked;

impl Serializer<String> for Checked {
    fn serialize<'a>(&self, _: &str, text: &'a String) -> Result<Cow<'a, [u8]>, BoxError> {
        checked(Some(text.clone())).map(|_| text.as_bytes().into())
    }
}

impl Deserializer<String> for Checked {
    fn deserialize(&self, _: &str, bytes: &Bytes) -> Result<String, BoxError> {
        checked(Some(String::from_utf8(bytes.to_vec())?)).map(Option::unwrap)
    }
}

fn plain(name: &'static str) -> Topic<Text, String> {
    Topic::new(name)
}

fn map(app: &Builder) {
    let all = input(app);
    all.clone().try_map(checked).to(&topic("out"));
    all.to(&topic("copy"));
}

fn write(app: &Builder) {
    let all = app.stream(&plain("in"));
    all.clone().to(&plain("out").values(Checked, Checked));
    all.to(&plain("copy"));
}

fn after_store(app: &Builder) {
    input(app).reduce("latest", |old, value| *old = value).updates().try_map(checked).to(&topic("out"));
}

fn timer(app: &Builder) {
    let script = Scripted {
        intervals: &[10],
        punctuate: |context, _, time_ms| {
            context.forward(Record::new(Some("tick".into()), Some("before".into()), time_ms));
            checked(Some(time_ms.to_string())).map(drop)
        },
        ..Scripted::new(|_, context, record| {
            context.forward(record.clone());
            checked(record.value).map(drop)
        })
    };
    script.after(input(app)).to(&topic("out"));
}

fn skipping(topology: Topology) -> TestDriver {
    TestDriver::new(topology.on_bad_record(|_| Reaction::Skip))
}

fn dead(lines: &mut [Line]) -> impl Iterator<Item = &mut Line> {
    lines.iter_mut().filter(|line| line.topic == "dead")
}

/// For a timer, Java writes a position of null and -1. After a sink, it has forgotten the key and value of the input.
fn without_input(line: &mut Line) {
    if !line.headers.iter().any(|it| it == "__streams.errors.topic=in") {
        line.headers.truncate(3);
        line.time = 0;
    }
    (line.key, line.value) = Default::default();
}

/// The texts about the error cannot be equal.
fn without_texts(line: &mut Line) {
    for name in ["exception", "message", "stacktrace"].map(|name| format!("__streams.errors.{name}=")) {
        line.headers
            .iter_mut()
            .filter(|header| header.starts_with(&name))
            .for_each(|header| header.truncate(name.len()));
    }
}

fn reactions(name: &str, build: fn(&Builder)) -> [Case; 3] {
    reactions_except(name, build, |_| {})
}

fn reactions_except(name: &str, build: fn(&Builder), adjust: fn(&mut Line)) -> [Case; 3] {
    [
        Case::new(&format!("{name}-stop"), build),
        Case::new(&format!("{name}-skip"), build).driver(skipping),
        // A dead letter keeps its time only if that is not in the future.
        Case::new(&format!("{name}-dead"), build)
            .driver(|topology| TestDriver::new(topology).dead_letters("dead").clock_at(1 << 40))
            .adjust(move |lines| {
                dead(lines).for_each(without_texts);
                dead(lines).for_each(adjust);
            }),
    ]
}

fn cases() -> Vec<Case> {
    let negative_time = Case::new("negative-time", |app| {
        app.stream(&topic("in").time(|_, value| 7 * number(value) - 14)).to(&topic("out"));
    });
    let cases = [
        reactions("read", |app| app.stream(&plain("in").values(Checked, Checked)).to(&plain("out"))),
        reactions("read-table", |app| {
            app.table("latest", &plain("in").values(Checked, Checked)).to(&plain("out"))
        }),
        reactions("map", map),
        reactions("write", write),
        reactions("after-repartition", |app| {
            input(app).key_by(key_of).repartition("moved").try_map(checked).to(&topic("out"));
        }),
        // Java's dead letter has the time of the aggregate, not that of the input.
        reactions_except("after-store", after_store, |line| line.time = 0),
        reactions_except("timer", timer, without_input).map(Case::without_crashes),
    ];
    cases.into_iter().flatten().chain([negative_time.driver(skipping)]).collect()
}

#[test]
fn results_equal_those_of_java() {
    check("bad_records", &cases());
}
