//! The form in which warnings and progress leave the worker.

use crate::config::secrets::Secrets;

/// Maximum number of messages of one kind in a status or a validation. With [`CHARS_MAX`], a status fits into a record.
const SHOWN_MAX: usize = 20;
const CHARS_MAX: usize = 2000;

/// The first warnings without their secrets, and then the number of the others.
pub fn shown(warnings: &[String], secrets: &Secrets) -> Vec<String> {
    shortened(warnings, secrets, "warnings are left out; a running connector logs them")
}

/// Like [`shown`], for progress.
pub fn shown_progress(progress: &[String], secrets: &Secrets) -> Vec<String> {
    shortened(progress, secrets, "lines are left out")
}

/// `others` describes the messages beyond the limit.
fn shortened(messages: &[String], secrets: &Secrets, others: &str) -> Vec<String> {
    let mut shown = Vec::new();
    for message in messages.iter().take(SHOWN_MAX) {
        // Secrets are hidden first, because a part of one would not be recognised.
        let mut text = secrets.hide(message);
        if let Some((end, _)) = text.char_indices().nth(CHARS_MAX) {
            text.replace_range(end.., "...");
        }
        if !shown.contains(&text) {
            shown.push(text);
        }
    }
    if messages.len() > SHOWN_MAX {
        let more = messages.len() - SHOWN_MAX;
        shown.push(format!("{more} more {others}"));
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn number_and_length_are_limited_and_no_part_of_a_secret_is_left() {
        let mut secrets = Secrets::default();
        secrets.add("long-password", "[hidden]");
        let mut messages = vec!["ü".repeat(CHARS_MAX - 4) + "long-password"];
        messages.extend((0..24).map(|number| format!("table {number}")));
        let shown = shown(&messages, &secrets);
        assert!(shown[0].ends_with("ü[hid..."));
        assert_eq!(shown.len(), SHOWN_MAX + 1);
        assert!(shown[SHOWN_MAX].starts_with("5 more warnings"));
    }
}
