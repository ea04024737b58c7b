//! Repeats a question to the workers while connectors start.

use std::time::{Duration, Instant};

use klamm_operations::{FaultKind, Result};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum time for which an error is not believed: a restarted task is still shown as failed, and a new topic has no leader.
const SETTLING_TIME: Duration = Duration::from_secs(3);
const OUTAGE_MAX: Duration = Duration::from_secs(60);

/// Asks after a pause, and again until there is an answer or the error has lasted too long.
pub async fn next_answer<T>(mut ask: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    let began = Instant::now();
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let fault = match ask().await {
            Ok(answer) => return Ok(answer),
            Err(fault) => fault,
        };
        let patience = if fault.kind == FaultKind::Unavailable { OUTAGE_MAX } else { SETTLING_TIME };
        if began.elapsed() > patience {
            return Err(fault);
        }
    }
}
