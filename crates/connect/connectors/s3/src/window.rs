//! The records of a partition that are not uploaded yet. All their objects are uploaded together, so one offset tells what is stored.

use std::collections::HashMap;
use std::sync::Arc;

use klamm_connect_api::{Schema, SinkOffset, TopicPartition};

use crate::object::Object;
use crate::plan::{self, Plan};

pub struct Window {
    /// The offset of the first record, and the one after the last.
    pub start: i64,
    pub end: i64,
    pub count: i64,
    /// The memory of the objects.
    pub bytes: usize,
    /// The time of the first record, and the period of its folder.
    pub time_ms: i64,
    pub period: i64,
    /// The clock's time at which the schedule ends the window.
    pub due_at_ms: i64,
    pub schema: Option<Schema>,
    pub schema_text: Arc<str>,
    /// By their folders.
    pub objects: HashMap<String, Object>,
}

/// Commit `before`, store the objects, and commit `after`.
pub struct Upload {
    pub partition: TopicPartition,
    /// Whether it repeats the plan of a predecessor, or a part of it.
    pub is_repetition: bool,
    pub before: SinkOffset,
    pub objects: Vec<Object>,
    pub after: SinkOffset,
}

/// What a task knows of a partition.
#[derive(Default)]
pub struct Progress {
    /// The upload of a predecessor that is being repeated.
    pub plan: Option<Plan>,
    /// The offsets within the plan at which a window must end, in ascending order.
    pub cuts: Vec<i64>,
    /// The lowest offset that the next record can have, unless the log has begun again.
    pub next: i64,
    pub window: Option<Window>,
}

impl Progress {
    pub fn at(committed: &SinkOffset) -> Progress {
        Progress {
            plan: Plan::of(committed),
            cuts: plan::cuts(committed),
            next: committed.offset,
            window: None,
        }
    }

    /// Ends the window. If that happens within a plan, the plan stays for the remaining records.
    pub fn close(&mut self, partition: &TopicPartition) -> Option<Upload> {
        let window = self.window.take()?;
        let is_repetition = self.plan.is_some();
        let plan = self.plan.unwrap_or(Plan { end: window.end, time_ms: window.time_ms });
        self.plan.take_if(|plan| plan.end <= window.end);
        self.cuts.retain(|cut| *cut > window.end);
        let cut = self.plan.map(|_| window.end);
        Some(Upload {
            partition: partition.clone(),
            is_repetition,
            before: plan::at(window.start, Some(plan), &[cut.as_slice(), &self.cuts].concat()),
            objects: window.objects.into_values().collect(),
            after: plan::at(window.end, self.plan, &self.cuts),
        })
    }

    /// Whether all records of the plan are before `position`.
    pub fn has_passed_plan(&self, position: i64) -> bool {
        self.plan.is_some_and(|plan| plan.end <= position)
    }

    /// Whether the window has all of its records, because it begins before a cut that `position` has reached.
    pub fn has_passed_cut(&self, position: i64) -> bool {
        let start = self.window.as_ref().map_or(position, |window| window.start);
        self.cuts.iter().any(|cut| start < *cut && *cut <= position)
    }

    /// What can be committed when all records before `position` have been added.
    pub fn durable(&self, position: i64) -> SinkOffset {
        plan::at(self.window.as_ref().map_or(position, |window| window.start), self.plan, &self.cuts)
    }
}
