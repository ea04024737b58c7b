//! The most recent lines, for the console.

use std::collections::VecDeque;

use tracing::Level;

/// Maximum memory of the lines.
const BYTES_MAX: usize = 256 * 1024;

#[derive(Clone)]
pub struct RecentLine {
    /// Increases with each line, also across restarts.
    pub id: u64,
    pub time_ms: u64,
    pub level: Level,
    pub logger: String,
    pub message: String,
}

#[derive(Default)]
pub struct Recent {
    lines: VecDeque<RecentLine>,
    bytes: usize,
}

impl Recent {
    pub fn push(&mut self, time_ms: u64, level: Level, logger: &str, mut message: String) {
        // Ids follow the clock, so that a reader can continue after a restart.
        let id = self.lines.back().map_or(time_ms * 1_000, |last| last.id + 1);
        message.shrink_to_fit();
        let line = RecentLine { id, time_ms, level, logger: logger.to_owned(), message };
        self.bytes += size(&line);
        while self.bytes > BYTES_MAX
            && let Some(oldest) = self.lines.pop_front()
        {
            self.bytes -= size(&oldest);
        }
        self.lines.push_back(line);
    }

    pub fn after(&self, id: u64) -> Vec<RecentLine> {
        self.lines.range(self.lines.partition_point(|line| line.id <= id)..).cloned().collect()
    }
}

fn size(line: &RecentLine) -> usize {
    size_of::<RecentLine>() + line.logger.len() + line.message.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_lines_make_room() {
        let mut recent = Recent::default();
        (0..1_000).for_each(|number| recent.push(7, Level::WARN, "kafka", format!("{number:01000}")));
        let kept = recent.after(0);
        assert!((200..BYTES_MAX / 1_000).contains(&kept.len()), "{} lines", kept.len());
        assert_eq!(recent.after(7_997).iter().map(|line| line.id).collect::<Vec<_>>(), [7_998, 7_999]);
        assert!(recent.after(u64::MAX).is_empty());
    }
}
