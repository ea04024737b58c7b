//! A progress bar on standard error, if that is a terminal.

use std::fmt::Display;
use std::io::{self, IsTerminal};
use std::time::{Duration, Instant};

use super::terminal::{escaped, print_error};

const WIDTH: usize = 24;
/// Minimum time between two drawings. Work that ends sooner shows no bar.
const INTERVAL: Duration = Duration::from_millis(100);
const CLEAR_LINE: &str = "\r\x1b[K";

/// The bar is removed when this is dropped.
pub struct Progress {
    /// `None` without a terminal.
    next_drawing: Option<Instant>,
    is_drawn: bool,
}

impl Progress {
    pub fn start() -> Progress {
        let is_shown =
            io::stderr().is_terminal() && std::env::var_os("TERM").is_none_or(|name| name != "dumb");
        Progress { next_drawing: is_shown.then(|| Instant::now() + INTERVAL), is_drawn: false }
    }

    /// Shows only the text if the total is unknown.
    pub fn update(&mut self, done: u64, total: Option<u64>, text: impl Display) {
        if self.next_drawing.is_none_or(|next| Instant::now() < next) {
            return;
        }
        let bar = total.map(|total| bar(done, total)).unwrap_or_default();
        // A line that wraps could not be cleared, so wrapping is turned off for it.
        print_error(&format!("{CLEAR_LINE}\x1b[?7l{bar}{}\x1b[?7h", escaped(&text.to_string())));
        self.next_drawing = Some(Instant::now() + INTERVAL);
        self.is_drawn = true;
    }

    /// Removes the bar until the next update, so that a line can be printed.
    pub fn clear(&mut self) {
        if std::mem::take(&mut self.is_drawn) {
            print_error(CLEAR_LINE);
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.clear();
    }
}

fn bar(done: u64, total: u64) -> String {
    let percent = (u128::from(done.min(total)) * 100).checked_div(total.into()).unwrap_or(100) as usize;
    format!("[{:WIDTH$}] {percent:3}% ", "=".repeat(percent * WIDTH / 100))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bar_ends_at_the_total() {
        assert_eq!(bar(1, 4), "[======                  ]  25% ");
        assert_eq!(bar(u64::MAX, 4), bar(0, 0));
    }
}
