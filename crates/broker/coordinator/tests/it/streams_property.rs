//! Random streams groups: what the assignor guarantees, and members that follow the protocol through faults.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::rng::{Rng, SeededRng};
use klamm_coordinator::group::streams::assignor::{Candidate, Workload, assign};
use klamm_coordinator::group::streams::tasks::{Role, Tasks};
use klamm_testing::random::seeds;

use crate::conversation::Conversation;

/// Members with their processes and tasks.
type Members = Vec<(String, String, Tasks)>;

fn reassign(workloads: &[Workload], members: &mut Members, standbys: usize) {
    let candidates = members.iter().map(|(member_id, process_id, assigned)| Candidate {
        member_id,
        process_id,
        assigned,
        offsets: &[],
    });
    let targets = assign(workloads, &Vec::from_iter(candidates), standbys);
    members.iter_mut().zip(targets).for_each(|(member, target)| member.2 = target);
}

fn active(tasks: &Tasks) -> BTreeSet<(String, i32)> {
    tasks
        .iter()
        .filter(|it| it.role == Role::Active)
        .map(|it| (it.subtopology.to_string(), it.partition))
        .collect()
}

/// Each task runs once, has its standby tasks in other processes, and no member has much more than its share.
fn check_assignment(workloads: &[Workload], members: &Members, standbys: usize) {
    let processes: BTreeSet<&String> = members.iter().map(|(_, process, _)| process).collect();
    let mut copies: BTreeMap<(&str, i32), Vec<(Role, &String)>> = BTreeMap::new();
    for (_, process, tasks) in members {
        tasks.iter().for_each(|it| {
            copies.entry((&it.subtopology, it.partition)).or_default().push((it.role, process))
        });
    }
    let all: usize = workloads.iter().map(|it| it.tasks as usize).sum();
    assert_eq!(copies.len(), all);
    for it in workloads {
        for found in (0..it.tasks).map(|partition| &copies[&(&*it.subtopology, partition)]) {
            let expected = 1 + if it.is_stateful { standbys.min(processes.len() - 1) } else { 0 };
            let places: BTreeSet<_> = found.iter().map(|(_, process)| process).collect();
            assert_eq!((found.len(), places.len()), (expected, expected), "{found:?}");
            assert_eq!(found.iter().filter(|(role, _)| *role == Role::Active).count(), 1, "{found:?}");
        }
    }
    let most = members.iter().map(|(.., tasks)| active(tasks).len()).max();
    assert!(
        most <= Some(all.div_ceil(members.len())),
        "{most:?} of {all} tasks among {} members",
        members.len()
    );
}

#[test]
fn assignments_are_complete_balanced_and_sticky_randomized() {
    for seed in seeds(0..300) {
        let rng = &mut SeededRng::new(seed);
        let workload = |id: u64| Workload {
            subtopology: id.to_string().into(),
            tasks: 1 + rng.below(12) as i32,
            is_stateful: rng.below(3) > 0,
        };
        let workloads = Vec::from_iter((0..1 + seed % 4).map(workload));
        let (standbys, mut members) = (rng.below(3) as usize, Members::new());
        for number in 0..16 {
            if members.len() > 1 && rng.below(3) == 0 {
                members.remove(rng.below(members.len() as u64) as usize);
            } else {
                members.push((format!("m{number}"), format!("p{}", rng.below(5)), Tasks::default()));
            }
            let before = members.clone();
            reassign(&workloads, &mut members, standbys);
            check_assignment(&workloads, &members, standbys);
            let least_share = workloads.iter().map(|it| it.tasks as usize).sum::<usize>() / members.len();
            for ((id, _, old), (.., new)) in before.iter().zip(&members) {
                let kept = active(old).intersection(&active(new)).count();
                assert!(kept >= active(old).len().min(least_share), "{id} keeps {kept} of {old:?}");
            }
        }
    }
}

/// A thread as its client knows it.
#[derive(Clone, Default)]
struct Thread {
    epoch: i32,
    tasks: Vec<String>,
}

struct Application {
    conversation: Conversation,
    threads: BTreeMap<u64, Thread>,
}

/// Two threads are one process.
fn process_of(thread: u64) -> u64 {
    thread / 2
}

impl Application {
    /// A heartbeat whose response may be lost. A thread that is refused gives up its tasks, and joins again.
    fn beat(&mut self, id: u64, is_lost: bool) {
        let thread = self.threads.entry(id).or_default();
        let said = self.conversation.say(&match thread.epoch {
            0 => format!("thread m{id} topology=a,>r,+l/<r,+k process=p{}", process_of(id)),
            epoch => format!("thread m{id} epoch={epoch} owns={}", thread.tasks.join(",")),
        });
        let answer = said.last().and_then(|line| line.split_once(": thread ")).expect("a response").1;
        match answer.split_once(" epoch=").filter(|_| answer.starts_with('m')) {
            _ if answer.starts_with("COORDINATOR_NOT_AVAILABLE") => {}
            Some(_) if is_lost => {}
            Some(_) => {
                let member =
                    self.conversation.shard.streams("g").and_then(|it| it.member(&format!("m{id}")).ok());
                thread.epoch = member.expect("a member").current.epoch;
                if let Some((_, tasks)) = answer.split_once('[') {
                    thread.tasks = tasks
                        .split([' ', ']'])
                        .take_while(|it| it.contains('_'))
                        .map(str::to_owned)
                        .collect();
                }
            }
            _ => *thread = Thread::default(),
        }
    }

    /// No two threads believe that they run the same task, and no process has a task twice.
    fn check(&mut self) {
        let group = self.conversation.shard.streams("g");
        // A thread whose session has ended is fenced when it commits.
        self.threads.retain(|id, it| {
            it.epoch == 0 || group.is_some_and(|group| group.member(&format!("m{id}")).is_ok())
        });
        let (mut running, mut stored) = (BTreeSet::new(), BTreeSet::new());
        for (id, task) in
            self.threads.iter().flat_map(|(id, it)| it.tasks.iter().map(move |task| (*id, task)))
        {
            assert!(!task.starts_with('A') || running.insert(task), "{task} runs twice");
            assert!(stored.insert((process_of(id), &task[1..])), "the process of m{id} has {task} twice");
        }
    }

    fn topics(&mut self, partitions: u64) {
        self.conversation.say(&format!("topics a={partitions} r={partitions} l={partitions} k={partitions}"));
    }

    fn disturb(&mut self, rng: &mut SeededRng, partitions: &mut u64) {
        let id = rng.below(6);
        match rng.below(24) {
            0 => drop(self.conversation.say("restart")),
            1 => drop(self.conversation.say(&format!("time {}", rng.below(30)))),
            2 => drop(self.conversation.say(&format!("streams standbys={}", rng.below(3)))),
            3 => {
                *partitions += 1;
                self.topics(*partitions);
            }
            4 => {
                self.threads.remove(&id);
                self.conversation.say(&format!("thread m{id} epoch=-1"));
            }
            5 => drop(self.conversation.say("refuse NOT_ENOUGH_REPLICAS")),
            other => self.beat(id, other == 6),
        }
    }
}

#[test]
fn tasks_never_run_twice_and_groups_become_stable_randomized() {
    for seed in seeds(0..30) {
        let (rng, mut partitions) = (&mut SeededRng::new(seed), 2);
        let mut application = Application { conversation: Conversation::new(), threads: BTreeMap::new() };
        application.topics(partitions);
        for _ in 0..100 {
            application.disturb(rng, &mut partitions);
            application.check();
        }
        for _ in 0..8 {
            application.conversation.say("time 2");
            for id in 0..6 {
                application.beat(id, false);
                application.check();
            }
        }
        let described = application.conversation.say("tasks");
        assert!(described[0].starts_with("Stable"), "{described:?}");
        let running = application.threads.values().flat_map(|it| &it.tasks).filter(|it| it.starts_with('A'));
        assert_eq!(running.count() as u64, 2 * partitions, "{described:?}");
    }
}
