//! A window is the records of a partition that are not uploaded yet. All their objects are uploaded together,
//! so one offset tells what is stored.

use std::collections::HashMap;

use klamm_connect_api::{Schema, SinkOffset, TopicPartition};

use crate::object::Object;
use crate::plan::{self, Plan};

pub struct Window {
    /// The offset of the first record, and the one after the last.
    pub start: i64,
    pub end: i64,
    /// Number of records.
    pub count: i64,
    /// The memory of the objects.
    pub bytes: usize,
    /// The time of the first record, and the period of its folder.
    pub time_ms: i64,
    pub period: i64,
    /// The clock's time at which the schedule ends the window.
    pub due_at_ms: i64,
    /// The schema of the first record.
    pub schema: Option<Schema>,
    pub objects: Vec<Object>,
    /// For each folder, the schemas of its records, each with the index of its object.
    pub folders: HashMap<String, Vec<(Option<Schema>, usize)>>,
}

impl Window {
    /// The index of the object for the records of a folder with this schema.
    pub fn find(&self, folder: &str, schema: Option<&Schema>) -> Option<usize> {
        let found = self.folders.get(folder)?.iter().find(|entry| entry.0.as_ref() == schema)?;
        Some(found.1)
    }
}

/// A window that has ended. The task commits `before`, stores the objects, and then commits `after`.
pub struct Upload {
    pub partition: TopicPartition,
    /// Whether it repeats the plan of a predecessor, or a part of it.
    pub is_repetition: bool,
    /// Whether some offsets from `before` to `after` are in no object.
    pub has_gaps: bool,
    /// The offset of the first record, with the plan of this upload.
    pub before: SinkOffset,
    pub objects: Vec<Object>,
    /// The offset after the last record. It has a plan only if a repetition continues there.
    pub after: SinkOffset,
}

/// What a task knows of a partition.
#[derive(Default)]
pub struct Progress {
    /// The upload of a predecessor that is being repeated.
    pub plan: Option<Plan>,
    /// Where the rest of that plan begins, even if the topic has lost the record there.
    pub plan_start: i64,
    /// The offsets within the plan at which a window must end, in ascending order.
    pub cuts: Vec<i64>,
    /// The lowest offset that the next record can have, unless the log has begun again.
    pub next: i64,
    pub window: Option<Window>,
}

impl Progress {
    /// The state of a partition that begins at its committed offset.
    pub fn at(committed: &SinkOffset) -> Progress {
        Progress {
            plan: Plan::of(committed),
            plan_start: committed.offset,
            cuts: plan::cuts(committed),
            next: committed.offset,
            window: None,
        }
    }

    /// Ends the window. If that happens within a plan, the plan stays for the remaining records.
    pub fn close(&mut self, partition: &TopicPartition) -> Option<Upload> {
        let window = self.window.take()?;
        let is_repetition = self.plan.is_some();
        let start = if is_repetition { self.plan_start } else { window.start };
        self.plan_start = window.end;
        let plan = self.plan.unwrap_or(Plan { end: window.end, time_ms: window.time_ms });
        if plan.end <= window.end {
            self.plan = None;
        }
        self.cuts.retain(|cut| *cut > window.end);
        // If the plan continues, the end of this window is a new cut. It is committed before the upload, so
        // that a successor ends its window there too.
        let mut cuts_before = Vec::new();
        if self.plan.is_some() {
            cuts_before.push(window.end);
        }
        cuts_before.extend_from_slice(&self.cuts);
        Some(Upload {
            partition: partition.clone(),
            is_repetition,
            has_gaps: window.count < window.end - start,
            before: plan::at(start, Some(plan), &cuts_before),
            objects: window.objects,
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
        let first_not_uploaded = self.window.as_ref().map_or(position, |window| window.start);
        let offset = if self.plan.is_some() { self.plan_start } else { first_not_uploaded };
        plan::at(offset, self.plan, &self.cuts)
    }
}
