//! The topologies of `Joins.java`.
//!
//! Java never caches unmatched records. Where one input changes them twice, a cache logs only the outcome.

use klamm_streams::{Builder, JoinWindow, Stream};

use super::harness::{Case, Line, check, topic};
use crate::joins::setup::{self, Kind, Text, window};

const WINDOWS: [[u64; 3]; 5] = [[5, 5, 0], [0, 10, 3], [7, 2, 4], [0, 0, 1], [400, 1000, 0]];

type Texts = Stream<Text, Text>;

fn join(kind: Kind, name: &str, inputs: [Texts; 2], window: JoinWindow) -> Texts {
    setup::join(kind, name, inputs, window).map(Some)
}

fn inputs(app: &Builder) -> [Texts; 2] {
    ["l", "r"].map(|name| app.stream(&topic(name)))
}

fn rekeyed(stream: Texts) -> Texts {
    stream.map_entry(|key, value| (key, value))
}

fn usual() -> JoinWindow {
    window(3, 6, 2).in_memory()
}

fn case(name: &str, build: impl Fn(&Builder) -> Texts + 'static) -> Case {
    Case::new(name, move |app| build(app).to(&topic("out")))
}

fn of_kind(name: &str, kind: Kind) -> Vec<Case> {
    let plain = WINDOWS.map(|[before, after, grace]| {
        let window = window(before, after, grace).in_memory();
        case(&format!("{name}-{before}-{after}-{grace}"), move |app| join(kind, "j", inputs(app), window))
    });
    let generated =
        format!("KSTREAM-{}THIS-0000000006-store", if kind == Kind::Outer { "OUTER" } else { "JOIN" });
    let mut cases = vec![
        case(&format!("{name}-self"), move |app| {
            let stream = app.stream(&topic("l"));
            join(kind, "j", [stream.clone(), stream], usual())
        })
        .without_cache(),
        case(&format!("{name}-rekeyed"), move |app| {
            let [right, left] = ["r", "l"].map(|name| rekeyed(app.stream(&topic(name))));
            join(kind, "j", [left, right], usual())
        }),
        case(&format!("{name}-unnamed"), move |app| join(kind, &generated, inputs(app), usual())),
    ];
    cases.extend(plain);
    cases
}

fn only_matches(lines: &mut Vec<Line>) {
    lines.retain(|line| !line.topic.contains("-shared-") && !line.value.contains('_'));
}

fn cases() -> Vec<Case> {
    let mut cases = vec![
        case("repartitioned-twice", |app| {
            let right = app.stream(&topic("r")).repartition("first");
            join(Kind::Left, "j", [app.stream(&topic("l")), rekeyed(right)], usual())
        }),
        case("chain", |app| {
            let first = join(Kind::Left, "j", inputs(app), usual());
            join(Kind::Outer, "k", [first, app.stream(&topic("s"))], window(6, 3, 2).in_memory())
        })
        .without_cache(),
        case("outer-delayed", |app| join(Kind::Outer, "j", inputs(app), usual())).adjust(only_matches),
        // RocksDB counts a late record only if its whole segment has expired.
        case("left-on-disk", |app| join(Kind::Left, "j", inputs(app), window(3, 6, 2))).without_drop_counts(),
    ];
    for (name, kind) in [("inner", Kind::Inner), ("left", Kind::Left), ("outer", Kind::Outer)] {
        cases.extend(of_kind(name, kind));
    }
    cases
}

#[test]
fn results_equal_those_of_java() {
    check("joins", &cases());
}
