//! Writes a time with a pattern.

use klamm_base::calendar::DAY_MS;

use super::calendar::{ERAS, HALF_DAYS, MONTHS, UTC_NAMES, WEEKDAYS, date_of, first_of_month, weekday};
use super::pattern::{DatePattern, Token};

/// A field with at least this number of letters is written as a full name, and not as an abbreviation.
const FULL_NAME_LETTERS: usize = 4;

impl DatePattern {
    /// The text of a time in milliseconds since 1970, in UTC.
    pub fn format(&self, millis: i64) -> String {
        let mut text = String::with_capacity(32);
        self.append(millis, &mut text);
        text
    }

    /// Like [`DatePattern::format`], but appends to `out`.
    pub fn append(&self, millis: i64, out: &mut String) {
        self.append_with_offset(millis, 0, out);
    }

    /// Like [`DatePattern::append`], for clocks that are `offset_seconds` ahead of UTC.
    pub fn append_with_offset(&self, millis: i64, offset_seconds: i32, out: &mut String) {
        let local = millis.saturating_add(i64::from(offset_seconds) * 1000);
        let day = local.div_euclid(DAY_MS);
        let (year, month, day_of_month) = date_of(day);
        let time = Time { day, year, month, day_of_month, millis: local.rem_euclid(DAY_MS) };
        for token in &self.tokens {
            match *token {
                Token::Literal(c) => out.push(c),
                Token::Field(letter @ ('z' | 'Z' | 'X'), count) => {
                    append_zone(letter, count, offset_seconds, out)
                }
                Token::Field(letter, count) => time.append_field(letter, count, out),
            }
        }
    }
}

/// Appends a zone. A zone other than UTC is written as Java writes one that has no name.
///
/// | Letters | UTC | One hour ahead |
/// |---|---|---|
/// | `z` | `UTC` | `GMT+01:00` |
/// | `Z` | `+0000` | `+0100` |
/// | `X`, `XX`, `XXX` | `Z` | `+01`, `+0100`, `+01:00` |
fn append_zone(letter: char, count: usize, offset_seconds: i32, out: &mut String) {
    if offset_seconds == 0 && letter == 'z' {
        let [short_name, full_name] = UTC_NAMES;
        out.push_str(if count >= FULL_NAME_LETTERS { full_name } else { short_name });
        return;
    }
    if offset_seconds == 0 && letter == 'X' {
        out.push('Z');
        return;
    }
    if letter == 'z' {
        out.push_str("GMT");
    }
    out.push(if offset_seconds < 0 { '-' } else { '+' });
    let minutes = u64::from(offset_seconds.unsigned_abs()) / 60;
    append_digits(minutes / 60, 2, out);
    match (letter, count) {
        ('X', 1) => return,
        ('X', 3) | ('z', _) => out.push(':'),
        _ => {}
    }
    append_digits(minutes % 60, 2, out);
}

/// A local time, split into the parts from which all fields are computed.
struct Time {
    /// Number of days since 1970.
    day: i64,
    /// The year 0 is 1 BC.
    year: i64,
    /// January is 1.
    month: i64,
    day_of_month: i64,
    /// Number of milliseconds since midnight.
    millis: i64,
}

impl Time {
    /// Appends the field that the pattern has as `count` repetitions of `letter`.
    fn append_field(&self, letter: char, count: usize, out: &mut String) {
        if let Some(name) = self.name(letter, count) {
            out.push_str(name);
            return;
        }
        let number = self.number(letter);
        if number < 0 {
            out.push('-');
        }
        let is_short_year = count == 2 && matches!(letter, 'y' | 'Y');
        let magnitude = if is_short_year { number.unsigned_abs() % 100 } else { number.unsigned_abs() };
        append_digits(magnitude, count, out);
    }

    /// Returns the text of a field that is a name, or `None` if the field is a number.
    fn name(&self, letter: char, count: usize) -> Option<&'static str> {
        let shortened = |name: &'static str| if count >= FULL_NAME_LETTERS { name } else { &name[..3] };
        Some(match letter {
            'G' => ERAS[usize::from(self.year > 0)],
            'M' | 'L' if count >= 3 => shortened(MONTHS[self.month as usize - 1]),
            'E' => shortened(WEEKDAYS[weekday(self.day) as usize]),
            'a' => HALF_DAYS[usize::from(self.millis >= DAY_MS / 2)],
            _ => return None,
        })
    }

    /// Returns the value of a field that is a number. [`DatePattern`] has the meanings of the letters.
    fn number(&self, letter: char) -> i64 {
        let hour = self.millis / 3_600_000;
        // A week begins on Sunday, and belongs to the year of its last day.
        let saturday = self.day + 6 - weekday(self.day);
        match letter {
            'y' if self.year > 0 => self.year,
            // Years BC are counted backwards from 1.
            'y' => 1 - self.year,
            'Y' => date_of(saturday).0,
            'M' | 'L' => self.month,
            'd' => self.day_of_month,
            'D' => self.day - first_of_month(self.year, 0) + 1,
            'w' => (saturday - first_of_month(date_of(saturday).0, 0)) / 7 + 1,
            'W' => (saturday - first_of_month(self.year, self.month - 1)) / 7 + 1,
            'F' => (self.day - first_of_month(self.year, self.month - 1)) / 7 + 1,
            'u' => (weekday(self.day) + 6) % 7 + 1,
            'H' => hour,
            'k' => (hour + 23) % 24 + 1,
            'K' => hour % 12,
            'h' => (hour + 11) % 12 + 1,
            'm' => self.millis / 60_000 % 60,
            's' => self.millis / 1000 % 60,
            // Only `S` remains.
            _ => self.millis % 1000,
        }
    }
}

/// Appends a number, with leading zeros if it has fewer than `width` digits.
fn append_digits(number: u64, width: usize, out: &mut String) {
    let digits = number.checked_ilog10().unwrap_or(0) + 1;
    let zeros = width.saturating_sub(digits as usize);
    out.extend(std::iter::repeat_n('0', zeros));
    for place in (0..digits).rev() {
        let digit = number / 10_u64.pow(place) % 10;
        out.push(char::from(b'0' + digit as u8));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offset_moves_the_fields_and_is_written_in_each_form() {
        let pattern = DatePattern::constant("EEE d.M.yy, h 'o''clock' a|z Z X XX XXX");
        for (offset_seconds, expected) in [
            (0, "Thu 1.1.70, 12 o'clock AM|UTC +0000 Z Z Z"),
            (3600, "Thu 1.1.70, 1 o'clock AM|GMT+01:00 +0100 +01 +0100 +01:00"),
            (-12_600, "Wed 31.12.69, 8 o'clock PM|GMT-03:30 -0330 -03 -0330 -03:30"),
        ] {
            let mut text = String::new();
            pattern.append_with_offset(0, offset_seconds, &mut text);
            assert_eq!(text, expected);
        }
    }
}
