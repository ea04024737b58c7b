//! Log lines about faults of a step that is repeated until it succeeds.

use std::time::{Duration, Instant};

use tracing::{info, warn};

/// Faults that end sooner are not logged: leaders and coordinators move in every restart.
const QUIET: Duration = Duration::from_secs(3);
/// Minimum time between two lines.
const INTERVAL: Duration = Duration::from_secs(30);

/// Logs the faults of one repeated step: not before they have lasted a while, and then at intervals.
#[derive(Default)]
pub struct RepeatedFaultLog {
    since: Option<Instant>,
    logged: Option<(Instant, String)>,
}

impl RepeatedFaultLog {
    pub fn report(&mut self, line: String, is_permanent: bool) {
        let lasts = self.since.get_or_insert_with(Instant::now).elapsed() >= QUIET;
        if (lasts || is_permanent) && self.logged.as_ref().is_none_or(|(at, _)| at.elapsed() >= INTERVAL) {
            warn!("{line}");
            self.logged = Some((Instant::now(), line));
        }
    }

    /// Notes that the step has succeeded, and logs that if a fault was logged.
    pub fn end(&mut self) {
        if let Some((_, line)) = std::mem::take(self).logged {
            info!("recovered from: {line}");
        }
    }
}
