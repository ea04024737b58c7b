//! Runs the cases that Java has recorded, and compares the results.

use klamm_connect_api::plugin::Factory;
use klamm_connect_api::{
    FailureKind, Origin, Plugins, Predicate, Settings, TopicPartition, Transform, Verdict,
};

use super::intended::{Difference, with_javas_defaults};
use super::read::{Words, text};
use super::write;
use klamm_java::time::DatePattern;

/// Noon of 15 June 2025, from which the generator counts years with two digits.
const NOW_MS: i64 = 1_749_988_800_000;

pub enum Instance {
    Transform(Box<dyn Transform>),
    Predicate(Box<dyn Predicate>),
    Pattern(DatePattern),
}

/// `line` has the class, and its settings as `name=value`. The error is the reason why they are refused.
pub fn instance(line: &str) -> Result<Instance, String> {
    let (name, pairs) = line.split_once(' ').unwrap_or((line, ""));
    let pairs: Vec<_> = pairs
        .split(' ')
        .filter_map(|pair| pair.split_once('='))
        .map(|(name, value)| (name, text(value)))
        .collect();
    if name == "SimpleDateFormat" {
        return crate::date_pattern::parse(&pairs[0].1)
            .map(Instance::Pattern)
            .map_err(|failure| failure.message);
    }
    let plugins = crate::register(Plugins::default());
    let packages = [
        "org.apache.kafka.connect.transforms.",
        "io.debezium.transforms.",
        "io.debezium.connector.mysql.transforms.",
        "io.confluent.connect.transforms.",
        "org.apache.iceberg.connect.transforms.",
    ];
    let class = packages.iter().find_map(|package| plugins.get(&format!("{package}{name}"))).expect(name);
    let pairs: Vec<_> = pairs.iter().map(|(name, value)| (*name, value.as_str())).collect();
    let settings = Settings::of(class.settings, &pairs).map_err(|problems| problems[0].message.clone())?;
    let made = match class.factory {
        Factory::Transform(make) => make(&settings).map(Instance::Transform),
        Factory::Predicate(make) => make(&settings).map(Instance::Predicate),
        _ => panic!("{name} is neither a transform nor a predicate"),
    };
    made.map_err(|failure| failure.message)
}

impl Instance {
    /// The result for one input, in the notation of the cases.
    pub fn answer(&mut self, input: &str) -> String {
        match self {
            Instance::Transform(transform) => transformed(&mut **transform, input),
            Instance::Predicate(predicate) => {
                predicate.test(&Words::new(input).record().1).unwrap().to_string()
            }
            Instance::Pattern(pattern) => match input.split_at(1) {
                ("t", millis) => format!("s{}", write::word(&pattern.format(millis.parse().unwrap()))),
                (_, word) => pattern
                    .parse(&text(word), NOW_MS)
                    .map_or("refused".to_owned(), |millis| format!("t{millis}")),
            },
        }
    }
}

fn transformed(transform: &mut dyn Transform, input: &str) -> String {
    let (offset, before) = Words::new(input).record();
    let partition = TopicPartition::new("original", 0);
    let origin = offset.map(|offset| Origin {
        partition,
        offset,
        timestamp_ms: None,
        key: None,
        value: None,
        headers: Vec::new(),
    });
    let mut record = before.clone();
    match transform.apply(&mut record, origin.as_ref()) {
        Ok(Verdict::Keep) => write::result(&record, &before),
        Ok(Verdict::Drop) => "dropped".to_owned(),
        Err(failure) if failure.kind == FailureKind::BadRecord => "refused".to_owned(),
        Err(failure) => failure.message,
    }
}

/// Returns the number of results that were compared.
fn replay(cases: &str) -> usize {
    let (mut case, mut input, mut current) = ("", "", Err::<Instance, _>(String::new()));
    let (mut count, mut differences) = (0, Vec::new());
    for line in cases.lines().filter(|line| !line.starts_with('#')) {
        let (expected, actual) = match line.split_once(' ').unwrap() {
            ("in", rest) => {
                input = rest;
                continue;
            }
            ("out", _) if current.is_err() => continue,
            ("out", expected) => (expected, current.as_mut().unwrap().answer(input)),
            (validity, rest) => {
                (case, input, current) = (rest, "", instance(&with_javas_defaults(rest)));
                (validity, if current.is_ok() { "valid" } else { "invalid" }.to_owned())
            }
        };
        count += 1;
        if expected == actual {
            continue;
        }
        let is_intended = match &mut current {
            Ok(Instance::Transform(transform)) if !input.is_empty() => {
                let failure = transform.apply(&mut Words::new(input).record().1, None).err();
                Difference { case, input, java: expected, klamm: &actual, failure }.is_intended()
            }
            _ => false,
        };
        if !is_intended {
            differences.push(format!("{case}\n  input: {input}\n   Java: {expected}\n  Klamm: {actual}"));
        }
    }
    differences.sort_by_key(String::len);
    assert!(
        differences.is_empty(),
        "{} of {count} differ:\n{}",
        differences.len(),
        differences[..differences.len().min(30)].join("\n")
    );
    count
}

pub const RECORDED: &str = include_str!("recorded.txt");
const RECORDED_OUTBOX: &str = include_str!("recorded-outbox.txt");
const RECORDED_ICEBERG: &str = include_str!("recorded-iceberg.txt");

#[test]
fn results_equal_those_recorded_from_java() {
    assert!(replay(RECORDED) > 500);
    assert!(replay(RECORDED_OUTBOX) > 100);
    assert!(replay(RECORDED_ICEBERG) > 100);
}

#[test]
fn every_class_has_recorded_cases() {
    for class in crate::register(Plugins::default()).classes() {
        let (_, name) = class.name.split_once("transforms.").unwrap();
        let sets = [RECORDED, RECORDED_OUTBOX, RECORDED_ICEBERG];
        let is_recorded = sets.iter().any(|cases| cases.contains(&format!("\nvalid {name}")));
        let lacks_original = class.name.starts_with("io.confluent.") || name == "UnwrapFromEnvelope";
        assert!(is_recorded || lacks_original, "{name}");
    }
}

#[test]
#[ignore = "needs the cases in the file that KLAMM_TEST_TRANSFORM_CASES names"]
fn fresh_transform_cases_have_javas_results() {
    let file = std::env::var("KLAMM_TEST_TRANSFORM_CASES").expect("KLAMM_TEST_TRANSFORM_CASES is set");
    let count = replay(&std::fs::read_to_string(file).unwrap());
    println!("{count} results are equal, or differ on purpose");
    assert!(count > 0);
}
