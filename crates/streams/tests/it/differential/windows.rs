//! The topologies of `Windows.java`.

use std::time::Duration;

use klamm_streams::{
    BoxError, Builder, Context, Data, Processor, Record, Session, SessionStream, Sessions, Store, Stream,
    Table, Topic, WindowStream, Windowed, Windows,
};

use super::harness::{Case, Line, check, topic};

type Text = Option<String>;

const LONG: u64 = 100_000;
const SEEN: Store<String, String> = Store::new("seen");

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn case<K: Data, V: Data>(name: &str, table: impl Fn(Stream<Text, Text>) -> Table<K, V> + 'static) -> Case {
    Case::new(name, move |app: &Builder| table(app.stream(&topic("in"))).to(&Topic::new("out")))
}

/// Java needs a long retention to lose no final result. The same results must appear with the default.
fn with_default_retention(case: Case) -> Case {
    case.adjust_shape(|lines| lines.retain(|line| !line.contains(" changelog ")))
}

fn store<K, V>(retention_ms: u64) -> Store<K, V> {
    Store::new("s").retention(ms(retention_ms))
}

fn rekeyed(input: Stream<Text, Text>) -> Stream<Text, Text> {
    input.map_entry(|key, value| (key.map(|key| key + "!"), value))
}

/// Forwards the records that a function accepts.
struct Keep(Accept);

type Accept = fn(&mut Context<Text, Text>, &Record<Text, Text>) -> Result<bool, BoxError>;

impl Processor<Text, Text> for Keep {
    type Key = Text;
    type Value = Text;

    fn process(
        &mut self,
        context: &mut Context<Text, Text>,
        record: Record<Text, Text>,
    ) -> Result<(), BoxError> {
        if (self.0)(context, &record)? {
            context.forward(record);
        }
        Ok(())
    }
}

fn is_new(context: &mut Context<Text, Text>, record: &Record<Text, Text>) -> Result<bool, BoxError> {
    let seen = format!("{}@{}", record.key.as_deref().unwrap_or("null"), record.timestamp_ms);
    let is_new = context.store(&SEEN).get(&seen)?.is_none();
    if is_new {
        context.store(&SEEN).put(&seen, String::new())?;
    }
    Ok(is_new)
}

fn distinct(input: Stream<Text, Text>) -> Stream<Text, Text> {
    input.process(&[&SEEN], || Keep(is_new)).assume_partitioned()
}

fn in_order(input: Stream<Text, Text>) -> Stream<Text, Text> {
    let keep = || Keep(|context, record| Ok(context.stream_time_ms() == Some(record.timestamp_ms)));
    input.process(&[], keep).assume_partitioned()
}

fn windowed(input: Stream<Text, Text>, size: u64, advance: u64, grace: u64) -> WindowStream<Text, Text> {
    input.window(Windows::hopping(ms(size), ms(advance)).grace(ms(grace)))
}

fn gaps(input: Stream<Text, Text>, gap: u64, grace: u64) -> SessionStream<Text, Text> {
    input.sessions(Sessions::gap(ms(gap)).grace(ms(grace)))
}

fn append(list: &mut String, value: Text) {
    *list = format!("{list}+{}", value.as_deref().unwrap_or("null"));
}

fn combine(total: &mut Text, value: Text) {
    *total = total.take().zip(value).map(|(total, value)| format!("{total}+{value}"));
}

fn listed(input: WindowStream<Text, Text>, retention_ms: u64) -> Table<Windowed<Text>, String> {
    input.aggregate(store(retention_ms), || "i".to_owned(), append)
}

fn listed_sessions(input: SessionStream<Text, Text>, retention_ms: u64) -> Table<Session<Text>, String> {
    input.aggregate(store(retention_ms), || "i".to_owned(), append, |one, other| one.push_str(&other))
}

/// Java counts a late record once for each of its closed windows.
fn hopping(case: Case) -> Case {
    case.without_drop_counts()
}

fn windows() -> Vec<Case> {
    vec![
        case("tumbling-count", |input| windowed(input, 10, 10, 0).count("s")),
        case("tumbling-reduce", |input| windowed(input, 10, 10, 4).reduce("s", combine)),
        hopping(case("hopping-aggregate", |input| listed(windowed(input, 10, 4, 3), 25))),
        hopping(case("rekeyed-windows", |input| listed(windowed(rekeyed(input), 10, 5, 0), 10))),
        with_default_retention(case("final-tumbling", |input| {
            listed(windowed(input, 10, 10, 0).final_results(), 10)
        })),
        hopping(case("final-hopping", |input| listed(windowed(input, 10, 4, 3).final_results(), LONG))),
        with_default_retention(hopping(case("final-reduce", |input| {
            windowed(input, 6, 3, 7).final_results().reduce("s", combine)
        })))
        // With final results, Java's cache also logs the deletion of a window that never had a value.
        .adjust(|lines| lines.retain(|line| !is_deletion(line))),
        case("regrouped-windows", |input| {
            // After `aggregate` and without a cache, Java forwards the initial value as the old one of a new window.
            let lists = windowed(input, 10, 10, 4).reduce("s", combine);
            let counts =
                lists.group_by(|window, list| (window.key.clone(), list.map_or(0, |it| it.len() as i64)));
            counts.reduce("t", |total, count| *total += count, |total, count| *total -= count)
        }),
        case("joined-windows", |input| {
            let lists = listed(windowed(input.clone(), 10, 10, 4), 14);
            lists.join(windowed(input, 10, 10, 0).count("t")).map(|(list, count)| format!("{list}/{count}"))
        })
        .without_cache(),
        with_default_retention(case("chained-windows", |input| {
            let lists = listed(windowed(input, 5, 5, 2).final_results(), 7).updates();
            let lists = lists.map_entry(|window, list| (window.key, Some(list)));
            windowed(lists, 10, 10, 0).final_results().reduce("t", combine)
        })),
    ]
}

/// Java's cache also finds sessions that have expired, until it evicts them. Its store in memory counts such a write as dropped.
fn expiring(case: Case) -> Case {
    case.without_cache().without_drop_counts()
}

/// Without a cache, which final sessions never have, Java logs a deletion before each update that keeps the times. A crash
/// between the two would lose the session.
fn without_undone_deletions(lines: &mut Vec<Line>) {
    for index in (0..lines.len()).rev() {
        let (line, later) = (&lines[index], &lines[index + 1..]);
        if is_deletion(line) && later.iter().any(|it| (&it.topic, &it.key) == (&line.topic, &line.key)) {
            lines.remove(index);
        }
    }
}

fn session_case<V: Data>(
    name: &str,
    table: impl Fn(Stream<Text, Text>) -> Table<Session<Text>, V> + 'static,
) -> Case {
    case(name, table).adjust(without_undone_deletions)
}

fn is_deletion(line: &Line) -> bool {
    line.is_changelog() && line.value == "~"
}

fn sessions() -> Vec<Case> {
    vec![
        session_case("session-count", |input| gaps(input, 5, 0).count(store(LONG))),
        session_case("session-reduce", |input| gaps(input, 5, 8).reduce(store(LONG), combine)),
        expiring(session_case("session-aggregate", |input| listed_sessions(gaps(input, 4, 3), 9))),
        session_case("session-without-gap", |input| listed_sessions(gaps(rekeyed(input), 0, 2), 3)),
        expiring(session_case("session-least-retention", |input| {
            listed_sessions(gaps(distinct(input), 5, 3), 8)
        })),
        session_case("sessions-in-order", |input| gaps(in_order(input), 5, 0).count("s"))
            // When Java's cache extends a session that has expired in its store, it omits the deletion.
            .adjust(|lines| lines.retain(|line| line.value != "~")),
        session_case("final-sessions", |input| listed_sessions(gaps(input, 4, 3).final_results(), LONG)),
        session_case("final-sessions-least-retention", |input| {
            listed_sessions(gaps(distinct(input), 5, 3).final_results(), 8)
        }),
        session_case("joined-sessions", |input| {
            let lists = listed_sessions(gaps(input.clone(), 4, 3), LONG);
            lists
                .join(gaps(input, 4, 3).count(Store::new("t").retention(ms(LONG))))
                .map(|(list, count)| format!("{list}/{count}"))
        })
        .without_cache(),
    ]
}

#[test]
fn results_equal_those_of_java() {
    check("windows", &windows().into_iter().chain(sessions()).collect::<Vec<_>>());
}
