//! Tests of the assignor, with members that do what it says.

use klamm_base::rng::{Rng, SeededRng};
use klamm_testing::random::seeds;

use super::*;

#[derive(Default)]
struct Group {
    assignor: Assignor,
    jobs: Jobs,
    members: Vec<Claim>,
    now: Mono,
    delay_ms: i64,
}

impl Group {
    fn join(&mut self, url: &str) {
        self.members.push(Claim { url: url.to_owned(), jobs: Jobs::new(), takes_connectors: true });
    }

    fn configure(&mut self, name: &str, tasks: u32) {
        self.jobs.retain(|job| job.connector != name);
        self.jobs.insert(Job::connector(name));
        self.jobs.extend((0..tasks).map(|task| Job::task(name, task)));
    }

    /// Returns the numbers of assigned and revoked jobs, and the delay.
    fn round(&mut self) -> (usize, usize, i64) {
        let (changes, delay_ms) = self.assignor.assign(&self.jobs, &self.members, self.now, self.delay_ms);
        let mut running: Jobs = self.members.iter().flat_map(|member| member.jobs.clone()).collect();
        let (mut assigned, mut revoked) = (0, 0);
        for (member, change) in self.members.iter_mut().zip(changes) {
            (assigned, revoked) = (assigned + change.assigned.len(), revoked + change.revoked.len());
            assert!(change.assigned.iter().all(|job| running.insert(job.clone())), "a job has two owners");
            member.jobs.retain(|job| !change.revoked.contains(job));
            member.jobs.extend(change.assigned);
        }
        (assigned, revoked, delay_ms)
    }

    fn counts(&self, filter: impl Fn(&Job) -> bool) -> Vec<usize> {
        self.members.iter().map(|member| member.jobs.iter().filter(|job| filter(job)).count()).collect()
    }
}

#[test]
fn a_new_member_gets_tasks_of_each_connector_in_the_second_round() {
    let mut group = Group::default();
    group.join("a");
    group.configure("x", 4);
    group.configure("y", 4);
    assert_eq!(group.round(), (10, 0, 0));
    group.join("b");
    assert_eq!([group.round(), group.round(), group.round()], [(0, 5, 0), (5, 0, 0), (0, 0, 0)]);
    assert_eq!(group.counts(|job| job.connector == "x" && job.task.is_some()), [2, 2]);
}

#[test]
fn the_jobs_of_a_member_that_has_left_wait_for_it_or_for_the_delay() {
    let mut group = Group { delay_ms: 1000, ..Group::default() };
    group.join("a");
    group.join("b");
    group.configure("x", 4);
    group.round();
    group.members.pop();
    assert_eq!(group.round(), (0, 0, 1001));
    group.join("b");
    assert_eq!(group.round(), (2, 0, 0));

    group.members.pop();
    assert_eq!(group.round(), (0, 0, 1001));
    group.now = group.now.plus_ms(600);
    group.configure("new", 0);
    assert_eq!(group.round(), (1, 0, 401));
    group.now = group.now.plus_ms(401);
    assert_eq!(group.round(), (2, 0, 0));
}

#[test]
fn connectors_move_to_the_only_member_that_takes_them() {
    let mut group = Group::default();
    group.join("a");
    group.join("b");
    group.configure("x", 1);
    group.configure("y", 1);
    group.round();
    group.members[0].takes_connectors = false;
    assert_eq!([group.round(), group.round()], [(0, 1, 0), (1, 0, 0)]);
    assert_eq!(
        (group.counts(|job| job.task.is_none()), group.counts(|job| job.task.is_some())),
        (vec![0, 2], vec![1, 1])
    );
}

fn disturb(group: &mut Group, rng: &mut SeededRng) {
    let (name, member) = (format!("c{}", rng.below(5)), rng.below(group.members.len() as u64) as usize);
    match rng.below(7) {
        0 => group.join(&format!("w{}", rng.next_u64())),
        1 if group.members.len() > 1 => drop(group.members.remove(member)),
        2 => group.jobs.retain(|job| job.connector != name),
        3 => group.assignor = Assignor::default(),
        // A Java worker keeps its jobs when its session has expired.
        4 => _ = group.members[member].jobs.insert(Job::task(&name, 0)),
        _ => group.configure(&name, rng.below(9) as u32),
    }
}

#[test]
fn every_job_has_one_owner_and_members_are_balanced_after_two_rounds_randomized() {
    for seed in seeds(0..200) {
        let mut rng = SeededRng::new(seed);
        let mut group = Group { delay_ms: 100 * rng.below(2) as i64, ..Group::default() };
        group.join("first");
        for _ in 0..20 {
            (0..rng.below(4)).for_each(|_| disturb(&mut group, &mut rng));
            let (_, _, delay_ms) = group.round();
            if rng.below(3) == 0 {
                continue;
            }
            if delay_ms > 0 {
                group.now = group.now.plus_ms(100);
                group.round();
            }
            assert_eq!((group.round().1, group.round()), (0, (0, 0, 0)));
            let mut owned: Vec<&Job> = group.members.iter().flat_map(|member| &member.jobs).collect();
            owned.sort();
            assert!(owned.into_iter().eq(&group.jobs));
            for are_tasks in [false, true] {
                let counts = group.counts(|job| job.task.is_some() == are_tasks);
                assert!(counts.iter().max().unwrap() - counts.iter().min().unwrap() <= 1, "{counts:?}");
            }
        }
    }
}
