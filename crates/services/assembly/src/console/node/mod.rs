//! The console's view of its own node.
//!
//! - `samples`: traffic and disk usage, kept from the start; `activity`: rates, computed on request

mod activity;
mod samples;

use std::sync::Arc;

use klamm_console::node::{Activity, LocalNode, LogLevel, LogLine, NodeHistory};

use activity::Readings;
use klamm_server::logging::{self, RecentLine};
use klamm_server::metrics::Observed;
use samples::Samples;
use tracing::Level;

pub struct LocalView {
    observed: Arc<Observed>,
    samples: Arc<Samples>,
    readings: Readings,
}

impl LocalView {
    /// Starts the task that takes the samples, on this thread.
    pub fn start(observed: Arc<Observed>) -> Arc<LocalView> {
        let samples = Arc::new(Samples::new(observed.work.clone()));
        tokio::task::spawn_local(samples.clone().take_regularly());
        Arc::new(LocalView { observed, samples, readings: Readings::default() })
    }
}

impl LocalNode for LocalView {
    fn history(&self) -> NodeHistory {
        self.samples.history()
    }

    fn activity(&self) -> Activity {
        self.readings.activity(&self.observed)
    }

    fn log_lines(&self, after: u64) -> Vec<LogLine> {
        let line = |RecentLine { id, time_ms, level, logger, message }| LogLine {
            id,
            time_ms,
            level: named(level),
            logger,
            message,
        };
        logging::recent_lines(after).into_iter().map(line).collect()
    }
}

fn named(level: Level) -> LogLevel {
    match level {
        Level::ERROR => LogLevel::Error,
        Level::WARN => LogLevel::Warn,
        Level::INFO => LogLevel::Info,
        Level::DEBUG => LogLevel::Debug,
        _ => LogLevel::Trace,
    }
}
