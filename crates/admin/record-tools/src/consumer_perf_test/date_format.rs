//! Times in a pattern of Java's `SimpleDateFormat`, in English.

use chrono::{DateTime, Local, TimeZone, Timelike};

use klamm_tool_base::exception::Exception;

pub struct DateFormat {
    parts: Vec<Part>,
}

enum Part {
    Text(String),
    /// A letter and its number of repetitions.
    Field(char, usize),
}

/// Letters with a meaning here. Java also has G, Y, w, W and F.
const FIELDS: &str = "yMLdDHkKhmsSaEuzZX";

impl DateFormat {
    /// # Errors
    /// Java's exception for an invalid pattern.
    pub fn new(pattern: &str) -> Result<DateFormat, Exception> {
        let mut parts = Vec::new();
        let mut rest = pattern;
        while let Some(first) = rest.chars().next() {
            let length = if first == '\'' {
                let quoted = &rest[1..];
                let end =
                    quoted.find('\'').ok_or_else(|| Exception::illegal_argument("Unterminated quote"))?;
                // Two quotes are one, also within a quoted text.
                let is_doubled = end == 0 || quoted[end + 1..].starts_with('\'');
                let quote = if is_doubled { "'" } else { "" };
                parts.push(Part::Text(format!("{}{quote}", &quoted[..end])));
                end + 2
            } else {
                let count = rest.chars().take_while(|letter| *letter == first).count();
                parts.push(match first {
                    field if FIELDS.contains(field) => Part::Field(field, count),
                    letter if letter.is_ascii_alphabetic() => {
                        let text = format!("Illegal pattern character '{letter}'");
                        return Err(Exception::illegal_argument(text));
                    }
                    other => Part::Text(String::from(other).repeat(count)),
                });
                count * first.len_utf8()
            };
            rest = &rest[length..];
        }
        Ok(DateFormat { parts })
    }

    /// A time in ms since 1970, in the machine's time zone.
    pub fn format(&self, time_ms: i64) -> String {
        let time = Local.timestamp_millis_opt(time_ms).earliest().unwrap_or_default();
        self.parts.iter().map(|part| part.format(&time)).collect()
    }
}

impl Part {
    fn format(&self, time: &DateTime<Local>) -> String {
        let (field, count) = match self {
            Part::Text(text) => return text.clone(),
            Part::Field(field, count) => (*field, *count),
        };
        // The form of chrono, and whether the number is padded to the count.
        let (form, is_number) = match (field, count) {
            ('y', 2) => ("%y", false),
            ('y', _) => ("%Y", true),
            ('M' | 'L', 1 | 2) => ("%-m", true),
            ('M' | 'L', 3) => ("%b", false),
            ('M' | 'L', _) => ("%B", false),
            ('d', _) => ("%-d", true),
            ('D', _) => ("%-j", true),
            ('H', _) => ("%-H", true),
            ('k', _) => return padded(&(if time.hour() == 0 { 24 } else { time.hour() }).to_string(), count),
            ('K', _) => return padded(&(time.hour() % 12).to_string(), count),
            ('h', _) => ("%-I", true),
            ('m', _) => ("%-M", true),
            ('s', _) => ("%-S", true),
            ('S', _) => return padded(&time.timestamp_subsec_millis().to_string(), count),
            ('a', _) => ("%p", false),
            ('E', 1..=3) => ("%a", false),
            ('E', _) => ("%A", false),
            ('u', _) => ("%u", true),
            ('X', 1) => return time.format("%z").to_string()[..3].to_owned(),
            ('X', 3) => ("%:z", false),
            _ => ("%z", false),
        };
        let text = time.format(form).to_string();
        if is_number { padded(&text, count) } else { text }
    }
}

fn padded(number: &str, width: usize) -> String {
    format!("{number:0>width$}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_are_those_of_java() {
        let time = Local.with_ymd_and_hms(2026, 2, 3, 0, 5, 6).unwrap().timestamp_millis() + 7;
        let formatted = |pattern: &str| DateFormat::new(pattern).map(|format| format.format(time));
        for (pattern, expected) in [
            ("yyyy-MM-dd HH:mm:ss:SSS", "2026-02-03 00:05:06:007"),
            ("d.M.yy, h 'o''clock' a", "3.2.26, 12 o'clock AM"),
            ("EEE, MMM d k:K", "Tue, Feb 3 24:0"),
        ] {
            assert_eq!(formatted(pattern).as_deref(), Ok(expected));
        }
        assert_eq!(formatted("b").expect_err("no field").message(), "Illegal pattern character 'b'");
        assert_eq!(formatted("'b").expect_err("open").message(), "Unterminated quote");
    }
}
