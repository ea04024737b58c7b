//! Starts a connector or a task again after a transient failure.
//!
//! | An attempt ends | Next |
//! |---|---|
//! | while the instance is stopping | the thread ends; a failure is only logged |
//! | without a failure | the next attempt, when the instance is not paused |
//! | with a transient failure | RESTARTING; the next attempt after a pause |
//! | with another failure | FAILED; the thread ends |

use std::time::Duration;

use klamm_connect_api::FailureKind;
use klamm_connect_api::plugin::erased::Attempt;
use tokio::task::LocalSet;
use tokio::time::Instant;

use super::{Command, Instance};
use crate::event::State;

const FIRST_PAUSE: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// After an attempt that has lasted at least this long, the pauses begin again with [`FIRST_PAUSE`].
const RECOVERED_AFTER: Duration = Duration::from_secs(60);

/// What an instance does, with the state that it keeps between attempts.
pub trait Job {
    /// Returns without a failure only if the command is no longer [`Command::STARTED`].
    fn attempt(&mut self) -> Attempt<'_>;
}

/// The pauses between attempts.
#[derive(Default)]
struct Pauses {
    last: Duration,
}

impl Pauses {
    /// The pause after an attempt that has lasted for this time.
    fn after(&mut self, attempt: Duration) -> Duration {
        let doubled = if attempt >= RECOVERED_AFTER { Duration::ZERO } else { self.last * 2 };
        self.last = doubled.clamp(FIRST_PAUSE, PAUSE_MAX);
        self.last
    }
}

/// Runs attempts of a job until the instance stops or fails, as the table above says.
pub async fn supervise(instance: &Instance, job: &mut dyn Job) {
    let mut pauses = Pauses::default();
    while instance.wait_until_started().await {
        let began = Instant::now();
        // The local tasks of the plug-in end with the attempt.
        let outcome = LocalSet::new().run_until(job.attempt()).await;
        let Err(failure) = outcome else { continue };
        if instance.command().is_stop() {
            instance.warn(&format!("while stopping: {failure}"));
            return;
        }
        if failure.kind != FailureKind::Transient {
            instance.report(State::Failed, Some(&failure.message));
            return;
        }
        instance.counters.restarts.add(1);
        instance.report(State::Restarting, Some(&failure.message));
        let interrupted = instance.until(|command| command != Command::STARTED);
        let pause = pauses.after(began.elapsed());
        let _ = tokio::time::timeout(pause, interrupted).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_a_limit_and_begin_again_after_a_long_attempt() {
        let mut pauses = Pauses::default();
        let seconds = [0, 1, 59, 0, 0, 0, 0, 0, 0, 60, 0];
        let found = seconds.map(|seconds| pauses.after(Duration::from_secs(seconds)).as_millis());
        assert_eq!(found, [250, 500, 1000, 2000, 4000, 8000, 16000, 30000, 30000, 250, 500]);
    }
}
