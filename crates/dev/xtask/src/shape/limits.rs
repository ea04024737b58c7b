//! The table of limits, `limits.txt`: a name and a number in each line.

use super::measures::Measure;
use crate::Findings;
use crate::repo::Repo;
use std::collections::BTreeMap;

/// Relative to the root of the repository.
const FILE: &str = "crates/dev/xtask/src/shape/limits.txt";
const HEADER: &str = "\
# Maximum values of `cargo xtask shape`. When a count becomes smaller, its limit does too.
# `cargo xtask shape --write` sets all limits to the present values.
";

/// Measures above their limits, and counts that have become smaller.
pub fn check(repo: &Repo, measures: &[Measure]) -> Findings {
    let table = std::fs::read_to_string(repo.root.join(FILE)).unwrap_or_default();
    compare(measures, parse(&table))
}

/// Replaces the table by the present values.
pub fn write(repo: &Repo, measures: &[Measure]) -> Findings {
    match std::fs::write(repo.root.join(FILE), table(measures)) {
        Ok(()) => Findings::new(),
        Err(error) => vec![format!("{FILE}: {error}")],
    }
}

type Limits<'a> = BTreeMap<&'a str, f64>;

fn table(measures: &[Measure]) -> String {
    let line = |measure: &Measure| format!("{} {}\n", measure.name, measure.new_limit());
    HEADER.to_owned() + &measures.iter().map(line).collect::<String>()
}

fn parse(table: &str) -> Limits<'_> {
    let lines = table.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once(' '));
    lines.filter_map(|(name, limit)| Some((name, limit.parse().ok()?))).collect()
}

fn compare(measures: &[Measure], mut limits: Limits<'_>) -> Findings {
    let mut findings: Findings =
        measures.iter().filter_map(|measure| finding(measure, limits.remove(measure.name))).collect();
    findings.extend(limits.into_keys().map(|name| format!("{FILE}: there is no measure {name}")));
    findings
}

fn finding(measure: &Measure, limit: Option<f64>) -> Option<String> {
    let Measure { name, value, meaning, note, .. } = measure;
    let new = measure.new_limit();
    match limit {
        None => Some(format!("{name} has no limit: write `{name} {new}` in {FILE}")),
        Some(limit) if *value > limit => {
            Some(format!("{name}: {} {meaning}; the limit is {limit}. {note}", measure.shown()))
        }
        Some(limit) if measure.is_far_below(limit) => Some(format!(
            "{name}: {value} {meaning}, better than the limit of {limit}: write `{name} {new}` in {FILE}, or run cargo xtask shape --write"
        )),
        Some(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measure(name: &'static str, value: f64, step: Option<f64>) -> Measure {
        Measure { name, value, step, meaning: "lines", note: "In a.rs".into() }
    }

    #[test]
    fn counts_keep_their_limits_and_averages_stay_below() {
        let findings = |value, step| compare(&[measure("a", value, step)], parse("# b 1\na 10\n"));
        assert_eq!(findings(10.0, None), [""; 0]);
        assert_eq!(findings(11.0, None), ["a: 11 lines; the limit is 10. In a.rs"]);
        assert_eq!(findings(11.0, Some(5.0)).len(), 1);
        assert_eq!(findings(8.0, Some(5.0)), [""; 0]);
        let smaller = findings(9.0, None);
        assert!(smaller.len() == 1 && smaller[0].contains("write `a 9` in crates/dev/xtask"), "{smaller:?}");
    }

    #[test]
    fn the_table_has_every_measure_and_no_other() {
        let measures = [measure("a", 7.0, None), measure("b", 7.2, Some(0.5))];
        let written = table(&measures);
        assert!(written.ends_with("values.\na 7\nb 7.5\n"), "{written}");
        assert_eq!(compare(&measures, parse(&written)), [""; 0]);
        assert_eq!(compare(&measures, parse("a 7\n")).len(), 1);
        assert_eq!(compare(&measures[..1], parse(&written)).len(), 1);
    }
}
