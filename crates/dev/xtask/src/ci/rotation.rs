//! Which part a default run has, and which of its steps come first.
//!
//! A step has had its turn when it passed or was left out. So a step that never fits, or that a machine forbids, does not
//! keep the rotation at its part. A step that fails does keep it there, so that the next run tests the correction.

use super::group::Group;
use super::records::Records;
use super::steps::Step;

/// The part with the step whose last turn is the oldest; of equal parts, the first.
pub fn next_part(steps: &[Step], records: &Records) -> Group {
    let last_turn = |step| records.date_of_pass(step).max(records.left_out(step));
    let rotating = steps.iter().filter(|step| step.group.is_part());
    let (_, part) = rotating.map(|step| (last_turn(step), step.group)).min().expect("the parts have steps");
    part
}

/// Steps with a lower rank begin first, because time may run out. Within a part these are the steps whose last pass is the
/// oldest, and therefore those that its last run left out. Other groups keep their order, since some steps use earlier builds.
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

    const PARTS: [Group; 4] = [Group::Brokers, Group::Storage, Group::Clients, Group::Connect];

    /// Records a default run in which all steps pass, except that one is left out and one fails. Returns its part.
    fn run(records: &mut Records, day: usize, left_out: &str, failing: &str) -> Group {
        let part = next_part(&table::all(), records);
        let date = format!("2027-01-{:02}", day + 1);
        for step in table::all().iter().filter(|step| [Group::Fixed, part].contains(&step.group)) {
            if step.name == left_out {
                records.leave_out(step.name, &date);
            } else if step.name != failing {
                records.add_pass(step.name, pass_at(&date));
            }
        }
        part
    }

    #[test]
    fn the_parts_take_turns() {
        let mut records = Records::default();
        let parts: Vec<Group> = (0..8).map(|day| run(&mut records, day, "", "")).collect();
        assert_eq!(parts, PARTS.repeat(2));
    }

    #[test]
    fn a_step_that_is_always_left_out_does_not_stop_the_rotation() {
        let mut records = Records::default();
        let parts: Vec<Group> = (0..8).map(|day| run(&mut records, day, "quorum", "")).collect();
        assert_eq!(parts, PARTS.repeat(2));
    }

    #[test]
    fn a_failed_step_keeps_its_part_until_it_passes() {
        let mut records = Records::default();
        assert_eq!(run(&mut records, 0, "", "quorum"), Group::Brokers);
        assert_eq!(next_part(&table::all(), &records), Group::Brokers);
        records.add_pass("quorum", pass_at("2027-01-02"));
        assert_eq!(next_part(&table::all(), &records), Group::Storage);
    }

    #[test]
    fn a_step_that_was_left_out_is_the_first_of_its_part() {
        let mut records = Records::default();
        for day in 0..4 {
            run(&mut records, day, "", "");
        }
        run(&mut records, 4, "quorum", "counts");
        let mut steps = ["build", "counts", "properties", "soak", "quorum"].map(table::step);
        sort(&mut steps, &records);
        assert_eq!(steps.map(|step| step.name), ["build", "counts", "quorum", "properties", "soak"]);
    }
}
