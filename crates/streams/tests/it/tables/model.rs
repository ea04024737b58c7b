//! The final rows of tables equal those of a plain model, whatever the partitions, commits, crashes and order of tasks are.

use std::collections::BTreeMap;

use klamm_base::rng::{Rng, SeededRng};
use klamm_streams::{Builder, CommitStep, TestDriver, Topic, Topology};
use klamm_testing::random::seeds;

use super::{A, B, Texts, pair, reference, send};

type Rows = BTreeMap<String, String>;

/// The name of a result, its operators, and its rows for those of `a` and `b`.
type Case = (&'static str, fn(Texts, Texts) -> Texts, fn(&Rows, &Rows) -> Rows);

const CASES: [Case; 9] = [
    (
        "filter",
        |a, _| a.filter(|value| is_kept(value)).store("filtered"),
        |a, _| rows(a, |_, value| is_kept(value).then(|| value.clone())),
    ),
    ("inner", |a, b| a.join(b).map(pair), |a, b| rows(a, |key, value| Some(value.clone() + b.get(key)?))),
    (
        "left",
        |a, b| a.left_join(b.filter(|value| is_kept(value))).map(pair),
        |a, b| {
            rows(a, |key, value| Some(pair((value.clone(), b.get(key).filter(|it| is_kept(it)).cloned()))))
        },
    ),
    (
        "outer",
        |a, b| a.outer_join(b).map(pair),
        |a, b| {
            a.keys()
                .chain(b.keys())
                .map(|key| (key.clone(), pair((a.get(key).cloned(), b.get(key).cloned()))))
                .collect()
        },
    ),
    (
        "diamond",
        |a, b| a.clone().join(b).map(pair).join(a.filter(|value| is_kept(value))).map(pair).store("diamond"),
        |a, b| rows(a, |key, value| Some(value.clone() + b.get(key).filter(|_| is_kept(value))? + value)),
    ),
    (
        "foreign",
        |a, b| a.join_foreign("f", b, |_, value| reference(value)).map(pair).store("foreign"),
        |a, b| rows(a, |_, value| Some(value.clone() + b.get(&reference(value)?)?)),
    ),
    (
        "foreign-left",
        |a, b| a.left_join_foreign("l", b, |_, value| reference(value)).map(pair).store("foreign-left"),
        |a, b| {
            rows(a, |_, value| {
                Some(pair((value.clone(), reference(value).and_then(|key| b.get(&key).cloned()))))
            })
        },
    ),
    (
        "foreign-self",
        |a, _| a.clone().join_foreign("s", a, |_, value| reference(value)).map(pair).store("foreign-self"),
        |a, _| rows(a, |_, value| Some(value.clone() + a.get(&reference(value)?)?)),
    ),
    (
        "foreign-derived",
        |a, b| {
            let (left, right) = (a.clone().join(b.clone()).map(pair), b.filter(|value| is_kept(value)));
            let joined = left.join_foreign("d", right, |_, value| reference(value)).map(pair);
            joined.store("foreign-derived").join(a).map(|(joined, _)| joined)
        },
        |a, b| {
            rows(a, |key, value| {
                Some(value.clone() + b.get(key)? + b.get(&reference(value)?).filter(|it| is_kept(it))?)
            })
        },
    ),
];

fn is_kept(value: &str) -> bool {
    !value.ends_with('0')
}

fn rows(of: &Rows, row: impl Fn(&String, &String) -> Option<String>) -> Rows {
    of.iter().filter_map(|(key, value)| Some((key.clone(), row(key, value)?))).collect()
}

/// Each result is also counted by its values, which shows wrong old values.
fn topology(operators: fn(Texts, Texts) -> Texts) -> Topology {
    let app = Builder::new();
    let result = operators(app.table("a", &A), app.table("b", &B));
    result.clone().to(&Topic::new("rows"));
    let counts = result.group_by(|_, value| (value, ())).count("count");
    counts.filter(|count| *count != 0).map(|count| count.to_string()).to(&Topic::new("counts"));
    app.build().unwrap()
}

fn step(driver: &mut TestDriver, rng: &mut SeededRng, tables: &mut [Rows; 2]) {
    let mut choose = |among: &[&'static str]| among[rng.below(among.len() as u64) as usize];
    let (topic, key) = (choose(&["a", "a", "b"]), choose(&["x", "y", "z"]));
    let value = [choose(&["x", "y", "z", "w", "-"]), choose(&["0", "1", "1"])].concat();
    let (table, time) = (&mut tables[usize::from(topic == "b")], rng.below(20));
    if rng.below(4) == 0 {
        table.remove(key);
        send(driver, &format!("{topic}:{key}@{time}"));
    } else {
        send(driver, &format!("{topic}:{key}={value}@{time}"));
        table.insert(key.to_owned(), value);
    }
    match rng.below(30) {
        0 => driver.crash_and_restore().unwrap(),
        1 => driver.crash_in_commit(CommitStep::Sent).unwrap(),
        2 => driver.crash_in_commit(CommitStep::Committed).unwrap(),
        3..=5 => driver.run().unwrap(),
        6..=15 => driver.hold(),
        _ => {}
    }
}

fn apply(driver: &mut TestDriver, topic: &'static str, rows: &mut Rows) {
    for record in driver.take_records(&Topic::<String, String>::new(topic)).unwrap() {
        match record.value {
            Some(value) => rows.insert(record.key, value),
            None => rows.remove(&record.key),
        };
    }
}

#[test]
fn final_rows_equal_the_model_randomized() {
    let topologies = CASES.map(|(_, operators, _)| topology(operators));
    for seed in seeds(0..450) {
        let (index, mut rng) = ((seed % CASES.len() as u64) as usize, SeededRng::new(seed));
        let (name, _, model) = CASES[index];
        let driver =
            TestDriver::new(topologies[index].clone()).seed(seed).partitions(1 + rng.below(4) as u16);
        let driver = driver.commit_every([1, 2, 3, 7, 100][rng.below(5) as usize]);
        let mut driver = if rng.below(3) == 0 { driver.without_cache() } else { driver };
        let (mut tables, mut found, mut counts) = ([Rows::new(), Rows::new()], Rows::new(), Rows::new());
        for _ in 0..4 {
            (0..8).for_each(|_| step(&mut driver, &mut rng, &mut tables));
            driver.commit().unwrap();
            apply(&mut driver, "rows", &mut found);
            apply(&mut driver, "counts", &mut counts);
            assert_eq!(found, model(&tables[0], &tables[1]), "{name} of {tables:?}");
            let count = |value| found.values().filter(|other| *other == value).count().to_string();
            assert_eq!(counts, found.values().map(|value| (value.clone(), count(value))).collect(), "{name}");
        }
    }
}
