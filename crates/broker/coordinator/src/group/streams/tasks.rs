//! Tasks of a member. A task processes the partitions with one number in all input topics of a subtopology.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_wire::StreamsGroupHeartbeatRequest;

/// Memory of a task in a sorted map, with the unused part of its chunk.
pub const TASK_BYTES: usize = 64;
/// Memory of a subtopology's id, which its tasks share, besides the text.
const SUBTOPOLOGY_BYTES: usize = 48;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// Processes records.
    Active,
    /// Keeps a copy of the state.
    Standby,
    /// Copies the state in order to become active.
    Warmup,
}

impl Role {
    /// In the order of the lists in messages and records.
    pub const ALL: [Role; 3] = [Role::Active, Role::Standby, Role::Warmup];
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Task {
    pub role: Role,
    pub subtopology: Arc<str>,
    pub partition: i32,
}

impl Task {
    /// The same task in another role.
    pub fn in_role(&self, role: Role) -> Task {
        Task { role, ..self.clone() }
    }
}

/// Tasks with the member epoch in which they were assigned. Only active tasks of a current assignment have one; for all
/// others it is 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tasks(pub BTreeMap<Task, i32>);

/// The tasks of one role and subtopology, as messages and records list them.
#[derive(Debug)]
pub struct TaskList {
    pub subtopology_id: String,
    pub partitions: Vec<i32>,
    pub epochs: Vec<i32>,
}

impl Tasks {
    pub fn has(&self, task: &Task) -> bool {
        self.0.contains_key(task)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Task> + Clone {
        self.0.keys()
    }

    /// Adds tasks of a record; `epoch` gives the epoch for a position in `partitions`.
    pub fn add(&mut self, role: Role, subtopology: &str, partitions: &[i32], epoch: &dyn Fn(usize) -> i32) {
        let subtopology: Arc<str> = subtopology.into();
        for (index, &partition) in partitions.iter().enumerate() {
            self.0.insert(Task { role, subtopology: subtopology.clone(), partition }, epoch(index));
        }
    }

    /// The tasks of a role, sorted by subtopology and partition.
    pub fn lists(&self, role: Role) -> Vec<TaskList> {
        let mut lists: Vec<TaskList> = Vec::new();
        for (task, epoch) in self.0.iter().filter(|(task, _)| task.role == role) {
            match lists.last_mut().filter(|list| list.subtopology_id == *task.subtopology) {
                Some(list) => {
                    list.partitions.push(task.partition);
                    list.epochs.push(*epoch);
                }
                None => lists.push(TaskList {
                    subtopology_id: task.subtopology.to_string(),
                    partitions: vec![task.partition],
                    epochs: vec![*epoch],
                }),
            }
        }
        lists
    }

    pub fn held_bytes(&self) -> usize {
        let mut bytes = TASK_BYTES * self.0.len();
        let mut last = None;
        for Task { role, subtopology, .. } in self.iter() {
            if last.replace((role, subtopology)) != Some((role, subtopology)) {
                bytes += SUBTOPOLOGY_BYTES + subtopology.len();
            }
        }
        bytes
    }
}

/// Whether one of the tasks that a member reports passes a test; `None` if its heartbeat reports nothing.
pub fn owns_any(request: &StreamsGroupHeartbeatRequest, test: &dyn Fn(&Task) -> bool) -> Option<bool> {
    let lists = [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks];
    for (role, lists) in Role::ALL.into_iter().zip(lists) {
        for list in lists.as_ref()? {
            let mut task = Task { role, subtopology: list.subtopology_id.as_str().into(), partition: 0 };
            for &partition in &list.partitions {
                task.partition = partition;
                if test(&task) {
                    return Some(true);
                }
            }
        }
    }
    Some(false)
}
