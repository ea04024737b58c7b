//! Lines of Java's logger, which some tools print to standard error: `[2026-11-21 10:42:26,904] ERROR text
//! (org.apache.kafka.tools.TopicCommand)`. Kafka's tools log from WARN on. Times are in the machine's time zone, or
//! that of the variable `TZ` (log4j: `%d`).

use std::fmt;
use std::io::{self, Write};

use crate::Environment;

/// Logs an error. `class` is the Java class that logs it; `text` may have several lines.
pub fn error(env: &mut Environment<'_>, class: &str, text: impl fmt::Display) -> io::Result<()> {
    line(env.err, "ERROR", class, text)
}

/// Logs a warning, as [`error`].
pub fn warn(env: &mut Environment<'_>, class: &str, text: impl fmt::Display) -> io::Result<()> {
    warn_to(env.err, class, text)
}

/// Like [`warn`], without an [`Environment`].
pub fn warn_to(err: &mut dyn Write, class: &str, text: impl fmt::Display) -> io::Result<()> {
    line(err, "WARN", class, text)
}

fn line(err: &mut dyn Write, level: &str, class: &str, text: impl fmt::Display) -> io::Result<()> {
    writeln!(err, "[{}] {level} {text} ({class})", time())
}

/// The time as the lines have it.
pub fn time() -> impl fmt::Display {
    klamm_time::local_text("yyyy-MM-dd HH:mm:ss,SSS", klamm_time::now_ms())
}
