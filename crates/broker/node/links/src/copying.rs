//! Turns what a copier asks into a question to the source, and the source's answer into appends.

use std::sync::Arc;

use klamm_base::{ErrorCode, Mono, Now};
use klamm_link::batches::{self, Batch};
use klamm_link::comparison::{self, Ends};
use klamm_link::copier::{Ask, Fetched, Local};
use klamm_link::fault::Fault;
use klamm_link::topic::Stop;
use klamm_node_data::partitions::WaitingRequest;
use klamm_node_host::waiting::gather::Gather;
use klamm_records::Scratch;
use klamm_wire::ApiKey;

use super::Link;
use crate::source::offsets::Place;
use crate::source::records::Piece;
use crate::source::topic_fault;
use crate::state::copy::{CopyState, Lane, PartitionCopy, Route, target_fault};

/// Maximum time for which a fetcher waits for writes. After it, the partitions of other disks continue.
const WRITE_WAIT_MS: i64 = 200;

/// What a copier asks, and the state for which the answer counts.
#[derive(Clone)]
pub struct Question {
    pub copy: Arc<PartitionCopy>,
    pub ask: Ask,
    pub route: Arc<Route>,
    pub local: Local,
    generation: u64,
}

/// The effects of one response.
pub struct Effects<'a> {
    link: &'a Link,
    /// When the request was made.
    began: Now,
    /// Other partitions may have used up the response.
    is_crowded: bool,
    scratch: &'a mut Scratch,
    writes: Vec<Arc<Gather>>,
}

impl Question {
    /// `None` if the copy has nothing to ask on this lane now.
    pub fn of(copy: &Arc<PartitionCopy>, lane: &Lane, now: Mono) -> Option<Question> {
        let local = copy.local();
        let mut state = copy.state.lock();
        let route = state.route.clone().filter(|route| route.lane == *lane && copy.is_current())?;
        let local = local.map_err(|fault| state.copier.failed(fault, now)).ok()??;
        let ask = state.copier.next(local, now)?;
        Some(Question { copy: copy.clone(), ask, route, local, generation: state.generation })
    }

    pub fn place(&self) -> Place {
        let partition = &self.copy.partition;
        Place {
            topic: partition.topic.to_string(),
            index: partition.id.partition,
            leader_epoch: self.route.leader_epoch,
        }
    }

    /// Changes the state of the copy, unless its route has changed since the question.
    pub fn answer<T>(&self, change: impl FnOnce(&mut CopyState) -> T) -> Option<T> {
        let mut state = self.copy.state.lock();
        (state.generation == self.generation).then(|| change(&mut state))
    }
}

impl<'a> Effects<'a> {
    pub fn new(link: &'a Link, began: Now, is_crowded: bool, scratch: &'a mut Scratch) -> Effects<'a> {
        Effects { link, began, is_crowded, scratch, writes: Vec::new() }
    }

    /// Applies the source's answer for a partition.
    pub async fn answered(&mut self, question: &Question, piece: Result<Piece, ErrorCode>) {
        let clock = &self.link.common().host.clock;
        let result = match piece {
            Ok(piece) => self.copy(question, piece).await,
            Err(ErrorCode::OffsetOutOfRange) => {
                return question.answer(|state| state.copier.out_of_range()).unwrap_or(());
            }
            Err(error) => {
                let fault = topic_fault(ApiKey::Fetch, &question.copy.partition.topic, error);
                return question.answer(|state| state.lose_route(fault, clock.mono())).unwrap_or(());
            }
        };
        if let Err(fault) = result {
            question.answer(|state| state.copier.failed(fault, clock.mono()));
        }
    }

    /// The session has left a partition out, because the source has nothing new for it.
    pub fn unchanged(&mut self, question: &Question) {
        if let Err(fault) = self.decide(question, None, Vec::new(), true) {
            question.answer(|state| state.copier.failed(fault, self.link.common().host.clock.mono()));
        }
    }

    /// Waits until the appended batches are written, and so have released their memory.
    pub async fn wait_for_writes(self) {
        let host = &self.link.common().host;
        let deadline = host.clock.mono().plus_ms(WRITE_WAIT_MS);
        for write in self.writes.into_iter().filter(|write| !write.is_complete()) {
            let _timer = host.timers.arm(deadline, write.clone());
            write.wait().await;
        }
    }

    async fn copy(&mut self, question: &Question, piece: Piece) -> Result<(), Fault> {
        let (Ask::Fetch(offset) | Ask::FetchAlone(offset)) = question.ask else { return Ok(()) };
        let limits = self.link.links.replicas.batch_limits().for_reading();
        let Piece { high_watermark, records } = piece;
        // Only the first partition of a response gets its first batch whatever its size.
        let needs_batch = !records.is_empty() && matches!(question.ask, Ask::FetchAlone(_));
        let tag = self.link.definition().tag;
        let mut batches = batches::prepare(records, offset..high_watermark, tag, &limits, self.scratch)?;
        if needs_batch && batches.is_empty() {
            return Err(Fault::Damaged { offset, cause: "it is cut off".to_owned() });
        }
        // Old versions of Kafka begin with the batch that the index names, which may be before the offset.
        batches.retain(|batch| batch.header.next_offset() > offset);
        let agrees = offset >= question.local.end || self.agrees(question, &batches).await?;
        self.decide(question, Some(high_watermark), batches, agrees)
    }

    /// Compares the copy's last batch with the source's, on the threads that read from its disk.
    async fn agrees(&self, question: &Question, batches: &[Batch]) -> Result<bool, Fault> {
        // Only the first batch can have the offset before the end. Without any, the copier asks again.
        let Some(first) = batches.first().cloned() else { return Ok(true) };
        let partition = question.copy.partition.clone();
        let Local { end, tombstone_retention_ms, .. } = question.local;
        let limits = self.link.links.replicas.batch_limits().for_reading();
        let compare = move || {
            let copied = partition.batch_before(end)?;
            let is_compacted = tombstone_retention_ms.is_some();
            Ok(comparison::agree(
                &Ends { end, copied: copied.as_ref(), source: &[first], is_compacted },
                &limits,
            ))
        };
        question.copy.partition.directory.reads.run_own(compare).await.map_err(target_fault)
    }

    fn decide(
        &mut self,
        question: &Question,
        high_watermark: Option<i64>,
        batches: Vec<Batch>,
        agrees: bool,
    ) -> Result<(), Fault> {
        let Question { copy, ask, local, .. } = question;
        let now = self.link.common().now();
        let fetched = Fetched {
            ask: *ask,
            began: self.began,
            high_watermark,
            batches,
            agrees,
            is_crowded: self.is_crowded,
        };
        let decide = |state: &mut CopyState| {
            let batches = state.copier.fetched(*local, fetched, now);
            state.check_leader();
            (batches, state.copier.beginning(), state.copier.has_missed_records(*local))
        };
        let Some((mut batches, beginning, has_missed_records)) = question.answer(decide) else {
            return Ok(());
        };
        // The offsets before the beginning of a copy were never part of it.
        if local.start < beginning {
            copy.partition.follow_source_start(beginning, copy.led_since);
        }
        let Some(first_offset) = batches.first().map(|first| first.header.base_offset) else { return Ok(()) };
        if has_missed_records && first_offset > local.end {
            let markers = copy.partition.markers_for_gap(local.end, now);
            if local.end + markers.len() as i64 > first_offset {
                question.answer(|state| state.copier.stop(Stop::Overtaken));
                return Ok(());
            }
            batches.splice(..0, markers);
        }
        let bytes: usize = batches.iter().map(|batch| batch.bytes.len()).sum();
        let sleeper = WaitingRequest { gather: Gather::new(1), part: 0 };
        if copy.append(batches, local.end, &sleeper, now)? {
            self.writes.push(sleeper.gather);
        }
        self.link.running.count_copied(bytes, now.mono);
        Ok(())
    }
}
