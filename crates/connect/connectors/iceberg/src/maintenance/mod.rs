//! Keeps the number of a table's files, manifests and snapshots bounded.
//!
//! - `plan`: decides which files and manifests are merged; `rewrite`: merges files
//! - `retention`: decides which snapshots expire; `expiry`: removes them and their files
//!
//! A task does this between its commits, in steps of bounded size. Each step is safe next to any other writer, so the choice
//! of one task for a table only saves work.

mod expiry;
mod plan;
mod retention;
mod rewrite;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::Duration;

use klamm_connect_api::{Failure, FailureKind};
pub use retention::may_delete_files;
use tokio::time::Instant;

use crate::table::{Change, Outcome, Retries, Table};

/// The table property that marks the tables which the sink has created.
pub const MARK: &str = "klamm.maintenance";
/// The keys in a snapshot's summary for the task that has written it, and for whether that task maintains the table.
const WRITER: &str = "klamm.task";
const MAINTAINS: &str = "klamm.maintains";
/// The time between two steps for a table without commits, whose snapshots still get older.
const IDLE_TIME: Duration = Duration::from_secs(600);
/// A conflict or an outage that ends sooner than this number of steps is not worth a warning.
const LASTING_FAILURES: u32 = 5;

fn is_enabled(table: &Table) -> bool {
    let is_marked = || table.metadata.properties().get(MARK).is_some_and(|value| value == "true");
    table.lake.options.maintains.unwrap_or_else(|| is_marked() && !table.lake.catalog.is_s3_tables())
}

fn own_name(table: &Table) -> String {
    let context = &table.lake.context;
    format!("{}-{}", context.connector, context.task.unwrap_or(0))
}

/// What a task's snapshots say about it, so that the tasks know of each other.
pub fn signature(table: &Table) -> HashMap<String, String> {
    [(WRITER.to_owned(), own_name(table)), (MAINTAINS.to_owned(), is_enabled(table).to_string())].into()
}

/// The tasks that have committed in the last three intervals, each with whether it maintains the table.
pub fn recent_writers(table: &Table) -> BTreeSet<(&str, bool)> {
    let window = (3 * table.lake.options.interval).max(Duration::from_secs(3));
    let since = klamm_time::now_ms() - window.as_millis() as i64;
    let recent = table.history().take_while(|snapshot| snapshot.timestamp_ms() >= since);
    let summaries = recent.map(|snapshot| &snapshot.summary().additional_properties);
    summaries
        .filter_map(|summary| Some((&**summary.get(WRITER)?, summary.get(MAINTAINS)? == "true")))
        .collect()
}

/// When a task maintains one table.
pub struct Upkeep {
    /// Whether there was a commit since the last step, or that step has left work.
    may_have_work: bool,
    committed_at: Option<Instant>,
    last_step: Instant,
    not_before: Instant,
    /// The number of steps in a row that have failed.
    failures: u32,
    /// Files that could not be read. They stay as they are, so that they do not hold up the others.
    unreadable: HashSet<String>,
}

impl Upkeep {
    pub fn new() -> Upkeep {
        Upkeep {
            may_have_work: false,
            committed_at: None,
            last_step: Instant::now(),
            not_before: Instant::now(),
            failures: 0,
            unreadable: HashSet::new(),
        }
    }

    pub fn note_commit(&mut self) {
        self.may_have_work = true;
        self.committed_at = Some(Instant::now());
    }

    pub fn is_due(&self, table: &Table) -> bool {
        let has_reason = self.may_have_work || self.last_step.elapsed() >= IDLE_TIME;
        has_reason && Instant::now() >= self.not_before && is_enabled(table)
    }

    pub fn has_unreadable_files(&self) -> bool {
        !self.unreadable.is_empty()
    }

    pub fn has_lasting_failure(&self) -> bool {
        self.failures >= LASTING_FAILURES
    }

    /// Does one bounded piece of each kind of work. Then it pauses for as long as that has taken, so that records get at
    /// least half of the task's time.
    ///
    /// # Errors
    /// The first failure. The other kinds of work are still done.
    pub async fn step(&mut self, table: &mut Table) -> Result<(), Failure> {
        let start = Instant::now();
        let worked = self.work(table).await;
        self.may_have_work = worked != Ok(false);
        self.last_step = Instant::now();
        self.failures = match &worked {
            Ok(_) => 0,
            Err(failure) if failure.kind == FailureKind::Transient => self.failures + 1,
            Err(_) => (self.failures + 1).max(LASTING_FAILURES),
        };
        let after_failures = Duration::from_millis(250 * ((1 << self.failures.min(8)) - 1));
        self.not_before = self.last_step + start.elapsed().max(after_failures);
        worked.map(drop)
    }

    /// Returns whether there was anything to do.
    async fn work(&mut self, table: &mut Table) -> Result<bool, Failure> {
        let first = recent_writers(table).into_iter().find(|(_, maintains)| *maintains);
        if first.is_some_and(|(name, _)| name != own_name(table)) {
            return Ok(false);
        }
        // Just after the task's own commit, the table is known from the response.
        if self.committed_at.take().is_none_or(|at| at.elapsed() > Duration::from_secs(1)) {
            table.reload().await?;
        }
        let results = [
            rewrite::files(table, &mut self.unreadable)
                .await
                .map_err(|failure| failure.context("cannot merge files")),
            merge_manifests(table).await.map_err(|failure| failure.context("cannot merge manifests")),
            expiry::expire(table, !self.may_have_work)
                .await
                .map_err(|failure| failure.context("cannot expire snapshots")),
        ];
        results.into_iter().try_fold(false, |has_worked, result| Ok(result? || has_worked))
    }
}

async fn merge_manifests(table: &mut Table) -> Result<bool, Failure> {
    let mut retries = Retries::default();
    loop {
        let merged = plan::manifests(&table.latest().await?.manifests);
        if merged.is_empty() {
            return Ok(false);
        }
        if table.commit(Change { keeps_rows: true, merged, ..Change::default() }).await? == Outcome::Committed
        {
            return Ok(true);
        }
        retries.pause(table).await?;
    }
}
