//! A handle that reports the metrics and the health of an instance.

use std::fmt;
use std::net::SocketAddr;

use tokio::sync::watch;

use super::prometheus;
use crate::runtime::statistics::{Phase, Statistics};
use crate::runtime::status::ProcessStatus;

/// The metrics and the health of an instance, for the HTTP routes of a service. It can be cloned, and does
/// not keep the instance running.
///
/// ```
/// # async fn serve(_: klamm_streams::Monitor) {}
/// # async fn example(streams: klamm_streams::Streams) -> klamm_streams::Result<()> {
/// tokio::spawn(serve(streams.monitor()));
/// streams.run().await?;
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Monitor {
    pub(in crate::runtime) application_id: String,
    pub(in crate::runtime) status: watch::Receiver<ProcessStatus>,
    pub(in crate::runtime) address: Option<SocketAddr>,
}

impl Monitor {
    /// The `Content-Type` of [`Monitor::metrics`].
    ///
    /// ```
    /// assert!(klamm_streams::Monitor::CONTENT_TYPE.starts_with("text/plain"));
    /// ```
    pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

    /// The metrics in the text format of Prometheus. The [guide](crate::guide::deployment) lists them.
    ///
    /// ```
    /// # fn example(monitor: &klamm_streams::Monitor) {
    /// assert!(monitor.metrics().contains("klamm_streams_commits_total"));
    /// # }
    /// ```
    pub fn metrics(&self) -> String {
        prometheus::text(&self.application_id, self.phase(), &self.statistics())
    }

    /// As [`Streams::phase`](crate::Streams::phase).
    pub fn phase(&self) -> Phase {
        self.status.borrow().phase()
    }

    /// As [`Streams::statistics`](crate::Streams::statistics).
    ///
    /// ```
    /// # fn example(monitor: &klamm_streams::Monitor) {
    /// if let Some(reason) = monitor.statistics().waiting {
    ///     println!("waiting: {reason}");
    /// }
    /// # }
    /// ```
    pub fn statistics(&self) -> Statistics {
        self.status.borrow().statistics()
    }

    /// The answer to a readiness probe: whether the instance runs, or waits for other instances. A new version
    /// may wait for the old one to stop, and a rolling update stops that only when the new one is ready. An
    /// instance whose topics do not fit is not ready.
    pub fn is_ready(&self) -> bool {
        let status = self.status.borrow();
        match status.phase() {
            Phase::Waiting => !status.is_blocked,
            phase => phase == Phase::Running,
        }
    }

    /// The address of `metrics.listener`, with the port that the system has chosen for port 0.
    ///
    /// ```
    /// # fn example(monitor: &klamm_streams::Monitor) {
    /// let url = monitor.address().map(|address| format!("http://{address}/metrics"));
    /// # }
    /// ```
    pub fn address(&self) -> Option<SocketAddr> {
        self.address
    }
}

impl fmt::Debug for Monitor {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let id = &self.application_id;
        formatter.debug_struct("Monitor").field("application_id", id).field("phase", &self.phase()).finish()
    }
}
