//! The final rows of random topologies of tables equal those of a plain model, whatever the partitions, commits, crashes and
//! order of tasks are.

use std::collections::BTreeMap;

use klamm_base::rng::{Rng, SeededRng};
use klamm_streams::{Builder, CommitStep, TestDriver, Topic, Topology};
use klamm_testing::random::seeds;

use super::{A, B, Texts, pair, reference, send, unstable_builder};

type Rows = BTreeMap<String, String>;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    Filter,
    FilterMap,
    Store,
    Regroup,
    Inner,
    Left,
    Outer,
    Foreign,
    ForeignLeft,
}

/// An operator with its two inputs. The tables 0 and 1 are `a` and `b`, and each operator adds one.
type Operator = (Kind, usize, usize);

fn operators(rng: &mut SeededRng) -> Vec<Operator> {
    use Kind::{Filter, FilterMap, Foreign, ForeignLeft, Inner, Left, Outer, Regroup, Store};
    let kinds = [Filter, FilterMap, Store, Regroup, Inner, Left, Outer, Foreign, ForeignLeft];
    let operator = |tables| {
        let (kind, other) = (kinds[rng.below(kinds.len() as u64) as usize], rng.below(tables) as usize);
        let last = tables as usize - 1;
        if is_binary(kind) && rng.below(2) == 0 { (kind, other, last) } else { (kind, last, other) }
    };
    let mut all: Vec<Operator> = (2..7).map(operator).collect();
    all.truncate(1 + rng.below(5) as usize);
    all
}

fn is_binary(kind: Kind) -> bool {
    !matches!(kind, Kind::Filter | Kind::FilterMap | Kind::Store | Kind::Regroup)
}

fn is_kept(value: &str) -> bool {
    !value.ends_with('0')
}

/// A count as a value that is also a foreign key.
fn counted(count: i64) -> String {
    format!("{}{count}", ["x", "y", "z"][count.rem_euclid(3) as usize])
}

fn table(kind: Kind, name: &str, one: Texts, other: Texts) -> Texts {
    match kind {
        Kind::Filter => one.filter(|value| is_kept(value)),
        Kind::FilterMap => one.filter_map(|value| is_kept(&value).then_some(value)),
        Kind::Store => one.store(name),
        Kind::Regroup => {
            let counts = one.group_by(|_, value| (value[..1].to_owned(), ())).count(name);
            counts.filter(|count| *count != 0).map(counted)
        }
        Kind::Inner => one.join(other).map(pair),
        Kind::Left => one.left_join(other).map(pair),
        Kind::Outer => one.outer_join(other).map(pair),
        Kind::Foreign => one.join_foreign(name, other, |_, value| reference(value)).map(pair).store(name),
        Kind::ForeignLeft => {
            one.left_join_foreign(name, other, |_, value| reference(value)).map(pair).store(name)
        }
    }
}

fn rows(kind: Kind, one: &Rows, other: &Rows) -> Rows {
    let row = |key: &String| {
        let (left, right) = (one.get(key).cloned(), other.get(key).cloned());
        let foreign = left.as_deref().and_then(reference).and_then(|key| other.get(&key).cloned());
        match kind {
            Kind::Filter | Kind::FilterMap => left.filter(|value| is_kept(value)),
            Kind::Store => left,
            Kind::Regroup => {
                let count = one.values().filter(|value| value.starts_with(key)).count();
                (count > 0).then(|| counted(count as i64))
            }
            Kind::Inner => left.zip(right).map(pair),
            Kind::Left => Some(pair((left?, right))),
            Kind::Outer => (left.is_some() || right.is_some()).then(|| pair((left, right))),
            Kind::Foreign => left.zip(foreign).map(pair),
            Kind::ForeignLeft => Some(pair((left?, foreign))),
        }
    };
    let keys = ["x", "y", "z", "w", "-", "_"].map(str::to_owned).into_iter();
    keys.filter_map(|key| Some((key.clone(), row(&key)?))).collect()
}

fn model(operators: &[Operator], inputs: &[Rows; 2]) -> Rows {
    let mut tables = inputs.to_vec();
    for &(kind, one, other) in operators {
        tables.push(rows(kind, &tables[one], &tables[other]));
    }
    tables.pop().unwrap()
}

/// The result is also counted by its values, which shows wrong old values. Joins are stored only if the builder demands it.
fn topology(operators: &[Operator], builder: fn() -> Builder) -> Topology {
    let build = |stores_joins: bool| {
        let app = builder();
        let mut tables = vec![app.table("a", &A), app.table("b", &B)];
        for (index, &(kind, one, other)) in operators.iter().enumerate() {
            let next = table(kind, &format!("t{index}"), tables[one].clone(), tables[other].clone());
            let is_stored = stores_joins && matches!(kind, Kind::Inner | Kind::Left | Kind::Outer);
            tables.push(if is_stored { next.store(format!("t{index}")) } else { next });
        }
        let result = tables.pop().unwrap();
        result.clone().to(&Topic::new("rows"));
        let counts = result.group_by(|_, value| (value, ())).count("count");
        counts.filter(|count| *count != 0).map(|count| count.to_string()).to(&Topic::new("counts"));
        app.build()
    };
    build(false).or_else(|_| build(true)).unwrap()
}

/// The inputs have different numbers of partitions if the topology allows that.
fn driver(topology: &Topology, rng: &mut SeededRng) -> TestDriver {
    let [a, b] = [(); 2].map(|()| 1 + rng.below(4) as u16);
    let with = |b| TestDriver::new(topology.clone()).partitions(a).partitions_of("b", b);
    let driver = with(if with(b).run().is_ok() { b } else { a }).seed(rng.below(1 << 32));
    let driver = driver.commit_every([1, 2, 3, 7, 100][rng.below(5) as usize]);
    if rng.below(3) == 0 { driver.without_cache() } else { driver }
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
    for seed in seeds(0..250) {
        let mut rng = SeededRng::new(seed);
        let operators = operators(&mut rng);
        let builder: fn() -> Builder = if rng.below(3) == 0 { unstable_builder } else { Builder::new };
        let driver = driver(&topology(&operators, builder), &mut rng);
        // Without transactions, a crash lets an aggregation count a change twice.
        let is_exact = rng.below(3) > 0 || operators.iter().any(|(kind, ..)| *kind == Kind::Regroup);
        let mut driver = if is_exact { driver } else { driver.at_least_once() };
        let (mut tables, mut found, mut counts) = ([Rows::new(), Rows::new()], Rows::new(), Rows::new());
        for _ in 0..4 {
            (0..8).for_each(|_| step(&mut driver, &mut rng, &mut tables));
            driver.commit().unwrap();
            apply(&mut driver, "rows", &mut found);
            apply(&mut driver, "counts", &mut counts);
            assert_eq!(found, model(&operators, &tables), "{operators:?} of {tables:?}; exact: {is_exact}");
            let count = |value| found.values().filter(|other| *other == value).count().to_string();
            let expected: Rows = found.values().map(|value| (value.clone(), count(value))).collect();
            assert!(!is_exact || counts == expected, "{operators:?}: {counts:?} of {found:?}");
        }
    }
}
