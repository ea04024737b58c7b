//! The controller confirms a change before the brokers have it, so a list right after the change could be outdated.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::Result;

const WAIT_MAX: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(20);

/// Asks until a broker shows the change, a request fails, or the time is over. The change has succeeded in any case.
pub async fn until(shows_change: impl AsyncFn() -> Result<bool>) {
    let asking = async {
        while shows_change().await == Ok(false) {
            sleep(PAUSE).await;
        }
    };
    timeout(WAIT_MAX, asking).await.unwrap_or_default();
}
