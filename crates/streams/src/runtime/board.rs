//! What the threads of a process report, and the phase that follows from it.

use std::sync::Arc;

use klamm_base::SortedSet;
use klamm_base::sorting::sort_by_key;
use klamm_streams_task::task::TaskId;

use super::statistics::{Phase, Statistics, TaskPhase};
use crate::group::Endpoints;

#[derive(Clone, Default, PartialEq)]
pub struct ThreadReport {
    /// The active tasks that the group has assigned; `None` while the thread joins.
    pub active: Option<SortedSet<TaskId>>,
    pub statistics: Statistics,
}

#[derive(Default)]
pub struct Board {
    pub workers: Vec<ThreadReport>,
    pub global: Statistics,
    pub are_globals_loaded: bool,
    pub endpoints: Arc<Endpoints>,
    pub is_closing: bool,
    pub is_stopped: bool,
}

impl Board {
    pub fn phase(&self) -> Phase {
        let runs_all = |report: &ThreadReport| {
            let running = report.statistics.tasks.iter().filter(|task| task.phase == TaskPhase::Running);
            report.active.as_ref().is_some_and(|active| active.len() == running.count())
        };
        if self.is_stopped {
            Phase::Stopped
        } else if self.is_closing {
            Phase::Closing
        } else if self.workers.iter().any(|report| report.active.is_none()) {
            Phase::Starting
        } else if self.workers.iter().all(runs_all) {
            Phase::Running
        } else {
            Phase::Restoring
        }
    }

    /// Whether the group is known to have given an active task to no thread of this process.
    pub fn lacks(&self, task: TaskId) -> bool {
        !self.is_closing
            && self.workers.iter().all(|it| it.active.as_ref().is_some_and(|all| !all.contains(&task)))
    }

    pub fn statistics(&self) -> Statistics {
        let mut total = self.global.clone();
        self.workers.iter().for_each(|report| total.add(&report.statistics));
        sort_by_key(&mut total.tasks, |task| (task.subtopology, task.partition));
        total
    }
}
