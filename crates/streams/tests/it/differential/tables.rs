//! The topologies of `Tables.java`.

use klamm_streams::{Builder, Stream, Table, Topic};

use super::harness::{Case, check, topic};

type Key = Option<String>;

const OUT: Topic<Key, String> = Topic::new("out");
const LEFT_OUT: Topic<Key, String> = Topic::new("left-out");

fn derived() -> Vec<Case> {
    vec![
        Case::new("filter", |app| table(app, "a").filter(|value| is_even(value)).to(&OUT)),
        Case::new("map", |app| {
            table(app, "a").map_with_key(|key, value| key.clone().unwrap() + &value).to(&OUT)
        }),
        Case::new("map-to-null", |app| {
            table(app, "a").filter_map(|value| is_even(&value).then(|| value + "!")).to(&OUT)
        }),
        Case::new("stored", |app| {
            let mapped = table(app, "a").filter_map(|value| is_even(&value).then_some(value)).store("mapped");
            let filtered =
                mapped.filter_with_key(|key, value| key.as_deref() != Some("b") || value.len() == 1);
            filtered.store("filtered").to(&OUT);
        }),
    ]
}

fn regrouped() -> Vec<Case> {
    vec![
        Case::new("regroup-count", |app| count(table(app, "a"))),
        Case::new("regroup-reduce", |app| {
            let with = |sign| move |total: &mut String, value| *total = format!("{total}{sign}{value}");
            let groups = table(app, "a").group_by(|_, value| (Some(value[..1].to_owned()), value));
            groups.reduce("total", with('+'), with('-')).to(&OUT);
        }),
        // Java does not count the rows without a group.
        Case::new("regroup-nulls", |app| {
            let add = |total: &mut Option<String>, key: Key| total.as_mut().unwrap().push_str(&key.unwrap());
            let subtract = |total: &mut Option<String>, key: Key| {
                *total = total
                    .take()
                    .filter(|total| total.len() != 2)
                    .map(|total| total.replace(&key.unwrap(), ""));
            };
            table(app, "a")
                .group_by(|key, value| (reference(&value), key.clone().filter(|_| !value.ends_with('3'))))
                .aggregate("members", || Some("<".to_owned()), add, subtract)
                .to(&topic("out"));
        })
        .without_drop_counts(),
        Case::new("regroup-shared", |app| {
            let rows = table(app, "a").filter(|value| value != "1");
            let groups =
                rows.group_by(|key, value| (parity(&value), key.clone().unwrap())).repartition("groups");
            groups.clone().count("count").map(|count| count.to_string()).to(&Topic::new("counts"));
            groups
                .reduce("keys", |total, key| *total += &key, |total, key| *total = total.replace(&key, ""))
                .to(&OUT);
        }),
    ]
}

fn stream_joins() -> Vec<Case> {
    // Java's joins count the null values that `events` leaves out, and its repartition topics do not count null keys.
    vec![
        Case::new("stream-join", |app| events(app).join_table(&table(app, "a")).map(pair).to(&OUT))
            .without_drop_counts(),
        Case::new("stream-left-join", |app| events(app).left_join_table(&table(app, "a")).map(pair).to(&OUT))
            .without_drop_counts(),
        Case::new("stream-rekeyed-joins", |app| {
            let derived = table(app, "a").filter(|value| !value.starts_with('d')).map(|value| value + "!");
            let other = table(app, "b");
            let rekeyed = events(app).key_by(|value| reference(value));
            rekeyed.clone().repartition("inner").join_table(&derived).map(pair).to(&OUT);
            let joined = derived.outer_join(other).map(pair);
            rekeyed.repartition("left").left_join_table(&joined).map(pair).to(&LEFT_OUT);
        })
        .without_drop_counts(),
        Case::new("global-joins", |app| {
            let global = app.global_table("g", &Topic::<String, String>::new("g"));
            let events = events(app);
            events.clone().join_global(&global, |_, value| reference(value)).map(pair).to(&OUT);
            let moved = events.key_by(|value| reference(value)).repartition("moved");
            moved.left_join_global(&global, |key, _| key.clone()).map(pair).to(&LEFT_OUT);
        }),
    ]
}

fn table_joins() -> Vec<Case> {
    vec![
        Case::new("join", |app| table(app, "a").join(table(app, "b")).map(pair).to(&OUT)),
        Case::new("left-join", |app| table(app, "a").left_join(table(app, "b")).map(pair).to(&OUT)),
        Case::new("outer-join", |app| table(app, "a").outer_join(table(app, "b")).map(pair).to(&OUT)),
        Case::new("join-stored", |app| {
            count(table(app, "a").left_join(table(app, "b")).map(pair).store("joined"))
        }),
        Case::new("joins-regrouped", |app| {
            let left = table(app, "a").outer_join(table(app, "b").filter(|value| is_even(value))).map(pair);
            count(left.join(table(app, "c").left_join(table(app, "d")).map(pair)).map(pair));
        }),
        Case::new("self-left-join", |app| {
            let table = table(app, "a");
            table.clone().left_join(table.filter(|value| is_even(value))).map(pair).to(&OUT);
        }),
    ]
}

fn foreign_joins() -> Vec<Case> {
    let key = |_: &Key, value: &String| Some(reference(value));
    vec![
        Case::new("foreign-join", move |app| {
            table(app, "a").join_foreign("f", table(app, "b"), key).map(pair).to(&OUT)
        }),
        Case::new("foreign-left-join", move |app| {
            table(app, "a").left_join_foreign("f", table(app, "b"), key).map(pair).to(&OUT);
        }),
        Case::new("foreign-join-unnamed", move |app| {
            let store = "KTABLE-FK-JOIN-SUBSCRIPTION-STATE-STORE-0000000008";
            table(app, "a").join_foreign(store, table(app, "b"), key).map(pair).to(&OUT);
        }),
        Case::new("foreign-joins-regrouped", move |app| {
            let first = table(app, "a")
                .filter(|value| !value.ends_with('3'))
                .join_foreign("f", table(app, "b").map(|value| value + "!"), key)
                .map(|(left, right)| right + &left)
                .store("ab");
            count(first.left_join_foreign("g", table(app, "c"), key).map(pair).store("abc"));
        }),
        // Java counts outdated responses as dropped. After a crash, Klamm answers one with another subscription.
        Case::new("foreign-self-join", move |app| {
            let table = table(app, "a");
            table.clone().left_join_foreign("f", table, key).map(pair).store("joined").to(&OUT);
        })
        .without_crashes()
        .without_drop_counts(),
    ]
}

fn table(app: &Builder, name: &'static str) -> Table<Key, String> {
    app.table(name, &Topic::new(name))
}

fn events(app: &Builder) -> Stream<Key, String> {
    app.stream(&topic("events")).filter_map(|value| value)
}

fn count(table: Table<Key, String>) {
    table.group_by(|_, value| (parity(&value), value)).count("count").map(|count| count.to_string()).to(&OUT);
}

fn is_even(value: &str) -> bool {
    value.bytes().fold(0, u8::wrapping_add) & 1 == 0
}

fn parity(value: &str) -> Key {
    Some(if is_even(value) { "even" } else { "odd" }.to_owned())
}

fn reference(value: &str) -> Key {
    (!value.starts_with('-')).then(|| value[..1].to_owned())
}

fn pair((left, right): (impl Into<Option<String>>, impl Into<Option<String>>)) -> String {
    [left.into(), right.into()].map(|side| side.unwrap_or("null".to_owned())).join(",")
}

#[test]
fn results_equal_those_of_java() {
    let cases = [derived(), regrouped(), stream_joins(), table_joins(), foreign_joins()];
    check("tables", &cases.into_iter().flatten().collect::<Vec<_>>());
}
