//! Runs futures with a paused clock, which jumps to the next timeout whenever nothing else can happen.

use std::time::Duration;

/// Longer than all timeouts of the code under test.
const TIME_MAX: Duration = Duration::from_secs(3600);

/// The runtime has no driver for sockets.
///
/// # Panics
/// If the future waits without a timeout.
pub fn complete<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    let limited = async { tokio::time::timeout(TIME_MAX, future).await };
    runtime.expect("a runtime").block_on(limited).expect("the future ends by itself")
}
