//! The memory limit of groups, for a node whose logs have more.

use super::group_requests::Groups;
use super::sweeps::{PARTITIONS, commit_all};
use klamm_sim::calls::create_topic;

const GROUPS: usize = 150;

#[test]
fn a_node_that_has_loaded_more_than_the_limit_takes_a_quarter_more() {
    let one = ("offsets.topic.num.partitions", "1");
    let mut groups = Groups::ready(1, &[one]);
    create_topic(&mut groups.sim, &mut groups.client, "many", PARTITIONS, &[]);
    for group in 0..GROUPS {
        assert_eq!(commit_all(&mut groups, &format!("g{group}"), "many"), 0);
    }
    groups.sim.stop();
    groups.sim.set_overrides(&[one, ("klamm.group.memory.max.bytes", "1048576")]);
    groups.start();
    groups.sim.node().take_log_events();
    let mut is_taken = |group: &str| commit_all(&mut groups, group, "many") == 0;
    assert!(is_taken("g0") && is_taken("new"));
    let taken = (0..GROUPS).take_while(|number| is_taken(&format!("new-{number}"))).count();
    assert!((GROUPS / 5..GROUPS / 3).contains(&taken), "{taken} new groups beside {GROUPS}");
    assert!(is_taken("g0"), "its offsets need no more memory");
    groups.sim.background();
    let events: Vec<String> = groups.sim.node().take_log_events().iter().map(ToString::to_string).collect();
    let line = "refused members or offsets of groups: a limit is reached, see klamm.group.memory.max.bytes";
    assert_eq!(events.iter().filter(|event| *event == line).count(), 1, "{events:?}");
}
