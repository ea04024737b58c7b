//! What follows a record that cannot be written.

use std::time::{Duration, Instant};

use klamm_connect_api::{Context, Failure, FailureKind, Origin};
use tracing::{debug, warn};

use super::options::{Behavior, IdSource, Options};
use super::outcome::Outcome;

/// Minimum time between two warnings about conflicts.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

pub struct Refusals {
    context: Context,
    /// Number of records whose documents had the same or a higher version.
    pub conflicts: u64,
    /// The number of conflicts in the last warning, and its time.
    last_warning: Option<(u64, Instant)>,
}

impl Refusals {
    pub fn new(context: &Context) -> Refusals {
        Refusals { context: context.clone(), conflicts: 0, last_warning: None }
    }

    /// Handles a record that cannot be converted, or whose index cannot be prepared.
    pub async fn invalid(&self, origin: &Origin, failure: Failure, options: &Options) -> Result<(), Failure> {
        match failure.kind {
            FailureKind::Transient => Err(failure),
            FailureKind::BadRecord if options.drops_invalid => {
                self.apply(Behavior::Warn, origin, failure.message).await
            }
            // A fatal failure is never skipped, but the worker learns which topic must stop.
            _ => self.context.reject(origin, failure).await,
        }
    }

    /// Handles an outcome that [`Bulk::settle`](super::bulk::Bulk::settle) has reported. `ids` says where the
    /// id of the record's document is from.
    pub async fn refused(
        &mut self,
        origin: &Origin,
        ids: IdSource,
        outcome: Outcome,
        options: &Options,
    ) -> Result<(), Failure> {
        if matches!(outcome, Outcome::Repeated | Outcome::Conflict(_)) {
            self.conflicts += 1;
        }
        let is_strict = matches!(options.on_conflict, Behavior::Report | Behavior::Fail);
        match outcome {
            Outcome::Malformed(reason) => self.apply(options.on_malformed, origin, reason).await,
            // Only a key can be the id of different records. With the position as the id, a conflict means
            // that the same record was delivered again.
            Outcome::Conflict(reason) if is_strict && ids == IdSource::Key => {
                let reason = match options.destination.data_stream {
                    Some(_) => {
                        format!(
                            "{reason}; a data stream takes each key once, and every record with key.ignore=true"
                        )
                    }
                    None => reason,
                };
                self.apply(options.on_conflict, origin, reason).await
            }
            Outcome::Stop(failure) if failure.kind == FailureKind::Fatal => {
                self.context.reject(origin, failure.context(place(origin))).await
            }
            Outcome::Stop(failure) | Outcome::Retry(failure) => Err(failure.context(place(origin))),
            Outcome::Done | Outcome::Repeated | Outcome::Conflict(_) => Ok(()),
        }
    }

    /// Whether [`Refusals::refused`] will stop the record's topic.
    pub fn stops_topic(&self, ids: IdSource, outcome: &Outcome, options: &Options) -> bool {
        let behavior = match outcome {
            Outcome::Malformed(_) => options.on_malformed,
            Outcome::Conflict(_) if ids == IdSource::Key => options.on_conflict,
            Outcome::Stop(failure) => return failure.kind == FailureKind::Fatal,
            _ => return false,
        };
        let tolerance = self.context.properties.get("errors.tolerance");
        let is_tolerated = tolerance.is_some_and(|value| value.trim().eq_ignore_ascii_case("all"));
        behavior == Behavior::Fail || (behavior == Behavior::Report && !is_tolerated)
    }

    /// Logs the number of conflicts if it has grown, but not too often. Confirmed ones are harmless.
    pub fn warn_about_conflicts(&mut self, options: &Options) {
        let is_due = match self.last_warning {
            Some((reported, time)) => self.conflicts > reported && time.elapsed() >= WARNING_INTERVAL,
            None => self.conflicts > 0,
        };
        if is_due && !options.confirms_conflicts && options.on_conflict != Behavior::Ignore {
            warn!(
                "connector {}: {} records since the task's start were not written, because their documents have the same \
                 or a higher version. That is normal after a restart or a rebalance. If the number keeps growing, a topic \
                 was recreated or its keys have moved to other partitions: write to a new index",
                self.context.connector, self.conflicts
            );
            self.last_warning = Some((self.conflicts, Instant::now()));
        }
    }

    async fn apply(&self, behavior: Behavior, origin: &Origin, reason: String) -> Result<(), Failure> {
        let connector = &self.context.connector;
        match behavior {
            Behavior::Ignore => debug!("connector {connector} skips {}: {reason}", place(origin)),
            Behavior::Warn => warn!("connector {connector} skips {}: {reason}", place(origin)),
            Behavior::Report => return self.context.reject(origin, Failure::bad_record(reason)).await,
            Behavior::Fail => {
                return self.context.reject(origin, Failure::fatal(reason).context(place(origin))).await;
            }
        }
        Ok(())
    }
}

fn place(origin: &Origin) -> String {
    format!("the record at offset {} of {}", origin.offset, origin.partition)
}
