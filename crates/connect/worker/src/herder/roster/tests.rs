//! Scripts of a worker that has the connector `c` with two tasks.

use super::Action::{SetTarget, Start, Stop};
use super::*;
use crate::configs::ConfigRecord;

#[derive(Default)]
struct Script {
    roster: Roster,
    configs: ConfigState,
    assignment: Option<Assignment>,
}

fn connector() -> Job {
    Job::connector("c")
}

fn task(number: u32) -> Job {
    Job::task("c", number)
}

fn tasks(count: usize) -> Vec<Properties> {
    vec![Properties::new(); count]
}

impl Script {
    fn running() -> Script {
        let mut script = Script::default();
        script.append(vec![ConfigRecord::Connector("c".into(), Some(Properties::new()))]);
        script.append(ConfigRecord::tasks("c", &tasks(2)));
        assert_eq!(script.rebalance(), [Start(connector()), Start(task(0)), Start(task(1))]);
        script
    }

    fn step(&mut self) -> Vec<Action> {
        self.roster.step(&self.configs, self.assignment.as_ref())
    }

    fn append(&mut self, records: Vec<ConfigRecord>) -> Vec<Action> {
        records.into_iter().for_each(|record| self.configs.replay(self.configs.version.max(0), Some(record)));
        self.step()
    }

    fn rebalance(&mut self) -> Vec<Action> {
        let (assigned, config_version) = (self.configs.jobs(), self.configs.version);
        self.assignment = Some(Assignment { assigned, config_version, ..Assignment::default() });
        self.step()
    }

    fn stopped(&mut self, job: Job) -> Vec<Action> {
        assert!(!self.roster.has_nothing_to_stop(&self.configs, self.assignment.as_ref()));
        assert!(self.roster.remove(&job).unwrap().is_stopping);
        self.step()
    }
}

#[test]
fn new_tasks_start_after_a_rebalance_and_after_all_old_ones_have_stopped() {
    let mut script = Script::running();
    assert_eq!(script.append(ConfigRecord::tasks("c", &tasks(1))), [Stop(task(0)), Stop(task(1))]);
    assert_eq!(script.stopped(task(0)), []);
    assert_eq!(script.rebalance(), []);
    assert_eq!(script.stopped(task(1)), [Start(task(0))]);

    assert_eq!(script.append(ConfigRecord::tasks("c", &tasks(1))), [Stop(task(0))]);
    assert_eq!(script.stopped(task(0)), []);
    assert_eq!(script.rebalance(), [Start(task(0))]);
}

#[test]
fn a_new_configuration_restarts_the_connector_whose_plan_is_then_stored() {
    let mut script = Script::running();
    let plan = |script: &mut Script| {
        script.roster.runs.get_mut(&connector()).unwrap().plan = Some(tasks(2));
        script.roster.unstored_plan(&connector(), &script.configs).is_some()
    };
    assert!(!plan(&mut script));
    let config = Properties::from([("a".into(), "b".into())]);
    assert_eq!(script.append(vec![ConfigRecord::Connector("c".into(), Some(config))]), [Stop(connector())]);
    assert!(!plan(&mut script));
    assert_eq!(script.stopped(connector()), [Start(connector())]);
    assert!(plan(&mut script));
    let pause = ConfigRecord::Target("c".into(), Some(Target::Paused));
    assert_eq!(script.append(vec![pause]), [SetTarget("c".into(), Target::Paused)]);
    assert!(!plan(&mut script));
}

#[test]
fn the_tasks_return_after_a_stop_that_the_connector_has_missed() {
    let mut script = Script::running();
    script.roster.runs.get_mut(&connector()).unwrap().plan = Some(tasks(2));
    let target = |target| ConfigRecord::Target("c".into(), Some(target));
    script.append(vec![ConfigRecord::Commit("c".into(), 0), target(Target::Stopped)]);
    assert_eq!(script.roster.unstored_plan(&connector(), &script.configs), None);
    script.append(vec![target(Target::Started)]);
    assert_eq!(script.roster.unstored_plan(&connector(), &script.configs), Some(&tasks(2)[..]));
}

#[test]
fn a_worker_outside_the_group_stops_everything_and_one_that_is_behind_starts_nothing() {
    let mut script = Script::running();
    let assignment = script.assignment.take().unwrap();
    assert_eq!(script.step(), [Stop(connector()), Stop(task(0)), Stop(task(1))]);
    script.assignment = Some(Assignment { config_version: script.configs.version + 1, ..assignment });
    assert_eq!(script.stopped(task(0)), []);
    assert_eq!(script.append(vec![ConfigRecord::Fenced("c".into(), 2)]), [Start(task(0))]);
}

#[test]
fn a_restart_of_failed_tasks_leaves_the_others() {
    let mut script = Script::running();
    script.roster.runs.get_mut(&task(1)).unwrap().reported = Some((State::Failed, None));
    script.roster.restart("c", Restart { includes_tasks: false, is_only_failed: true });
    assert_eq!(script.step(), []);
    script.roster.restart("c", Restart { includes_tasks: true, is_only_failed: true });
    assert_eq!(script.step(), [Stop(task(1))]);
    assert_eq!(script.stopped(task(1)), [Start(task(1))]);
}
