//! Which part a default run has, and which of its steps come first.
//!
//! A tracked file names the part. The results of earlier runs cannot decide it, because the run that checks a submission
//! has no way to commit them. So the part changes once for each submission, and a correction meets the same suites.

use super::group::Group;
use super::records::Records;
use super::steps::Step;
use std::path::Path;

/// Relative to the root of the repository.
pub const FILE: &str = ".ci/part";

/// The part of a default run.
pub fn part(root: &Path) -> Result<Group, String> {
    let text = std::fs::read_to_string(root.join(FILE)).map_err(|error| format!("{FILE}: {error}"))?;
    let name = text.trim();
    parts().find(|part| part.name() == name).ok_or_else(|| {
        let names: Vec<&str> = parts().map(Group::name).collect();
        format!("{FILE}: {name} is none of {}", names.join(", "))
    })
}

/// Writes the following part to the file, and returns it.
pub fn advance(root: &Path) -> Result<Group, String> {
    let present = part(root)?;
    let next = parts().cycle().skip_while(|part| *part != present).nth(1).expect("the cycle has no end");
    std::fs::write(root.join(FILE), format!("{}\n", next.name()))
        .map_err(|error| format!("{FILE}: {error}"))?;
    Ok(next)
}

fn parts() -> impl Iterator<Item = Group> + Clone {
    Group::ALL.into_iter().filter(|group| group.is_part())
}

/// Steps with a lower rank begin first, because time may run out. Within a part these are the steps whose last pass is the
/// oldest. Other groups keep their order, since some steps use earlier builds.
pub fn rank<'a>(step: &Step, records: &'a Records) -> (Group, Option<&'a str>) {
    (step.group, records.date_of_pass(step).filter(|_| step.group.is_part()))
}

/// Sorts by [`rank`]. Steps of equal rank keep their order.
pub fn sort(steps: &mut [Step], records: &Records) {
    steps.sort_by_key(|step| rank(step, records));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ci::records::tests::pass_at;
    use crate::ci::table;

    #[test]
    fn the_parts_take_turns() {
        let root = tempfile::tempdir().unwrap();
        std::fs::create_dir(root.path().join(".ci")).unwrap();
        std::fs::write(root.path().join(FILE), "tables-and-files\r\n").unwrap();
        for expected in
            [Group::Brokers, Group::Storage, Group::Clients, Group::Connect, Group::Tables].repeat(2)
        {
            assert_eq!(advance(root.path()), Ok(expected));
            assert_eq!(part(root.path()), Ok(expected));
        }
        std::fs::write(root.path().join(FILE), "slow\n").unwrap();
        assert!(part(root.path()).is_err_and(|fault| fault.contains("slow is none of brokers-and-links")));
    }

    #[test]
    fn the_step_with_the_oldest_pass_is_the_first_of_its_part() {
        let mut records = Records::default();
        for (name, date) in [("build", "2027-01-05"), ("example", "2027-01-04"), ("quorum", "2027-01-01")] {
            records.add_pass(name, pass_at(date));
        }
        let mut steps = ["build", "counts", "example", "quorum", "soak"].map(table::step);
        sort(&mut steps, &records);
        assert_eq!(steps.map(|step| step.name), ["build", "counts", "soak", "quorum", "example"]);
    }
}
