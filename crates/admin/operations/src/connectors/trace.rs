//! The most useful line of a stack trace.

/// Maximum length of the line.
const LINE_CHARS_MAX: usize = 300;
const CAUSE: &str = "Caused by: ";

/// The deepest cause, without the package of its class. A cause without a message follows the one above it.
pub fn last_error(trace: &str) -> Option<String> {
    let mut causes = vec![String::new()];
    let mut is_in_message = true;
    for line in trace.lines() {
        // The causes of suppressed exceptions are indented, as frames are.
        if let Some(cause) = line.strip_prefix(CAUSE) {
            causes.push(cause.trim().to_owned());
            is_in_message = true;
        } else if line.starts_with("\tat ")
            || line.starts_with("\t... ")
            || line.starts_with("\tSuppressed: ")
        {
            is_in_message = false;
        } else if is_in_message && let Some(cause) = causes.last_mut() {
            cause.extend([" ", line.trim()]);
        }
    }
    let mut line = String::new();
    for cause in causes.iter().rev().map(|cause| without_package(cause.trim())) {
        let cause = cause.trim_end_matches([':', ' ']);
        line = if line.is_empty() { cause.to_owned() } else { format!("{cause}: {line}") };
        if cause.contains(' ') {
            break;
        }
    }
    (!line.is_empty()).then(|| shortened(&line, LINE_CHARS_MAX))
}

fn without_package(cause: &str) -> &str {
    let class = cause.split(':').next().unwrap_or_default();
    let is_class = class.chars().all(|c| c.is_ascii_alphanumeric() || "._$".contains(c));
    match class.rsplit_once('.') {
        Some((package, name)) if is_class && name.starts_with(char::is_uppercase) => {
            &cause[package.len() + 1..]
        }
        _ => cause,
    }
}

pub fn shortened(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_deepest_cause_with_a_message_is_chosen() {
        let outer = "a.b.Outer: Exiting\r\n\tat a.B.c(B.java:1)\r\n";
        for (rest, line) in [
            ("", "Outer: Exiting"),
            ("Caused by: a.One: x\n\t... 3 more\nCaused by: a.Two: no\n  table\n\tat a", "Two: no table"),
            ("Caused by: java.io.EOFException\n\t... 1 more\n", "Outer: Exiting: EOFException"),
            ("\tSuppressed: a.Close: x\n\t\tat a\n\tCaused by: a.Other: y\n", "Outer: Exiting"),
        ] {
            assert_eq!(last_error(&format!("{outer}{rest}")).as_deref(), Some(line));
        }
    }

    #[test]
    fn other_text_stays_up_to_a_limit() {
        assert_eq!(last_error("db.example: connection refused").unwrap(), "db.example: connection refused");
        assert_eq!(last_error(&"é".repeat(999)).unwrap().chars().count(), LINE_CHARS_MAX + 3);
        assert_eq!(last_error(" \n"), None);
    }
}
