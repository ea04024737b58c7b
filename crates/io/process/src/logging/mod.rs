//! Log lines in Kafka's format: `[2026-11-21 11:22:33,123] INFO message (logger)`. Kafka: the pattern in `log4j2.yaml`.
//!
//! * The target of an event is its logger and has Kafka's name, so that scripts that search Kafka's logs still work.
//! * Times are local, in JSON UTC. Fields follow the message as `name=value`.
//! * Clients choose parts of the text, so control characters are escaped, and the length of lines and the number of
//!   similar lines per second are limited.
//! * `klamm.log.format=json` makes each line a JSON object. The variable `KLAMM_LOG_FORMAT` takes precedence.
//! * Levels come from variables, and after [`filter_by`] from a node or a worker, where clients can change them.

mod hourly_file;
mod levels;
mod line;
mod rate_limit;
mod recent;
mod site_limits;
mod timestamp;

use std::fmt;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_base::lock::Mutex;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::Interest;
use tracing::{Event, Metadata, Subscriber};

use line::Format;
use recent::Recent;
use site_limits::{SiteLimits, Suppressed};

pub(crate) use hourly_file::HourlyFile;
pub use levels::{Levels, parse_level};
pub use rate_limit::RateLimit;
pub use recent::RecentLine;
pub use tracing::level_filters::LevelFilter as Level;

/// `text` or `json`.
const FORMAT_VARIABLE: &str = "KLAMM_LOG_FORMAT";

/// Returns the level of a logger.
pub type LevelOf = Box<dyn Fn(&str) -> Level + Send + Sync>;

static LOG: KafkaLog = KafkaLog::new();

/// Writes log lines to standard output, filtered by `levels`. Only the first call of a process has an effect.
pub fn init(levels: Levels) {
    let _ = LOG.started_with.set(levels);
    if std::env::var_os(FORMAT_VARIABLE).is_some_and(|format| format == "json") {
        LOG.is_json.store(true, Ordering::Relaxed);
    }
    let _ = tracing::subscriber::set_global_default(&LOG);
}

/// Writes log lines also to a file, which is renamed every hour.
///
/// # Errors
/// The file cannot be written.
pub fn also_to(file: PathBuf) -> io::Result<()> {
    *LOG.file.lock() = Some(HourlyFile::open(file, HourlyFile::PUBLIC, now_ms())?);
    Ok(())
}

/// Keeps the most recent lines in memory from now on.
pub fn keep_recent() {
    LOG.recent.get_or_init(Mutex::default);
}

/// The kept lines with an id above `after`.
pub fn recent_lines(after: u64) -> Vec<RecentLine> {
    LOG.recent.get().map(|recent| recent.lock().after(after)).unwrap_or_default()
}

/// Sets the format that the settings name, unless the variable is set.
pub fn adopt_format(is_json: bool) {
    if std::env::var_os(FORMAT_VARIABLE).is_none() {
        LOG.is_json.store(is_json, Ordering::Relaxed);
    }
}

/// Whether lines are JSON objects.
pub fn is_json() -> bool {
    LOG.is_json.load(Ordering::Relaxed)
}

/// The current time in the format of log lines.
pub fn local_time() -> String {
    let mut text = String::new();
    timestamp::push(&mut text, now_ms());
    text
}

/// Writes text that is no event to standard output; in JSON format, one object for each line.
pub fn print(text: &str) {
    let lines = match is_json() {
        false => text.to_owned(),
        true => {
            text.lines().filter(|line| !line.is_empty()).map(|line| line::printed(line, now_ms())).collect()
        }
    };
    let _ = io::stdout().lock().write_all(lines.as_bytes());
}

pub(crate) fn now_ms() -> u64 {
    let since_1970 = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
    u64::try_from(since_1970.as_millis()).unwrap_or(u64::MAX)
}

/// Limits the number of similar lines per second, for when clients can connect. `None` is no limit.
pub fn bound(lines_per_second: Option<u32>) {
    LOG.limits.set(lines_per_second);
}

/// Logs a line at INFO for a caller that does not use `tracing`.
pub fn note(logger: &str, message: fmt::Arguments<'_>) {
    tracing::info!(target: "kafka", logger, "{message}");
}

/// Logs a line at WARN for a caller that does not use `tracing`.
pub fn warn(logger: &str, message: fmt::Arguments<'_>) {
    tracing::warn!(target: "kafka", logger, "{message}");
}

/// Logs the error that ends the process.
pub fn fatal(logger: &str, message: fmt::Arguments<'_>) {
    tracing::error!(target: "kafka", logger, "{message}");
}

/// Filters lines by what `level_of` returns for their logger from now on. Only the first call of a process has an effect.
pub fn filter_by(level_of: LevelOf) {
    let _ = LOG.level_of.set(level_of);
}

/// Passes the message and the fields of every line through `hide`, on the thread that logs it, so that secrets can be removed.
/// Only the first call of a process has an effect.
pub fn hide_with(hide: fn(String) -> String) {
    let _ = LOG.hide.set(hide);
}

/// The levels of [`init`], if it was called.
pub fn initial_levels() -> Option<&'static Levels> {
    LOG.started_with.get()
}

/// Writes each event as one line. Ignores spans.
struct KafkaLog {
    started_with: OnceLock<Levels>,
    level_of: OnceLock<LevelOf>,
    hide: OnceLock<fn(String) -> String>,
    is_json: AtomicBool,
    file: Mutex<Option<HourlyFile>>,
    recent: OnceLock<Mutex<Recent>>,
    limits: SiteLimits,
}

impl KafkaLog {
    const fn new() -> KafkaLog {
        KafkaLog {
            started_with: OnceLock::new(),
            level_of: OnceLock::new(),
            hide: OnceLock::new(),
            is_json: AtomicBool::new(false),
            file: Mutex::new(None),
            recent: OnceLock::new(),
            limits: SiteLimits::new(),
        }
    }

    fn level(&self, logger: &str) -> Level {
        match (self.level_of.get(), self.started_with.get()) {
            (Some(level_of), _) => level_of(logger),
            (None, Some(levels)) => levels.of(logger),
            (None, None) => Level::OFF,
        }
    }

    fn keep(&self, now_ms: u64, suppressed: &[Suppressed], entry: Option<&line::Entry>) {
        let Some(recent) = self.recent.get() else { return };
        for lines in suppressed {
            recent.lock().push(now_ms, tracing::Level::WARN, &lines.logger, line::dropped(lines));
        }
        if let Some(entry) = entry {
            let message = entry.message();
            recent.lock().push(now_ms, entry.level(), entry.logger(), message);
        }
    }
}

impl Subscriber for &'static KafkaLog {
    /// Levels change, so the result must not be cached.
    fn register_callsite(&self, _: &'static Metadata<'static>) -> Interest {
        Interest::sometimes()
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() <= self.level(metadata.target())
    }

    fn event(&self, event: &Event<'_>) {
        let mut entry = line::Entry::of(event);
        if entry.level() > self.level(entry.logger()) {
            return;
        }
        if let Some(hide) = self.hide.get() {
            entry.hide(*hide);
        }
        let now_ms = now_ms();
        let format = if self.is_json.load(Ordering::Relaxed) { Format::Json } else { Format::Text };
        let second = now_ms / 1_000;
        let suppressed = self.limits.take_suppressed(second);
        let admitted = self.limits.admit(entry.metadata(), entry.logger(), second).then_some(&entry);
        let mut lines: String = suppressed.iter().map(|lines| line::about(lines, now_ms, format)).collect();
        lines.extend(admitted.map(|entry| entry.line(now_ms, format)));
        self.keep(now_ms, &suppressed, admitted);
        // The node continues when the log cannot be written.
        let _ = io::stdout().lock().write_all(lines.as_bytes());
        if let Some(file) = &mut *self.file.lock() {
            let _ = file.write(lines.as_bytes(), now_ms);
        }
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}
