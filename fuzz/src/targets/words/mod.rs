//! Words of command lines, settings and files.
//!
//! - here: plans of offsets, dates and durations of the tools; patterns of clients; networks of ACLs
//! - `java`: Java's durations, ids and regular expressions; `times`: date patterns, ISO 8601 and zones
//! - `records`: files of records, filters and cursors of the console and `klamm record`

mod java;
mod records;
mod times;

use std::net::IpAddr;

use klamm_security::acl::{Network, host_address};

use crate::Target;
use crate::foreign::{csv, datetime};
use crate::input::{Input, seeds_of};
use crate::parts::{self, Accepted, Part};

pub const TARGET: Target = Target {
    name: "words",
    meaning: "plans of offsets, dates, durations and patterns; networks of ACLs; files and filters of records",
    run: |input| parts::run(PARTS, input),
    seeds: || parts::seeds(PARTS),
};

pub const PARTS: &[Part] = &[
    Part::new("plans of offsets", plan, || seeds_of(&[], &PLANS)),
    Part::new("dates of tools", date, || seeds_of(&[], &DATES)),
    Part::new("patterns of clients", pattern, || seeds_of(&[], &PATTERNS)),
    Part::new("networks", network, || seeds_of(&[], &NETWORKS)),
    java::DURATIONS,
    java::ENCODINGS,
    java::PATTERNS,
    times::DATE_PATTERNS,
    times::ISO,
    times::ZONES,
    records::FILES,
    records::EXPORTS,
    records::FILTERS,
    records::CURSORS,
];

const PLANS: [&str; 2] = ["group,topic,3,17", "\"a \"\"group\"\"\",\"topic, with\",0,-1\ngroup,t,1,2\n"];
const DATES: [&str; 5] =
    ["2026-11-21T10:00:00.000", "2026-11-21T10:00:00.5+01:00", "1-1-1T1:1:1Z", "P1DT2H3M4.5S", "-PT-0.5S"];
const PATTERNS: [&str; 5] = [
    "a.*|(?P<n>b)[[:alpha:]x-z]{2,3}?",
    "\\pL\\p{Greek}\\x{10FFFF}\\Q*\\E$",
    "(?i-s:a)(?:b)+?",
    "[^a-\\d]]",
    "x{1001}",
];
const NETWORKS: [&str; 3] = ["10.1.0.0/16", "2001:db8::1/32", "[fe80::001.2.3.4%eth0]/+64"];

/// A decoded value stays the same when it is encoded and decoded again.
fn plan(input: Input<'_>) -> Accepted {
    let text = input.rest_text()?;
    let _ = csv::read_plan(text, &[]);
    let row = csv::read(text, csv::Columns::WithGroup).ok()?;
    let line = csv::write(Some(&row.group), &row.partition, row.offset);
    let again = csv::read(line.trim_end_matches('\n'), csv::Columns::WithGroup);
    assert!(again.is_ok_and(|again| again == row), "{line:?}");
    Some(())
}

/// A date, or a duration before the present.
fn date(input: Input<'_>) -> Accepted {
    let text = input.rest_text()?;
    (datetime::date_time(text).is_ok() || datetime::before(1_700_000_000_000, text).is_ok()).then_some(())
}

fn pattern(input: Input<'_>) -> Accepted {
    klamm_coordinator::re2::check_syntax(input.rest_text()?).ok().map(drop)
}

/// A network contains its own address, except 0.0.0.0, as in Kafka.
fn network(input: Input<'_>) -> Accepted {
    let text = input.rest_text()?;
    let network = Network::parse(text).ok()?;
    let own = text.split('/').next()?.parse::<IpAddr>().ok()?;
    assert!(network.contains(own) || own.is_unspecified(), "{text}");
    assert_eq!(host_address(own).parse(), Ok(own));
    Some(())
}
