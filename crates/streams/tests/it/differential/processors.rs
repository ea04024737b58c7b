//! The topologies of `Processors.java`.

use std::ops::{Bound, RangeBounds};
use std::time::Duration;

use klamm_streams::{BoxError, Builder, Clock, Context, Processor, Record, Store, Timer, Topic};

use super::harness::{Case, check, topic};
use super::values::{COUNTS, TIMED, Text, Texts, input, key_of};

const KEPT: Store<String, String> = Store::new("kept");
const LATEST: Store<String, String> = Store::new("latest");

type Outcome = Result<(), BoxError>;
type Call<'a> = Context<'a, Text, Text>;

/// A processor that is made of functions. `timers` has the running timers with their intervals.
#[derive(Clone)]
pub struct Scripted {
    pub clock: Clock,
    pub intervals: &'static [u64],
    pub timers: Vec<(Timer, u64)>,
    pub process: fn(&mut Scripted, &mut Call, Record<Text, Text>) -> Outcome,
    pub punctuate: fn(&mut Call, u64, i64) -> Outcome,
}

impl Scripted {
    pub fn new(process: fn(&mut Scripted, &mut Call, Record<Text, Text>) -> Outcome) -> Scripted {
        Scripted { clock: Clock::Stream, intervals: &[], timers: Vec::new(), process, punctuate: tick }
    }

    pub fn after(self, stream: Texts) -> Texts {
        stream.process(&[], move || self.clone())
    }

    fn with_store(self, stream: Texts) {
        stream.process(&[&KEPT], move || self.clone()).to(&topic("out"));
    }

    fn schedule(&mut self, context: &mut Call, interval: u64) {
        self.timers.push((context.schedule(self.clock, Duration::from_millis(interval)), interval));
    }
}

impl Processor<Text, Text> for Scripted {
    type Key = Text;
    type Value = Text;

    fn start(&mut self, context: &mut Call) -> Outcome {
        for &interval in self.intervals {
            self.schedule(context, interval);
        }
        Ok(())
    }

    fn process(&mut self, context: &mut Call, record: Record<Text, Text>) -> Outcome {
        (self.process)(self, context, record)
    }

    fn punctuate(&mut self, context: &mut Call, timer: Timer, time_ms: i64) -> Outcome {
        let (_, interval) = self.timers.iter().find(|(known, _)| *known == timer).unwrap();
        (self.punctuate)(context, *interval, time_ms)
    }
}

fn forward(context: &mut Call, record: Record<Text, Text>) -> Outcome {
    context.forward(record);
    Ok(())
}

fn tick(context: &mut Call, interval: u64, time_ms: i64) -> Outcome {
    forward(context, Record::new(Some("tick".into()), Some(interval.to_string()), time_ms))
}

fn swap(_: &mut Scripted, context: &mut Call, record: Record<Text, Text>) -> Outcome {
    let Some(key) = &record.key else { return Ok(()) };
    let mut kept = context.store(&KEPT);
    let old = kept.get(key)?;
    if record.value.is_some() || old.is_some() {
        kept.put(key, "first".into())?;
        match record.value.clone() {
            Some(value) => kept.put(key, value)?,
            None => kept.delete(key)?,
        }
    }
    forward(context, record.with_value(old))
}

fn listed(context: &mut Call, keys: impl RangeBounds<String>, limit: usize) -> String {
    context.store(&KEPT).range(keys, limit).unwrap().into_iter().map(|(key, value)| key + &value).collect()
}

fn ranges(script: &mut Scripted, context: &mut Call, record: Record<Text, Text>) -> Outcome {
    swap(script, context, record.clone())?;
    let Some(key) = record.key.clone() else { return Ok(()) };
    let found = [
        listed(context, .., 9),
        listed(context, key.clone().., 2),
        listed(context, ..=key.clone(), 9),
        listed(context, (Bound::Excluded("a".to_owned()), Bound::Excluded("d".to_owned())), 9),
        listed(context, key..="b".to_owned(), 9),
    ];
    forward(context, record.with_value(Some(found.join("/"))))
}

fn drain(context: &mut Call, _: u64, time_ms: i64) -> Outcome {
    for (key, value) in context.store(&KEPT).range(.., usize::MAX)? {
        context.forward(Record::new(Some(key.clone()), Some(format!("drained{value}")), time_ms));
        context.store(&KEPT).delete(&key)?;
    }
    Ok(())
}

fn headers(app: &Builder) {
    let all = input(app);
    let script = Scripted::new(|_, context, mut record| {
        let last = record.headers.get("h").unwrap_or(b"none").to_vec();
        record.headers.remove("i");
        record.headers.push("seen", &last);
        forward(context, record)
    });
    script.after(all.clone()).to_table("latest").to(&topic("out"));
    all.to(&topic("copy"));
}

fn describe(_: &mut Scripted, context: &mut Call, record: Record<Text, Text>) -> Outcome {
    let ((topic, partition, offset), time) = (context.position().unwrap(), context.stream_time_ms().unwrap());
    let text = format!("{topic},{partition},{offset},{time},{}", context.now_ms());
    forward(context, record.with_value(Some(text)))
}

fn shared_store(app: &Builder) {
    Scripted::new(swap).with_store(input(app));
    app.stream(&topic("alone")).to(&topic("copy"));
    Scripted::new(swap).with_store(app.stream(&topic("other")));
}

fn table_store(app: &Builder) {
    drop(app.table(&LATEST, &Topic::new("other")));
    let script = Scripted::new(|_, context, record| {
        let value = context.store(&LATEST).get(record.key.as_ref().unwrap())?;
        forward(context, record.with_value(value))
    });
    input(app).process(&[&LATEST], move || script.clone()).to(&topic("out"));
}

fn count_after(app: &Builder) {
    let script = Scripted::new(|_, context, mut record| {
        (record.key, record.timestamp_ms) = (key_of(&record.value), record.timestamp_ms / 2);
        forward(context, record)
    });
    script.after(input(app)).count("counts").to(&COUNTS);
}

fn toggle(script: &mut Scripted, context: &mut Call, record: Record<Text, Text>) -> Outcome {
    if record.key.as_deref() == Some("a") {
        match script.timers.pop() {
            Some((timer, _)) => context.cancel(timer),
            None => script.schedule(context, 5),
        }
    }
    Ok(())
}

/// Timers begin again at a restart.
fn with_timers(name: &str, clock: Clock) -> [Case; 3] {
    let draining = Scripted { clock, intervals: &[10], punctuate: drain, ..Scripted::new(swap) };
    let two = Scripted {
        clock,
        intervals: &[4, 6],
        ..Scripted::new(|_, context, record| forward(context, record))
    };
    let toggling = Scripted { clock, ..Scripted::new(toggle) };
    [
        Case::new(&format!("drain-{name}"), move |app| draining.clone().with_store(input(app)))
            // Java's cache logs the deletion of a key that it has never logged.
            .adjust(move |lines| {
                lines.retain(|it| clock == Clock::Wall || !it.is_changelog() || it.value != "~")
            }),
        Case::new(&format!("two-timers-{name}"), move |app| two.clone().after(input(app)).to(&topic("out"))),
        Case::new(&format!("cancel-{name}"), move |app| toggling.clone().after(input(app)).to(&topic("out"))),
    ]
    .map(Case::without_crashes)
}

fn cases() -> Vec<Case> {
    let mut cases = vec![
        Case::new("store", |app| Scripted::new(swap).with_store(input(app))),
        Case::new("ranges", |app| Scripted::new(ranges).with_store(input(app))),
        Case::new("headers", headers),
        Case::new("context", |app| {
            Scripted::new(describe)
                .after(app.stream(&TIMED).merge(app.stream(&topic("other"))))
                .to(&topic("out"));
        }),
        Case::new("shared-store", shared_store),
        Case::new("table-store", table_store),
        Case::new("count-after", count_after),
    ];
    cases.extend(with_timers("stream", Clock::Stream));
    cases.extend(with_timers("wall", Clock::Wall));
    cases
}

#[test]
fn results_equal_those_of_java() {
    check("processors", &cases());
}
