//! The progress of a job, and when it is written to the status topic.

use std::time::Duration;

use tokio::time::Instant;

/// Minimum time between two records of a job that are written only for its progress.
const WRITE_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Default)]
pub struct Progress {
    lines: Vec<String>,
    /// When the lines must be written; `None` if the last status has them.
    due_at: Option<Instant>,
    /// When they were last due.
    written_at: Option<Instant>,
}

impl Progress {
    pub fn set(&mut self, lines: Vec<String>, now: Instant) {
        if self.lines != lines {
            self.lines = lines;
            self.due_at = Some(self.written_at.map_or(now, |written_at| written_at + WRITE_INTERVAL));
        }
    }

    pub fn due_at(&self) -> Option<Instant> {
        self.due_at
    }

    /// Whether the caller must write the job's status now.
    pub fn take_due(&mut self, now: Instant) -> bool {
        let is_due = self.due_at.take_if(|due_at| *due_at <= now).is_some();
        if is_due {
            self.written_at = Some(now);
        }
        is_due
    }

    /// The lines for a status that is written for any reason.
    pub fn for_status(&mut self) -> Vec<String> {
        self.due_at = None;
        self.lines.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_written_once_in_ten_seconds_and_its_last_change_is_not_lost() {
        let start = Instant::now();
        let mut progress = Progress::default();
        let mut written = Vec::new();
        for second in 0..60 {
            let now = start + Duration::from_secs(second);
            progress.set(vec![second.min(13).to_string()], now);
            if progress.take_due(now) {
                written.push(format!("{} at {second}", progress.for_status()[0]));
            }
        }
        assert_eq!(written, ["0 at 0", "10 at 10", "13 at 20"]);
    }

    #[test]
    fn a_status_for_another_reason_includes_the_progress() {
        let mut progress = Progress::default();
        progress.set(vec!["one file".to_owned()], Instant::now());
        assert_eq!(progress.for_status(), ["one file"]);
        assert_eq!(progress.due_at(), None);
    }
}
