//! Damaged settings, date patterns and times are refused or accepted, and never cause a panic.

use klamm_connect_api::{FailureKind, Value};
use klamm_testing::mutation::Mutator;
use klamm_testing::random::seeds;

use super::read::{Words, text};
use super::replay::{Instance, RECORDED, instance};
use super::write::word;
use klamm_java::time::DatePattern;

/// Each has all fields of a time.
const PATTERNS: [&str; 5] = [
    "G yyyy-MM-dd'T'HH:mm:ss.SSSXXX",
    "EEEE, d MMMM yyyy G h:m:s.S a zzzz",
    "G yyyy DDDkkmmssSSSZ",
    "G yyyy LLL dd a K''m''s''S z",
    "G yyyy MM dd u HH mm ss SSS X",
];
/// Fields that contradict those of [`PATTERNS`].
const OTHER_FIELDS: &str = "YY w W F yy u E D YYYYww yyMMdd";
const TIMES: [i64; 7] =
    [0, -1, 1_709_251_199_999, -12_219_292_800_001, -62_200_000_000_000, i64::MIN, i64::MAX];

#[test]
fn damaged_date_patterns_and_times_are_read_or_refused_randomized() {
    let mut read = 0;
    for seed in seeds(0..5000) {
        let mut mutator = Mutator::new(seed);
        let (valid, millis) = (*mutator.pick(&PATTERNS), mutator.pick(&TIMES) / (1 + seed as i64 % 1000));
        let whole = DatePattern::new(valid).unwrap();
        assert_eq!(whole.parse(&whole.format(millis), 0), Some(millis), "{valid}");
        let pattern = DatePattern::new(&mutator.mutated_text(valid, OTHER_FIELDS)).unwrap_or(whole);
        let written = pattern.format(millis);
        assert!(written.len() <= 30 * pattern.text().len());
        let damaged = mutator.mutated_text(&written, "GMT+1:30 -0800 BC PM Sept\t24");
        read += [written, damaged].iter().filter_map(|text| pattern.parse(text, millis / 1000)).count();
    }
    assert!(read > 2500, "{read}");
}

#[test]
fn transforms_with_damaged_settings_keep_structs_and_schemas_together_randomized() {
    let mut cases: Vec<&str> = RECORDED.split("\nvalid ").skip(1).collect();
    cases.retain(|case| !case.starts_with("SimpleDateFormat"));
    let mut changed = 0;
    for seed in seeds(0..1000) {
        let mut mutator = Mutator::new(seed);
        let (case, other) = (*mutator.pick(&cases), *mutator.pick(&cases));
        let line = with_damaged_setting(case.lines().next().unwrap(), other, &mut mutator);
        let Ok(Instance::Transform(mut transform)) = instance(&line) else { continue };
        for input in case.lines().chain(other.lines()).filter_map(|line| line.strip_prefix("in ")) {
            let (_, mut record) = Words::new(input).record();
            match (transform.apply(&mut record, None), &record.value.schema, &record.value.value) {
                (Err(failure), ..) => assert_eq!(failure.kind, FailureKind::BadRecord, "{line}: {failure}"),
                (Ok(_), Some(schema), Value::Struct(fields)) => {
                    assert_eq!(fields.schema().fields().len(), schema.fields().len(), "{line}: {input}");
                    changed += 1;
                }
                _ => {}
            }
        }
    }
    assert!(changed > 100, "{changed}");
}

/// `line` has a class and its settings.
fn with_damaged_setting(line: &str, other: &str, mutator: &mut Mutator) -> String {
    let chosen = *mutator.pick(&Vec::from_iter(line.split(' ')));
    let Some((name, value)) = chosen.split_once('=') else { return line.to_owned() };
    line.replacen(chosen, &format!("{name}={}", word(&mutator.mutated_text(&text(value), other))), 1)
}
