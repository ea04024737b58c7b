//! The topologies of `Aggregates.java`.

use klamm_streams::{Builder, Store, Table, Topic};

use super::harness::{Case, check, topic};
use super::values::{COUNTS, TIMED, Text, Texts, input, key_of, number};

fn twice(app: &Builder) -> Texts {
    input(app).flat_map(|value| match number(&value) {
        number if number % 3 == 0 => vec![value],
        number => vec![value, (number % 4 != 0).then(|| format!("{number}1"))],
    })
}

fn count(stream: Texts) {
    stream.count("counts").to(&COUNTS);
}

fn reduce(stream: Texts) -> Table<Text, Text> {
    stream.reduce("sums", |sum, value| *sum = Some((number(sum) + number(&value)).to_string()))
}

fn aggregate(app: &Builder) {
    let add = |all: &mut Text, value: Text| {
        *all = all.take().filter(|_| number(&value) % 5 != 0).map(|all| all + &value.unwrap());
    };
    twice(app).aggregate("all", || Some("i".to_owned()), add).to(&topic("out"));
}

fn both(stream: Texts) {
    count(stream.clone());
    reduce(stream).to(&topic("other"));
}

fn cases() -> Vec<Case> {
    let plain = |name| Topic::<Text, String>::new(name);
    let sums = |app: &Builder| reduce(twice(app)).changes().map(Option::flatten);
    vec![
        Case::new("count", |app| count(input(app))),
        Case::new("count-rekeyed", |app| count(input(app).key_by(key_of))),
        Case::new("count-twice", |app| count(twice(app))),
        Case::new("reduce", |app| reduce(twice(app)).to(&topic("out"))),
        Case::new("aggregate", aggregate),
        Case::new("unread", |app| drop(reduce(input(app)))),
        Case::new("chain", move |app| count(sums(app))),
        Case::new("chain-rekeyed", move |app| count(sums(app).key_by(key_of))),
        Case::new("shared-repartition", |app| both(input(app).key_by(key_of).repartition("shared"))),
        Case::new("own-repartitions", |app| both(input(app).key_by(key_of))),
        Case::new("merged", |app| count(input(app).merge(app.stream(&topic("other")).key_by(key_of)))),
        Case::new("timed", |app| reduce(app.stream(&TIMED)).to(&topic("out"))),
        Case::new("table", |app| {
            let [input, output] = ["in", "out"].map(Topic::<String, String>::new);
            app.table("latest", &input).to(&output);
        }),
        Case::new("table-from-source", move |app| {
            app.table(Store::new("latest").restored_from_source(), &plain("in")).to(&plain("out"));
        }),
        Case::new("table-timed", |app| app.table("latest", &TIMED).to(&topic("out"))),
        Case::new("to-table", move |app| twice(app).to_table_with_deletions("latest").to(&plain("out"))),
        Case::new("to-table-rekeyed", |app| input(app).key_by(key_of).to_table("latest").to(&topic("out"))),
    ]
}

#[test]
fn results_equal_those_of_java() {
    check("aggregates", &cases());
}
