//! Decides which records form which objects, and when they are uploaded. It does no I/O.
//!
//! | The window of a partition ends | when |
//! |---|---|
//! | before a record | its schema differs; or `rotate.interval.ms` has passed; or its time belongs to another folder, with that interval or with the clock as its time |
//! | after a record | it has `flush.size` records or 500 objects; or it is the largest, and the task keeps more than `klamm.buffer.bytes` |
//! | by the clock | `rotate.schedule.interval.ms` says so, and no plan is being repeated |
//! | at a cut or the end of a plan | a record or the consumer's position has reached it |

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use klamm_connect_api::{
    Failure, Problem, Record, Settings, SinkOffset, SinkOffsets, SinkRecord, TopicPartition,
};

use crate::format::Format;
use crate::layout::Layout;
use crate::object::{Object, Packing};
use crate::plan::Plan;
use crate::settings::{BUFFER, EXTRACTOR, FLUSH_SIZE, INTERVAL, NULLS, SCHEDULE};
use crate::times::Times;
use crate::window::{Progress, Upload, Window};
use crate::zone::Zone;

/// Memory of an object besides its names and records.
const OBJECT_BYTES: usize = 256;
/// The objects of a window are uploaded one after another, and all within `max.poll.interval.ms`.
const OBJECTS_MAX: usize = 500;

struct Rules {
    flush_size: i64,
    interval_ms: Option<i64>,
    schedule: Option<(i64, Zone)>,
    bytes_max: usize,
    ignores_nulls: bool,
    /// `None` if nothing depends on the times of records.
    times: Option<Times>,
}

pub struct Writer {
    pub packing: Packing,
    rules: Rules,
    layout: Layout,
    format: Format,
    partitions: HashMap<TopicPartition, Progress>,
    /// The memory of all windows.
    bytes: usize,
    due: VecDeque<Upload>,
    /// The bytes and the folder of the current record.
    encoded: Vec<u8>,
    folder: String,
}

impl Rules {
    fn new(settings: &Settings, layout: &Layout) -> Result<Rules, Problem> {
        let positive = |setting| Some(settings.number(setting)).filter(|millis| *millis > 0);
        let times = (layout.uses_times() || positive(&INTERVAL).is_some()).then(|| Times::new(settings));
        Ok(Rules {
            flush_size: settings.number(&FLUSH_SIZE),
            interval_ms: positive(&INTERVAL),
            schedule: positive(&SCHEDULE)
                .map(|millis| Zone::new(settings, SCHEDULE.name).map(|zone| (millis, zone)))
                .transpose()?,
            bytes_max: settings.number(&BUFFER) as usize,
            ignores_nulls: settings.is(&NULLS, "ignore"),
            times: times.transpose().map_err(|failure| Problem::new(&EXTRACTOR, failure))?,
        })
    }

    fn ends_before(&self, window: &Window, record: &Record, time_ms: i64, period: i64) -> bool {
        // A plan has one time, so folders that depend on the clock need a window each.
        let has_one_period = self.interval_ms.is_some() || matches!(self.times, Some(Times::Clock));
        window.schema != record.value.schema
            || (has_one_period && period != window.period)
            || self.interval_ms.is_some_and(|interval| time_ms.saturating_sub(window.time_ms) >= interval)
    }
}

impl Writer {
    /// # Errors
    /// The settings do not fit together.
    pub fn new(settings: &Settings) -> Result<Writer, Problem> {
        let (packing, extension) = Packing::new(settings);
        let layout = Layout::new(settings, extension)?;
        let rules = Rules::new(settings, &layout)?;
        let format = Format::new(settings)?;
        let (partitions, due, encoded, folder) = Default::default();
        Ok(Writer { packing, rules, layout, format, partitions, bytes: 0, due, encoded, folder })
    }

    /// Begins a partition at its committed offset, without the records that were kept for it.
    pub fn assign(&mut self, partition: &TopicPartition, committed: Option<&SinkOffset>) {
        self.revoke(partition);
        self.partitions.insert(partition.clone(), committed.map(Progress::at).unwrap_or_default());
    }

    pub fn revoke(&mut self, partition: &TopicPartition) {
        self.bytes -= self
            .partitions
            .remove(partition)
            .and_then(|progress| progress.window)
            .map_or(0, |window| window.bytes);
    }

    /// The uploads must be carried out in this order, before [`Writer::durable`] is called.
    pub fn next_upload(&mut self) -> Option<Upload> {
        self.due.pop_front()
    }

    /// # Errors
    /// A bad record, which is then in no object. A fatal failure if its offset goes back.
    pub fn add(&mut self, record: &SinkRecord, now_ms: i64) -> Result<(), Failure> {
        let partition = &record.origin.partition;
        let offset = record.origin.offset;
        self.check_order(partition, offset)?;
        let plan = self.reach(partition, offset);
        if record.record.value.value.is_null() {
            let refusal = || {
                Failure::bad_record(
                    "the record has no value; behavior.on.null.values=ignore leaves such records out",
                )
            };
            return self.rules.ignores_nulls.then_some(()).ok_or_else(refusal);
        }
        let clock_ms = plan.map_or(now_ms, |plan| plan.time_ms);
        let time_ms = self.rules.times.as_ref().map_or(Ok(0), |times| times.of(&record.record, clock_ms))?;
        let period = self.layout.period(time_ms);
        self.layout.folder(record, period, &mut self.folder)?;
        self.format.encode(&record.record.value, &mut self.encoded)?;
        if self
            .window(partition)
            .is_some_and(|window| self.rules.ends_before(window, &record.record, time_ms, period))
        {
            self.close(partition);
        }
        let is_full = self.append(record, time_ms, period, now_ms)?;
        if is_full || plan.is_some_and(|plan| plan.end == offset + 1) {
            self.close(partition);
        }
        self.limit_memory();
        Ok(())
    }

    /// Ends the windows whose time has come.
    pub fn tick(&mut self, now_ms: i64) {
        let is_due = |progress: &Progress| {
            progress.plan.is_none() && progress.window.as_ref().is_some_and(|it| it.due_at_ms <= now_ms)
        };
        let due: Vec<_> = self
            .partitions
            .iter()
            .filter(|(_, progress)| is_due(progress))
            .map(|(it, _)| it.clone())
            .collect();
        due.iter().for_each(|partition| self.close(partition));
    }

    /// Ends all windows, because the task stops.
    pub fn close_all(&mut self) {
        Vec::from_iter(self.partitions.keys().cloned()).iter().for_each(|partition| self.close(partition));
    }

    /// All records before `position` have been added, or never will be. Returns the plan that goes on there.
    pub fn reach(&mut self, partition: &TopicPartition, position: i64) -> Option<Plan> {
        let progress = self.partitions.get(partition)?;
        if !progress.has_passed_plan(position) {
            let plan = progress.plan;
            if progress.has_passed_cut(position) {
                self.close(partition);
            }
            return plan;
        }
        self.close(partition);
        self.partitions.get_mut(partition)?.plan = None;
        None
    }

    /// Lowers the consumer's positions to the first records that are not uploaded.
    pub fn durable(&self, positions: &mut SinkOffsets) {
        for (partition, position) in positions {
            if let Some(progress) = self.partitions.get(partition) {
                *position = progress.durable(position.offset);
            }
        }
    }

    fn check_order(&mut self, partition: &TopicPartition, offset: i64) -> Result<(), Failure> {
        let Some(progress) = self.partitions.get_mut(partition) else { return Ok(()) };
        if offset < progress.next {
            return Err(Failure::fatal(format!(
                "the offsets of {partition} have gone back from {} to {offset}, because the topic was created again or its log \
                 was truncated. New objects would replace old ones. Change topics.dir, and set the connector's offsets",
                progress.next
            )));
        }
        progress.next = offset + 1;
        Ok(())
    }

    fn window(&self, partition: &TopicPartition) -> Option<&Window> {
        self.partitions.get(partition)?.window.as_ref()
    }

    /// Appends the encoded record to the object of its folder. Returns whether the window is full.
    fn append(
        &mut self,
        record: &SinkRecord,
        time_ms: i64,
        period: i64,
        now_ms: i64,
    ) -> Result<bool, Failure> {
        let SinkRecord { origin, record: Record { value, .. } } = record;
        let slot = &mut self.partitions.entry(origin.partition.clone()).or_default().window;
        let is_new = slot.as_ref().is_none_or(|window| !window.objects.contains_key(&self.folder));
        let key = is_new.then(|| self.layout.key(&self.folder, origin)).transpose()?;
        let window = match slot {
            Some(window) => window,
            None => slot.insert(Window {
                start: origin.offset,
                end: origin.offset,
                count: 0,
                bytes: 0,
                time_ms,
                period,
                due_at_ms: self
                    .rules
                    .schedule
                    .as_ref()
                    .map_or(i64::MAX, |(millis, zone)| zone.next_multiple(now_ms, *millis)),
                schema: value.schema.clone(),
                schema_text: self.format.schema_text(value.schema.as_ref())?.into(),
                objects: HashMap::new(),
            }),
        };
        let bytes = self.encoded.len() + key.as_ref().map_or(0, |key| OBJECT_BYTES + 2 * key.len());
        window
            .objects
            .extend(key.map(|key| (self.folder.clone(), Object::new(key, Arc::clone(&window.schema_text)))));
        window.objects.get_mut(&self.folder).into_iter().for_each(|object| object.append(&self.encoded));
        window.end = origin.offset + 1;
        window.count = window.count + 1;
        window.bytes = window.bytes + bytes;
        self.bytes += bytes;
        Ok(window.count >= self.rules.flush_size || window.objects.len() >= OBJECTS_MAX)
    }

    fn limit_memory(&mut self) {
        while self.bytes > self.rules.bytes_max {
            let sizes = self
                .partitions
                .iter()
                .filter_map(|(partition, it)| Some((it.window.as_ref()?.bytes, partition)));
            let Some(largest) = sizes.max().map(|(_, partition)| partition.clone()) else { return };
            self.close(&largest);
        }
    }

    fn close(&mut self, partition: &TopicPartition) {
        self.bytes -= self.window(partition).map_or(0, |window| window.bytes);
        self.due.extend(self.partitions.get_mut(partition).and_then(|progress| progress.close(partition)));
    }
}
