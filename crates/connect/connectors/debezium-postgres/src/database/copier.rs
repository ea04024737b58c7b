//! Runs the queue of incremental snapshots between the stream's batches, one table at a time. A table that
//! cannot be copied stays in the queue with a warning, and stops neither the others nor the stream.

use std::rc::Rc;
use std::time::Duration;

use klamm_connect_api::{Failure, FailureKind};
use klamm_connect_debezium::status::StatusWarnings;
use klamm_connect_postgres::connection::Connection;
use tokio::time::Instant;
use tracing::info;

use super::incremental::Incremental;
use super::session;
use crate::settings::Options;
use crate::stream::{Capture, Window};
use crate::tables::{Inventory, Job, Ledger};

/// Pauses before the next attempt: for running transactions, for a lock, and after other errors.
const WAIT_PAUSE: Duration = Duration::from_millis(100);
const LOCK_PAUSE: Duration = Duration::from_secs(1);
const ERROR_PAUSE: Duration = Duration::from_secs(10);
/// Time after which a wait for transactions becomes a warning.
const LONG_WAIT: Duration = Duration::from_secs(30);

/// Why a job has not advanced. It is void when the job has.
struct Obstacle {
    job: Job,
    retry: Instant,
    warning: String,
}

pub struct Copier {
    options: Rc<Options>,
    current: Option<Incremental>,
    /// When `current` has begun, or has last delivered a chunk.
    advanced: Instant,
    /// When the next step is possible; `None` if that depends on the stream, or if there is nothing to do.
    pub due: Option<Instant>,
    obstacles: Vec<Obstacle>,
    warnings: StatusWarnings,
}

impl Copier {
    pub fn new(options: Rc<Options>) -> Copier {
        let warnings = StatusWarnings::new(&options.warnings);
        Copier {
            options,
            current: None,
            advanced: Instant::now(),
            due: None,
            obstacles: Vec::new(),
            warnings,
        }
    }

    /// Adds the records of the chunk, if the stream has reached its end. Returns their number.
    pub fn deliver(
        &mut self,
        capture: &mut Capture,
        ledger: &mut Ledger,
        inventory: &Inventory,
    ) -> Result<usize, Failure> {
        let Some(current) = &mut self.current else { return Ok(0) };
        let place = ledger.queue.jobs.iter().position(|job| *job == current.job);
        let Some(place) = place.filter(|_| !ledger.queue.is_paused) else {
            // The job has been stopped, paused or replaced.
            self.end_table(capture);
            return Ok(0);
        };
        let Some(chunk) = capture.take_due_chunk() else { return Ok(0) };
        let before = capture.records.len();
        self.advanced = Instant::now();
        if current.deliver(chunk, capture, &self.options)? {
            let job = ledger.queue.jobs.remove(place);
            if let Some(table) = inventory.tables.get(&job.table) {
                info!("The incremental snapshot of {} is complete", table.id());
                if job.condition.is_none() {
                    ledger.note_copied(&table.id(), &job);
                }
            }
            self.end_table(capture);
        } else {
            ledger.queue.jobs[place] = current.job.clone();
        }
        Ok(capture.records.len() - before)
    }

    /// Whether [`Copier::advance`] has anything to do.
    pub fn has_work(&self, ledger: &Ledger) -> bool {
        !ledger.queue.jobs.is_empty() || !self.obstacles.is_empty()
    }

    /// Reads the next chunk if that is possible.
    pub async fn advance(
        &mut self,
        connection: &mut Connection,
        capture: &mut Capture,
        ledger: &Ledger,
        inventory: &Inventory,
    ) -> Result<(), Failure> {
        self.obstacles.retain(|obstacle| ledger.queue.jobs.contains(&obstacle.job));
        if self.current.is_none() && !ledger.queue.is_paused {
            self.begin_table(capture, ledger);
        }
        self.read(connection, capture, inventory).await?;
        self.warnings.replace(self.obstacles.iter().map(|obstacle| obstacle.warning.clone()).collect());
        Ok(())
    }

    fn begin_table(&mut self, capture: &mut Capture, ledger: &Ledger) {
        let now = Instant::now();
        let retry = |job: &Job| self.obstacles.iter().find(|it| it.job == *job).map(|it| it.retry);
        // A job without an obstacle comes first, so that many failing ones cannot keep it waiting.
        let first = ledger.queue.jobs.iter().min_by_key(|job| retry(job));
        let Some(job) = first.filter(|job| retry(job) <= Some(now)) else { return };
        capture.window = Some(Window::new(job.table));
        self.current = Some(Incremental::new(job.clone()));
        self.advanced = now;
    }

    fn end_table(&mut self, capture: &mut Capture) {
        self.current = None;
        self.due = None;
        capture.window = None;
    }

    async fn read(
        &mut self,
        connection: &mut Connection,
        capture: &mut Capture,
        inventory: &Inventory,
    ) -> Result<(), Failure> {
        let Some(current) = &mut self.current else { return Ok(()) };
        let Some(window) = &mut capture.window else { return Ok(()) };
        if window.chunk.is_some() || self.due.is_some_and(|due| Instant::now() < due) {
            return Ok(());
        }
        self.due = None;
        let job = current.job.clone();
        let Some(table) = inventory.tables.get(&job.table) else { return Ok(()) };
        if let Some(awaited) = current.awaited(connection, window).await? {
            self.due = Some(Instant::now() + WAIT_PAUSE);
            if self.advanced.elapsed() > LONG_WAIT {
                let warning = format!("The snapshot of {} waits for {awaited}", table.id());
                self.note(job, Duration::ZERO, warning);
            }
            return Ok(());
        }
        match current.read(connection, &self.options, &capture.events, table).await {
            Ok(chunk) => window.chunk = Some(chunk),
            Err(failure) => {
                session::roll_back(connection).await?;
                let pause = if failure.kind == FailureKind::Transient { LOCK_PAUSE } else { ERROR_PAUSE };
                let warning = format!("The existing rows of {} are not copied yet: {failure}", table.id());
                self.note(job, pause, warning);
                self.end_table(capture);
            }
        }
        Ok(())
    }

    fn note(&mut self, job: Job, pause: Duration, warning: String) {
        self.obstacles.retain(|obstacle| obstacle.job != job);
        self.obstacles.push(Obstacle { job, retry: Instant::now() + pause, warning });
    }
}
