//! What follows a record that cannot be written.

use std::time::{Duration, Instant};

use klamm_connect_api::{Context, Failure, Origin};
use tracing::{debug, warn};

use super::options::{Behavior, Ids, Options};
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

    /// A record that cannot be converted.
    pub async fn invalid(&self, origin: &Origin, failure: Failure, options: &Options) -> Result<(), Failure> {
        match options.drops_invalid {
            true => self.follow(Behavior::Warn, origin, failure.message).await,
            false => self.context.reject(origin, failure).await,
        }
    }

    /// An outcome that [`Bulk::settle`](super::bulk::Bulk::settle) has reported, for a record with these `ids`.
    pub async fn refused(
        &mut self,
        origin: &Origin,
        ids: Ids,
        outcome: Outcome,
        options: &Options,
    ) -> Result<(), Failure> {
        self.conflicts += u64::from(matches!(outcome, Outcome::Repeated | Outcome::Conflict(_)));
        let is_strict = matches!(options.on_conflict, Behavior::Report | Behavior::Fail);
        match outcome {
            Outcome::Malformed(reason) => self.follow(options.on_malformed, origin, reason).await,
            // No other record has the id of a position.
            Outcome::Conflict(reason) if is_strict && ids == Ids::Key => {
                let reason = match options.destination.data_stream {
                    Some(_) => {
                        format!("{reason}; a data stream takes each key once, consider key.ignore=true")
                    }
                    None => reason,
                };
                self.follow(options.on_conflict, origin, reason).await
            }
            Outcome::Stop(failure) | Outcome::Retry(failure) => Err(failure.context(place(origin))),
            Outcome::Done | Outcome::Repeated | Outcome::Conflict(_) => Ok(()),
        }
    }

    /// Logs the number of conflicts if it has grown, but not too often.
    pub fn warn_about_conflicts(&mut self, options: &Options) {
        let (reported, is_due) =
            self.last_warning.map_or((0, true), |(count, time)| (count, time.elapsed() >= WARNING_INTERVAL));
        if self.conflicts > reported && is_due && options.on_conflict != Behavior::Ignore {
            warn!(
                "connector {}: {} records since the task's start were not written, because their documents have the same \
                 or a higher version. That is normal after a restart or a rebalance. If the number keeps growing, a topic \
                 was recreated or its keys have moved to other partitions: write to a new index",
                self.context.connector, self.conflicts
            );
            self.last_warning = Some((self.conflicts, Instant::now()));
        }
    }

    async fn follow(&self, behavior: Behavior, origin: &Origin, reason: String) -> Result<(), Failure> {
        let connector = &self.context.connector;
        match behavior {
            Behavior::Ignore => debug!("connector {connector} skips {}: {reason}", place(origin)),
            Behavior::Warn => warn!("connector {connector} skips {}: {reason}", place(origin)),
            Behavior::Report => return self.context.reject(origin, Failure::bad_record(reason)).await,
            Behavior::Fail => return Err(Failure::fatal(reason).context(place(origin))),
        }
        Ok(())
    }
}

fn place(origin: &Origin) -> String {
    format!("the record at offset {} of {}", origin.offset, origin.partition)
}
