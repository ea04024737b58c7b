//! Runs the seeds and the regressions without the engine.

use super::{ALL, backups, clients, connect, http, links, mysql, registry, words};
use crate::Target;
use crate::parts::Part;
use crate::seeds::files;

const PARTS: [&[Part]; 10] = [
    backups::PARTS,
    links::PARTS,
    words::PARTS,
    http::PARTS,
    registry::PARTS,
    connect::PARTS,
    connect::CONVERTERS_PARTS,
    connect::POSTGRES_PARTS,
    mysql::PARTS,
    clients::PARTS,
];

/// Runs a check on a thread with the stack of a program's main thread, so that a test can name all that fail.
fn passes(name: &str, check: impl FnOnce() + Send + 'static) -> bool {
    let thread = std::thread::Builder::new().name(name.to_owned()).stack_size(8 << 20);
    thread.spawn(check).unwrap().join().is_ok()
}

fn run_seeds_and_regressions(target: Target) {
    let mut inputs = (target.seeds)();
    assert!(!inputs.is_empty(), "the target has no seeds");
    let folder = format!("fuzz/regressions/{}", target.name);
    if files::root().join(&folder).is_dir() {
        inputs.extend(files::folder(&folder).into_iter().map(|(_, bytes)| bytes));
    }
    inputs.iter().for_each(|input| (target.run)(input));
}

#[test]
fn each_target_passes_its_seeds_and_regressions() {
    let fails = |target: &Target| {
        let target = *target;
        !passes(target.name, move || run_seeds_and_regressions(target))
    };
    let failed = Vec::from_iter(ALL.iter().copied().filter(fails).map(|target| target.name));
    assert!(failed.is_empty(), "{failed:?}");
}

/// Not all seeds are accepted, because some are cases that Java refuses.
fn check_acceptance(part: Part) {
    let seeds = (part.seeds)();
    let accepted = seeds.iter().filter_map(|seed| part.check(seed)).count();
    println!("{}: {accepted} of {} seeds are accepted", part.name, seeds.len());
    assert!(accepted > 0 && 3 * accepted >= seeds.len());
}

#[test]
fn each_part_accepts_at_least_a_third_of_its_seeds() {
    let fails = |part: &Part| {
        let part = *part;
        !passes(part.name, move || check_acceptance(part))
    };
    let failed = Vec::from_iter(PARTS.concat().into_iter().filter(fails).map(|part| part.name));
    assert!(failed.is_empty(), "{failed:?}");
}
