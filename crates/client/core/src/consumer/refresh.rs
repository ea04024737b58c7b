//! When a consumer asks for metadata (Kafka: `Metadata.timeToNextUpdate`).
//!
//! Metadata is requested after `metadata.max.age.ms`, and at once after an error. While requests follow each other, the
//! pause between them doubles from `retry.backoff.ms` to `retry.backoff.max.ms`.

use std::time::Duration;

use tokio::time::Instant;

use crate::ClusterOptions;

#[derive(Debug)]
pub struct Refresh {
    is_running: bool,
    /// The time at which the last response becomes too old.
    expires: Option<Instant>,
    is_requested: bool,
    not_before: Option<Instant>,
    pause: Duration,
}

impl Refresh {
    /// The first request is due at once.
    pub fn new() -> Refresh {
        Refresh {
            is_running: false,
            expires: None,
            is_requested: true,
            not_before: None,
            pause: Duration::ZERO,
        }
    }

    /// Asks for new metadata, because the known one is old or incomplete.
    pub fn request(&mut self) {
        self.is_requested = true;
    }

    /// Asks for metadata without a pause, for topics that no earlier response contains.
    pub fn request_new_topics(&mut self) {
        self.is_requested = true;
        self.not_before = None;
        self.pause = Duration::ZERO;
    }

    /// When the next request is due; `None` while one is running.
    pub fn due(&self, now: Instant) -> Option<Instant> {
        let due = if self.is_requested { now } else { self.expires.unwrap_or(now) };
        (!self.is_running).then(|| self.not_before.map_or(due, |not_before| due.max(not_before)))
    }

    pub fn started(&mut self, now: Instant) {
        self.is_running = true;
        self.is_requested = false;
        if self.not_before.is_none_or(|not_before| now > not_before + self.pause) {
            self.pause = Duration::ZERO;
        }
    }

    /// Notes the end of a request. `is_complete`: no topic is missing or without a leader.
    pub fn ended(&mut self, now: Instant, is_complete: bool, options: &ClusterOptions) {
        self.is_running = false;
        self.is_requested |= !is_complete;
        self.expires = Some(now + options.metadata_max_age);
        let pause_max = options.retry_backoff_max.max(options.retry_backoff);
        self.pause = (self.pause * 2).clamp(options.retry_backoff, pause_max);
        self.not_before = Some(now + self.pause);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metadata_is_asked_for_at_once_after_an_error_and_less_often_while_errors_go_on() {
        let (mut refresh, options) = (Refresh::new(), ClusterOptions::new(Vec::new()));
        let start = Instant::now();
        let (mut now, mut pauses) = (start, Vec::new());
        for _ in 0..6 {
            assert_eq!(refresh.due(now), Some(now));
            refresh.started(now);
            assert_eq!(refresh.due(now), None);
            refresh.ended(now, false, &options);
            let due = refresh.due(now).expect("not running");
            pauses.push((due - now).as_millis());
            now = due;
        }
        assert_eq!(pauses, [100, 200, 400, 800, 1000, 1000]);
        now += options.metadata_max_age;
        refresh.started(now);
        refresh.ended(now, true, &options);
        assert_eq!(refresh.due(now), Some(now + options.metadata_max_age));
        refresh.request();
        assert_eq!(refresh.due(now), Some(now + options.retry_backoff));
        refresh.request_new_topics();
        assert_eq!(refresh.due(now), Some(now));
    }
}
