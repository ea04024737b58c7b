//! The assignor `sticky`. It balances the number of tasks of members, and leaves a task where its state is.
//!
//! | Task | Goes to, in this order |
//! |---|---|
//! | active | the member that runs it; a member with a standby task or stored state; the least loaded process |
//! | standby | the same, among the processes that have no copy of the task yet |
//!
//! A member keeps tasks only up to its share. Equal candidates are chosen as Kafka chooses them, so that small groups get
//! the same assignment from both.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_wire::streams_group_heartbeat::request::TaskOffset;

use super::java_order::{LoadQueue, bucket, buckets_for};
use super::tasks::{Role, Task, Tasks};

pub const NAME: &str = "sticky";

/// The tasks of a subtopology.
#[derive(Clone, Debug)]
pub struct Workload {
    pub subtopology: Arc<str>,
    pub tasks: i32,
    /// Only tasks with state have standby tasks.
    pub is_stateful: bool,
}

/// A member as the assignor sees it.
#[derive(Clone, Copy, Debug)]
pub struct Candidate<'a> {
    pub member_id: &'a str,
    pub process_id: &'a str,
    pub assigned: &'a Tasks,
    /// For each task of which the member has state, the sum of its changelog offsets.
    pub offsets: &'a [TaskOffset],
}

/// The target assignment of each member, in their order. `workloads` are sorted by subtopology.
pub fn assign(workloads: &[Workload], members: &[Candidate<'_>], standbys: usize) -> Vec<Tasks> {
    if members.is_empty() {
        return Vec::new();
    }
    let mut order: Vec<usize> = (0..members.len()).collect();
    let buckets = buckets_for(members.len());
    order.sort_by_cached_key(|member| bucket(members[*member].member_id, buckets));
    let slots = slots(workloads, members, &order);
    let stateful: Vec<usize> = (0..slots.len()).filter(|slot| slots[*slot].is_stateful).collect();
    let (processes, process_of) = processes(members, &order);
    let mut work = Assignment {
        active_share: Share { tasks: slots.len(), members: members.len() },
        total_share: Share { tasks: slots.len() + standbys * stateful.len(), members: members.len() },
        slots,
        processes,
        process_of,
        targets: vec![Tasks::default(); members.len()],
    };
    work.assign_active();
    work.assign_standbys(stateful, standbys);
    work.targets
}

/// A task with the members that have its state.
struct Slot {
    task: Task,
    is_stateful: bool,
    runner: Option<usize>,
    /// Members with a standby task come first, and among equals those with the most state.
    keepers: Vec<usize>,
    /// Processes that get the task, in any role.
    given_to: Vec<usize>,
}

#[derive(Default)]
struct Process {
    members: Vec<usize>,
    tasks: usize,
    /// The members by their number of tasks, once that is needed.
    queue: Option<LoadQueue>,
}

impl Process {
    fn load(&self) -> f64 {
        self.tasks as f64 / self.members.len() as f64
    }
}

/// Tasks for the members that have not got their share yet.
struct Share {
    tasks: usize,
    members: usize,
}

impl Share {
    fn size(&self) -> usize {
        if self.members == 0 { 0 } else { self.tasks.div_ceil(self.members) }
    }

    /// A member has reached this number of tasks.
    fn note(&mut self, tasks: usize) {
        if tasks == self.size() {
            *self = Share { tasks: self.tasks - tasks, members: self.members - 1 };
        }
    }
}

/// All tasks, by subtopology and partition.
fn slots(workloads: &[Workload], members: &[Candidate<'_>], order: &[usize]) -> Vec<Slot> {
    let mut slots = Vec::new();
    let mut ranges = BTreeMap::new();
    for Workload { subtopology, tasks, is_stateful } in workloads {
        ranges.insert(&**subtopology, (slots.len(), *tasks));
        slots.extend((0..*tasks).map(|partition| Slot {
            task: Task { role: Role::Active, subtopology: subtopology.clone(), partition },
            is_stateful: *is_stateful,
            runner: None,
            keepers: Vec::new(),
            given_to: Vec::new(),
        }));
    }
    let find = |subtopology: &str, partition: i32| {
        let (first, tasks) = ranges.get(subtopology)?;
        (0..*tasks).contains(&partition).then(|| first + partition.unsigned_abs() as usize)
    };
    let mut kept = Vec::new();
    for &member in order {
        let Candidate { assigned, offsets, .. } = members[member];
        let mut state: BTreeMap<usize, (bool, i64)> = BTreeMap::new();
        for task in assigned.iter() {
            match (task.role, find(&task.subtopology, task.partition)) {
                (Role::Active, Some(slot)) => slots[slot].runner = Some(member),
                (Role::Standby, Some(slot)) => _ = state.insert(slot, (true, 0)),
                _ => {}
            }
        }
        for it in offsets {
            find(&it.subtopology_id, it.partition)
                .into_iter()
                .for_each(|slot| state.entry(slot).or_default().1 = it.offset);
        }
        kept.extend(state.into_iter().map(|(slot, rank)| (slot, member, rank)));
    }
    kept.sort_by_key(|(.., rank)| Reverse(*rank));
    kept.into_iter().for_each(|(slot, member, _)| slots[slot].keepers.push(member));
    slots
}

/// The processes, and the position of each member's process.
fn processes(members: &[Candidate<'_>], order: &[usize]) -> (Vec<Process>, Vec<usize>) {
    let mut by_id: BTreeMap<&str, (usize, Process)> = BTreeMap::new();
    for (arrival, &member) in order.iter().enumerate() {
        let (_, process) =
            by_id.entry(members[member].process_id).or_insert_with(|| (arrival, Process::default()));
        process.members.push(member);
    }
    // Kafka's map has room for all members, and a new key comes first in its bucket.
    let mut all = Vec::from_iter(by_id);
    let buckets = members.len().next_power_of_two();
    all.sort_by_cached_key(|(id, (arrival, _))| (bucket(id, buckets), Reverse(*arrival)));
    let processes: Vec<Process> = all.into_iter().map(|(_, (_, process))| process).collect();
    let mut process_of = vec![0; members.len()];
    for (position, process) in processes.iter().enumerate() {
        process.members.iter().for_each(|member| process_of[*member] = position);
    }
    (processes, process_of)
}

/// An assignment in progress. Members, processes and slots are named by their positions.
struct Assignment {
    slots: Vec<Slot>,
    processes: Vec<Process>,
    process_of: Vec<usize>,
    targets: Vec<Tasks>,
    active_share: Share,
    total_share: Share,
}

impl Assignment {
    fn assign_active(&mut self) {
        // By partition, so that a member that loses tasks loses some of each subtopology.
        let mut open: Vec<usize> = (0..self.slots.len()).collect();
        open.sort_by_key(|slot| self.slots[*slot].task.partition);
        open.retain(|&slot| !self.offer(slot, Role::Active, self.slots[slot].runner));
        open.retain(|&slot| !self.offer(slot, Role::Active, self.best_keeper(slot)));
        open.sort_unstable();
        let mut queue = self.queue();
        for slot in open {
            self.give_to_least_loaded(slot, Role::Active, &mut queue);
        }
    }

    fn assign_standbys(&mut self, mut stateful: Vec<usize>, standbys: usize) {
        stateful.sort_by_key(|slot| Reverse((self.slots[*slot].task.partition, *slot)));
        // A process has at most one copy of a task.
        let standbys = standbys.min(self.processes.len() - 1);
        let mut open = Vec::new();
        for slot in stateful {
            let mut left = standbys;
            while left > 0
                && (self.offer(slot, Role::Standby, self.slots[slot].runner)
                    || self.offer(slot, Role::Standby, self.best_keeper(slot)))
            {
                left -= 1;
            }
            open.push((slot, left));
        }
        open.sort_by_key(|(slot, _)| Reverse(*slot));
        let mut queue = self.queue();
        for (slot, left) in open {
            (0..left).for_each(|_| self.give_to_least_loaded(slot, Role::Standby, &mut queue));
        }
    }

    fn count(&self, member: usize) -> usize {
        self.targets[member].0.len()
    }

    fn has_copy(&self, slot: usize, member: usize) -> bool {
        self.slots[slot].given_to.contains(&self.process_of[member])
    }

    /// The first member with state of the task, unless a later one and its process both have less to do.
    fn best_keeper(&self, slot: usize) -> Option<usize> {
        let load = |member: usize| self.processes[self.process_of[member]].load();
        let keepers = self.slots[slot].keepers.iter().copied().filter(|member| !self.has_copy(slot, *member));
        keepers.reduce(|best, next| {
            if load(next) < load(best) && self.count(next) < self.count(best) { next } else { best }
        })
    }

    /// Gives a task to a member that has less than its share, and whose process has no copy of it.
    fn offer(&mut self, slot: usize, role: Role, member: Option<usize>) -> bool {
        let share = if role == Role::Active { &self.active_share } else { &self.total_share }.size();
        let Some(member) = member.filter(|it| self.count(*it) < share && !self.has_copy(slot, *it)) else {
            return false;
        };
        self.processes[self.process_of[member]].queue = None;
        self.give(slot, role, member);
        true
    }

    fn queue(&self) -> LoadQueue {
        let mut queue = LoadQueue::default();
        self.processes
            .iter()
            .enumerate()
            .for_each(|(position, process)| queue.push(process.load(), position));
        queue
    }

    /// Gives a task to the least loaded member of the least loaded process that has no copy of it.
    fn give_to_least_loaded(&mut self, slot: usize, role: Role, queue: &mut LoadQueue) {
        let mut taken = Vec::new();
        while let Some(process) = queue.pop() {
            taken.push(process);
            if !self.slots[slot].given_to.contains(&process) {
                self.give_to_process(slot, role, process);
                break;
            }
        }
        taken.into_iter().rev().for_each(|process| queue.push(self.processes[process].load(), process));
    }

    fn give_to_process(&mut self, slot: usize, role: Role, process: usize) {
        let mut members = self.processes[process].queue.take().unwrap_or_else(|| {
            let mut queue = LoadQueue::default();
            self.processes[process].members.iter().for_each(|it| queue.push(self.count(*it) as f64, *it));
            queue
        });
        if let Some(member) = members.pop() {
            self.give(slot, role, member);
            members.push(self.count(member) as f64, member);
        }
        self.processes[process].queue = Some(members);
    }

    fn give(&mut self, slot: usize, role: Role, member: usize) {
        let slot = &mut self.slots[slot];
        let process = self.process_of[member];
        slot.given_to.push(process);
        self.processes[process].tasks += 1;
        self.targets[member].0.insert(slot.task.in_role(role), 0);
        let count = self.count(member);
        if role == Role::Active {
            self.active_share.note(count);
        }
        self.total_share.note(count);
    }
}
