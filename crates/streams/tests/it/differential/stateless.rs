//! The topologies of `Stateless.java`.

use klamm_streams::Builder;

use super::harness::{Case, check, topic};
use super::values::{TIMED, Text, input, key_of, number};

fn values(app: &Builder) {
    input(app)
        .filter(|value| number(value) % 5 != 1)
        .filter_map(|value| Some(if number(&value) % 5 == 2 { None } else { value }))
        .filter_with_key(|key, _| key.as_deref() != Some("c"))
        .flat_map(|value| vec![value.clone(); 1 + number(&value) as usize % 2])
        .map_with_key(|key, value| value.or(key.clone()))
        .inspect(|_, _| {})
        .map_entry(|key, value| (value, key))
        .to(&topic("out"));
}

fn marked(mark: &'static str) -> impl Fn(Text) -> Text {
    move |value| Some(format!("{mark}{}", number(&value)))
}

fn forks(app: &Builder) {
    let all = input(app);
    let (first, second) = (all.clone().map(marked("x")), all.clone().map(marked("y")));
    second.clone().to(&topic("out"));
    all.clone().to(&topic("out"));
    all.for_each(|_, _| {});
    first.clone().merge(second).to(&topic("out"));
    first.to(&topic("other"));
}

fn branches(app: &Builder) {
    let (even, odd) = input(app).branch(|_, value| number(value) % 2 == 0);
    let (keyless, other) = odd.branch(|key, _| key.is_none());
    keyless.to(&topic("keyless"));
    other.map(marked("odd")).merge(even).to(&topic("out"));
}

fn repartition_twice(app: &Builder) {
    input(app)
        .repartition_into("first", 1)
        .flat_map(|value| [0, 1].map(|more| Some((number(&value) + more).to_string())))
        .key_by(key_of)
        .repartition("second-repartition")
        .to(&topic("out"));
}

fn repartitions_meet(app: &Builder) {
    let all = input(app);
    let later = all.clone().map(|value| value);
    let earlier = all.map(marked("x")).repartition("earlier");
    let first = later.filter(|value| number(value) % 3 > 0).repartition("later");
    earlier.merge(first).to(&topic("out"));
}

fn numbering(app: &Builder) {
    let moved = app.stream(&topic("z")).repartition("moved");
    let (y, x) = (app.stream(&topic("y")), app.stream(&topic("x")));
    y.repartition("again").to(&topic("between"));
    x.merge(moved).to(&topic("out"));
    app.stream(&topic("between")).to(&topic("last"));
}

fn cycle(app: &Builder) {
    let all = input(app).merge(app.stream(&topic("again")));
    all.filter(|value| number(value) > 0)
        .map(|value| Some((number(&value) / 3).to_string()))
        .to(&topic("again"));
}

fn cases() -> Vec<Case> {
    vec![
        Case::new("values", values),
        Case::new("forks", forks),
        Case::new("branches", branches),
        Case::new("merge", |app| {
            let [one, two, three] = ["one", "two", "three"].map(|name| app.stream(&topic(name)));
            one.merge(two).merge(three).to(&topic("out"));
        }),
        Case::new("dynamic", |app| {
            input(app).to_dynamic(|key, value| {
                format!("out-{}{}", key.as_deref().unwrap_or("null"), number(value) % 2)
            });
        }),
        Case::new("repartition", |app| input(app).key_by(key_of).repartition("by-value").to(&topic("out"))),
        Case::new("repartition-twice", repartition_twice),
        Case::new("repartitions-meet", repartitions_meet),
        Case::new("numbering", numbering),
        Case::new("time", |app| app.stream(&TIMED).repartition("timed").to(&topic("out"))),
        Case::new("cycle", cycle),
    ]
}

#[test]
fn results_equal_those_of_java() {
    check("stateless", &cases());
}
