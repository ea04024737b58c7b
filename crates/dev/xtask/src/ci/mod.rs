//! Continuous integration: selects steps from the [`table`], and has the [`runner`] run them.
//!
//! All steps together take hours, so each is in a [`group`]. A default run has the fixed steps and one of five parts, and
//! ends by a [`deadline`]. The parts take turns, see [`rotation`], and the [`records`] say when each step last passed.

mod day;
mod deadline;
mod excerpt;
mod git;
mod group;
mod needs;
mod process;
pub mod properties;
mod queue;
mod records;
mod rotation;
mod runner;
pub mod seeds;
mod steps;
mod suites;
mod table;

use crate::Findings;
use crate::repo::Repo;
use deadline::Deadline;
use group::Group;
use needs::Need;
use queue::LANES;
use records::Records;
use steps::Step;

/// Runs `cargo xtask ci` with these arguments.
pub fn run(repo: &Repo, arguments: &[&str]) -> Findings {
    run_or_refuse(repo, arguments).unwrap_or_else(|fault| vec![format!("ci: {fault}")])
}

fn run_or_refuse(repo: &Repo, arguments: &[&str]) -> Result<Findings, String> {
    let records = Records::read(&repo.root)?;
    match arguments {
        [] => return runner::run(repo, plan(repo, &records)?, &records, Some(Deadline::new()?)),
        ["--plan"] => drop(plan(repo, &records)?),
        ["--advance"] => {
            let part = rotation::advance(&repo.root)?;
            println!("== the part is now {}; commit {}", part.name(), rotation::FILE);
        }
        ["--list"] => print_list(&records),
        ["--status"] => print_status(repo, &records),
        ["--all"] => return runner::run(repo, table::all(), &records, None),
        names => return runner::run(repo, named(names)?, &records, None),
    }
    Ok(Findings::new())
}

/// The steps and groups named. Includes the build if a step needs it, because that step would otherwise test the program of
/// an earlier commit.
fn named(names: &[&str]) -> Result<Vec<Step>, String> {
    let mut steps = table::all();
    if let Some(name) = names.iter().find(|name| !steps.iter().any(|step| step.is_called(name))) {
        return Err(format!("unknown step or group {name}; cargo xtask ci --list prints all of them"));
    }
    let is_named = |step: &Step| names.iter().any(|name| step.is_called(name));
    let needs_build = steps.iter().any(|step| is_named(step) && step.needs.contains(&Need::Klamm));
    steps.retain(|step| is_named(step) || (needs_build && step.name == table::BUILD));
    Ok(steps)
}

/// Selects the steps of a default run and prints them.
fn plan(repo: &Repo, records: &Records) -> Result<Vec<Step>, String> {
    let mut steps = table::all();
    let groups = [Group::Fixed, rotation::part(&repo.root)?];
    steps.retain(|step| groups.contains(&step.group));
    rotation::sort(&mut steps, records);
    for group in groups {
        let members = steps.iter().filter(|step| step.group == group);
        let names: Vec<&str> = members.map(|step| step.name).collect();
        println!("== {}, about {} minutes: {}", group.name(), minutes(group, records), names.join(" "));
    }
    if let Some(count) = git::commits_since_change(&repo.root, rotation::FILE) {
        println!(
            "== the part was chosen {count} commits ago; each submission needs cargo xtask ci --advance"
        );
    }
    Ok(steps)
}

/// The usual duration of a group, if its lanes end at the same time.
fn minutes(group: Group, records: &Records) -> u64 {
    let members = table::all().into_iter().filter(|step| step.group == group);
    let seconds = members.map(|step| {
        let lanes = if step.runs_alone() { 1 } else { LANES as u64 };
        records.usual_seconds(&step) / lanes
    });
    seconds.sum::<u64>().div_ceil(60)
}

fn print_list(records: &Records) {
    for group in Group::ALL {
        println!("== {}, about {} minutes", group.name(), minutes(group, records));
        for step in table::all().iter().filter(|step| step.group == group) {
            println!("{:<24}{:>5} s  {}", step.name, records.usual_seconds(step), step.meaning);
        }
    }
}

/// Prints when each step last passed, the oldest first.
fn print_status(repo: &Repo, records: &Records) {
    let mut steps = table::all();
    steps.sort_by_key(|step| (records.date_of_pass(step), step.group));
    for step in &steps {
        let passed = records.pass(step).map_or("never".to_owned(), |pass| {
            let ago = git::commits_since(&repo.root, &pass.commit);
            let ago = ago.map_or("unknown to git".to_owned(), |count| format!("{count} commits ago"));
            let times = format!("{:>5} s, processor {:>5} s", pass.wall_seconds, pass.processor_seconds);
            format!("{}  {ago:>16}  {}  {times}", pass.commit, pass.date)
        });
        println!("{:<24} {:<21} {passed}", step.name, step.group.name());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(names: &[&str]) -> Vec<&'static str> {
        named(names).unwrap().iter().map(|step| step.name).collect()
    }

    #[test]
    fn a_named_suite_gets_a_fresh_build() {
        assert_eq!(selected(&["kill9", "fmt"]), ["fmt", "build", "kill9"]);
        assert_eq!(selected(&["fmt"]), ["fmt"]);
    }

    #[test]
    fn a_named_group_gets_the_build_but_no_other_fixed_step() {
        let slow = selected(&["slow"]);
        assert!(slow.contains(&"planted") && slow.contains(&"arm64"), "{slow:?}");
        let others = named(&["slow"]).unwrap().into_iter().filter(|step| step.group != Group::Slow);
        assert_eq!(others.map(|step| step.name).collect::<Vec<_>>(), ["build"]);
    }

    #[test]
    fn an_unknown_name_is_refused() {
        assert!(named(&["fmt", "kill10"]).is_err_and(|fault| fault.contains("kill10")));
    }
}
