//! Formats milliseconds since 1970 for log lines.

use std::sync::LazyLock;

use klamm_time::{DatePattern, Zone};

static IN_TEXT: LazyLock<DatePattern> = LazyLock::new(|| DatePattern::constant("yyyy-MM-dd HH:mm:ss,SSS"));
static HOUR: LazyLock<DatePattern> = LazyLock::new(|| DatePattern::constant("yyyy-MM-dd-HH"));

/// `2026-11-21 11:22:33,123` in the local time zone, which the variable `TZ` can set (log4j: `%d`).
pub fn push(out: &mut String, unix_ms: u64) {
    Zone::system().append(&IN_TEXT, unix_ms as i64, out);
}

/// `2026-11-21-11` in the local time zone.
pub fn hour(unix_ms: u64) -> String {
    Zone::system().format(&HOUR, unix_ms as i64)
}

/// `2026-11-21T11:22:33.123Z`: ISO 8601, always UTC.
pub fn push_iso(out: &mut String, unix_ms: u64) {
    DatePattern::iso_timestamp().append(unix_ms as i64, out);
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINTER_MS: u64 = 1_795_260_153_123;
    const SUMMER_MS: u64 = 1_782_000_000_007;

    fn text(push: fn(&mut String, u64), unix_ms: u64) -> String {
        let mut out = String::new();
        push(&mut out, unix_ms);
        out
    }

    #[test]
    fn json_has_utc() {
        assert_eq!(text(push_iso, 0), "1970-01-01T00:00:00.000Z");
        assert_eq!(text(push_iso, WINTER_MS), "2026-11-21T11:22:33.123Z");
    }

    /// `TZ` must be set when a process starts, so the test runs itself as a child process.
    #[test]
    fn text_has_local_time_with_daylight_saving() {
        const NAME: &str = "logging::timestamp::tests::text_has_local_time_with_daylight_saving";
        const ZONE: &str = "CET-1CEST,M3.5.0,M10.5.0/3";
        if std::env::var_os("TZ").is_some_and(|zone| zone == ZONE) {
            assert_eq!(text(push, WINTER_MS), "2026-11-21 12:22:33,123");
            assert_eq!(text(push, SUMMER_MS), "2026-06-21 02:00:00,007");
            return;
        }
        let this = std::env::current_exe().expect("a test runs");
        let child = std::process::Command::new(this).args(["--exact", NAME]).env("TZ", ZONE).output();
        let child = child.expect("starts");
        assert!(child.status.success(), "{}", String::from_utf8_lossy(&child.stdout));
    }
}
