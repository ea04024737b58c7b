//! Copies the partitions of one lane, on one connection and with one fetch in flight.
//!
//! ```text
//! turn: ask the copiers ─► bounds, and a fetch of one partition alone ─► the fetch ─► appends ─► wait for the writes
//! ```
//! Most turns visit only the partitions that have just had records. A *sweep* visits all.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, Mono, Now, TopicIdPartition};
use klamm_link::copier::{Ask, Bounds};
use klamm_link::fault::Fault;
use klamm_records::Scratch;
use klamm_wire::{ApiKey, FetchResponse};

use super::Link;
use super::copying::{Effects, Question};
use super::session::{PARTITION_BYTES_MAX, Session};
use crate::source::offsets;
use crate::source::records::{self, Read};
use crate::state::BURST_MS;
use crate::state::copy::{Lane, PartitionCopy};
use crate::state::source::Broker;

const SWEEP_INTERVAL_MS: i64 = 100;
/// Minimum time between two fetches that are not full. No producer waits for a link, and fewer, larger responses cost both
/// clusters much less processor time.
const LINGER_MS: i64 = 25;
/// The bounds of a response's size. The source sends the first batch also if it is larger.
const RESPONSE_BYTES_MIN: usize = 16 << 10;
const RESPONSE_BYTES_MAX: usize = 16 << 20;

/// The copies of a lane. The fetcher ends when the router drops it.
pub type Assignment = Mutex<Vec<Arc<PartitionCopy>>>;

struct Fetcher {
    link: Link,
    lane: Lane,
    assignment: Weak<Assignment>,
    session: Session,
    /// The copies of the last response.
    active: Vec<Arc<PartitionCopy>>,
    sweep_at: Mono,
    turns: usize,
    /// Maximum bytes of a response that the source's quota seems to allow.
    quota_bytes: usize,
    scratch: Scratch,
}

pub async fn run(link: Link, lane: Lane, assignment: Weak<Assignment>) {
    let links = link.links.clone();
    links.fetchers.fetch_add(1, Ordering::Relaxed);
    let mut fetcher = Fetcher {
        link,
        lane,
        assignment,
        session: Session::default(),
        active: Vec::new(),
        sweep_at: Mono::ZERO,
        turns: 0,
        quota_bytes: RESPONSE_BYTES_MAX,
        scratch: Scratch::new(),
    };
    while fetcher.is_needed() {
        if let Err(fault) = fetcher.use_connection().await {
            fetcher.connection_failed(&fault);
            links.common.sleep(SWEEP_INTERVAL_MS).await;
        }
    }
    links.fetchers.fetch_sub(1, Ordering::Relaxed);
}

impl Fetcher {
    fn is_needed(&self) -> bool {
        self.link.is_current() && self.assignment.strong_count() > 0
    }

    fn copies(&self) -> Vec<Arc<PartitionCopy>> {
        self.assignment.upgrade().map(|copies| copies.lock().clone()).unwrap_or_default()
    }

    async fn use_connection(&mut self) -> Result<(), Fault> {
        let broker = self.link.running.source.connect(&self.lane.address).await?;
        // The source may have been restarted, or replaced.
        self.session = Session::default();
        self.sweep_at = Mono::ZERO;
        self.copies().iter().for_each(|copy| copy.state.lock().copier.interrupt());
        while self.is_needed() {
            let now = self.link.common().now();
            let throttled_ms = self.link.running.throttled_until.lock().ms_since(now.mono);
            match throttled_ms > 0 {
                true => self.link.common().sleep(throttled_ms.min(SWEEP_INTERVAL_MS)).await,
                false => self.turn(&broker, now).await?,
            }
        }
        Ok(())
    }

    fn connection_failed(&self, fault: &Fault) {
        let now = self.link.common().host.clock.mono();
        for copy in self.copies() {
            let mut state = copy.state.lock();
            if state.route.as_ref().is_some_and(|route| route.lane == self.lane) {
                state.lose_route(fault.clone(), now);
            }
        }
    }

    async fn turn(&mut self, broker: &Broker, now: Now) -> Result<(), Fault> {
        self.turns += 1;
        let is_sweep = now.mono >= self.sweep_at;
        let others = self.ask_copiers(is_sweep, now.mono);
        let (bounds, alone): (Vec<_>, Vec<_>) =
            others.into_iter().partition(|it| matches!(it.ask, Ask::Bounds(_)));
        if !bounds.is_empty() {
            self.list_bounds(broker, &bounds).await?;
        }
        // One at a time, so that the other partitions do not wait for long.
        if let Some(question) = alone.get(self.turns % alone.len().max(1)) {
            self.fetch_alone(broker, question).await?;
        }
        if !self.session.questions.is_empty() {
            return self.fetch(broker, is_sweep).await;
        }
        self.sweep_at = Mono::ZERO;
        self.link
            .common()
            .sleep(if bounds.is_empty() && alone.is_empty() { SWEEP_INTERVAL_MS } else { 1 })
            .await;
        Ok(())
    }

    /// Updates the session. Returns the questions that need other requests.
    fn ask_copiers(&mut self, is_sweep: bool, now: Mono) -> Vec<Question> {
        let mut copies = std::mem::take(&mut self.active);
        if is_sweep {
            copies = self.copies();
            self.sweep_at = now.plus_ms(SWEEP_INTERVAL_MS);
            let is_assigned =
                |id: &&TopicIdPartition| copies.binary_search_by_key(*id, |it| it.partition.id).is_ok();
            let gone: Vec<_> = self.session.questions.keys().filter(|id| !is_assigned(id)).copied().collect();
            gone.into_iter().for_each(|id| self.session.forget(id));
        }
        let mut others = Vec::new();
        for copy in copies {
            match Question::of(&copy, &self.lane, now) {
                Some(question @ Question { ask: Ask::Fetch(offset), .. }) => {
                    self.session.ask(question, offset)
                }
                other => {
                    self.session.forget(copy.partition.id);
                    others.extend(other);
                }
            }
        }
        others
    }

    async fn fetch(&mut self, broker: &Broker, is_sweep: bool) -> Result<(), Fault> {
        let began = self.link.common().now();
        let max_bytes = self.response_bytes_max();
        let request = self.session.next_request(max_bytes);
        let response = records::fetch(broker, request, self.session.has_ids()).await?;
        let throttle_ms = response.throttle_time_ms;
        match self.session.answered(&response) {
            // Old versions of Kafka never send a response that is larger than the quota of some seconds.
            ErrorCode::None if throttle_ms > 0 && response.responses.is_empty() => {
                self.quota_bytes = max_bytes as usize / 2;
            }
            ErrorCode::None => {
                self.quota_bytes = RESPONSE_BYTES_MAX.min(self.quota_bytes + self.quota_bytes / 8);
                self.apply(response, began, max_bytes, is_sweep).await;
            }
            // The source has evicted the session; the next request opens another.
            ErrorCode::FetchSessionIdNotFound | ErrorCode::InvalidFetchSessionEpoch => {}
            error => {
                return Err(Fault::Refused {
                    api: ApiKey::Fetch,
                    subject: "its partitions".to_owned(),
                    error,
                });
            }
        }
        if throttle_ms > 0 {
            self.link.common().sleep(throttle_ms.into()).await;
        }
        Ok(())
    }

    async fn apply(&mut self, response: FetchResponse, began: Now, max_bytes: i32, is_sweep: bool) {
        let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        let bytes: usize = partitions.map(|data| data.records.size_in_bytes()).sum();
        let mut effects = Effects::new(&self.link, began, bytes >= max_bytes as usize / 2, &mut self.scratch);
        let mut answered = BTreeSet::new();
        for topic in response.responses {
            let Some(topic_id) = self.session.topic_of(&topic) else { continue };
            for data in topic.partitions {
                let id = TopicIdPartition { topic_id, partition: data.partition_index };
                if let Some(question) = self.session.questions.get(&id).filter(|_| answered.insert(id)) {
                    effects.answered(question, records::piece_of(data)).await;
                    self.active.push(question.copy.clone());
                }
            }
        }
        if is_sweep {
            let unchanged = self.session.questions.iter().filter(|(id, _)| !answered.contains(*id));
            unchanged.for_each(|(_, question)| effects.unchanged(question));
        }
        effects.wait_for_writes().await;
        let remaining_ms = LINGER_MS - self.link.common().host.clock.mono().ms_since(began.mono);
        if remaining_ms > 0 && bytes < max_bytes.min(PARTITION_BYTES_MAX) as usize / 2 {
            self.link.common().sleep(remaining_ms).await;
        }
    }

    async fn fetch_alone(&mut self, broker: &Broker, question: &Question) -> Result<(), Fault> {
        let Ask::FetchAlone(offset) = question.ask else { return Ok(()) };
        let began = self.link.common().now();
        let max_bytes = self.response_bytes_max();
        let has_batch = question.copy.state.lock().copier.source_end().is_some_and(|end| offset < end);
        let may_be_remote = has_batch && question.local.tombstone_retention_ms.is_none();
        let read = Read { topic_id: question.route.topic_id, offset, max_bytes, may_be_remote };
        let piece = records::fetch_alone(broker, &question.place(), read).await?;
        let Some(piece) = piece else { return Ok(()) };
        let mut effects = Effects::new(&self.link, began, false, &mut self.scratch);
        effects.answered(question, piece).await;
        effects.wait_for_writes().await;
        self.active.push(question.copy.clone());
        Ok(())
    }

    async fn list_bounds(&mut self, broker: &Broker, questions: &[Question]) -> Result<(), Fault> {
        let places: Vec<_> = questions.iter().map(Question::place).collect();
        let spans = offsets::spans(broker, &places).await?;
        // After the watermarks, so that a record that arrives in between is not skipped.
        let since_ms =
            questions.iter().find_map(|it| if let Ask::Bounds(since_ms) = it.ask { since_ms } else { None });
        let mut found = match since_ms {
            Some(since_ms) => offsets::list(broker, &places, since_ms).await?.into_iter(),
            None => Vec::new().into_iter(),
        };
        let now = self.link.common().host.clock.mono();
        for (question, span) in questions.iter().zip(spans) {
            let since = found.next().filter(|_| question.ask != Ask::Bounds(None)).transpose();
            question.answer(|state| match span.and_then(|span| Ok((span, since?))) {
                Ok((span, since)) => {
                    let since = since.map(|offset| if offset < 0 { span.watermark } else { offset });
                    let bounds = Bounds { log_start: span.log_start, high_watermark: span.watermark, since };
                    state.copier.bounded(question.local, bounds, now);
                    state.check_leader();
                }
                Err(fault) => state.lose_route(fault, now),
            });
            self.active.push(question.copy.clone());
        }
        Ok(())
    }

    /// This fetcher's share of `klamm.links.fetch.memory.bytes`.
    fn response_bytes_max(&self) -> i32 {
        let fetchers = self.link.links.fetchers.load(Ordering::Relaxed).max(1);
        let share = self.link.common().settings().limits.link_fetch_bytes / fetchers;
        let rate = self.link.definition().rate_bytes;
        let burst = if rate > 0 { (rate.saturating_mul(BURST_MS) / 1_000) as usize } else { usize::MAX };
        share.min(burst).min(self.quota_bytes).clamp(RESPONSE_BYTES_MIN, RESPONSE_BYTES_MAX) as i32
    }
}
