//! Writes a time with a pattern.

use super::calendar::{
    DAY_MS, ERAS, HALF_DAYS, MONTHS, UTC_NAMES, WEEKDAYS, date_of, first_of_month, weekday,
};
use super::pattern::{DatePattern, Token};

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
                Token::Field(letter, count) => match time.name(letter, count) {
                    Some(name) => out.push_str(name),
                    None => {
                        let is_short_year = count == 2 && matches!(letter, 'y' | 'Y');
                        append_number(time.number(letter), count, is_short_year, out);
                    }
                },
            }
        }
    }
}

/// Other zones than UTC are written as Java writes those without a name.
fn append_zone(letter: char, count: usize, offset_seconds: i32, out: &mut String) {
    match (letter, offset_seconds) {
        ('z', 0) => return out.push_str(UTC_NAMES[usize::from(count >= 4)]),
        ('X', 0) => return out.push('Z'),
        ('z', _) => out.push_str("GMT"),
        _ => {}
    }
    out.push(if offset_seconds < 0 { '-' } else { '+' });
    let minutes = i64::from(offset_seconds).abs() / 60;
    append_number(minutes / 60, 2, false, out);
    match (letter, count) {
        ('X', 1) => return,
        ('X', 3) | ('z', _) => out.push(':'),
        _ => {}
    }
    append_number(minutes % 60, 2, false, out);
}

struct Time {
    /// Since 1970.
    day: i64,
    year: i64,
    month: i64,
    day_of_month: i64,
    /// Since midnight.
    millis: i64,
}

impl Time {
    /// `None` if the field is a number.
    fn name(&self, letter: char, count: usize) -> Option<&'static str> {
        let shortened = |name: &'static str| if count >= 4 { name } else { &name[..3] };
        Some(match letter {
            'G' => ERAS[usize::from(self.year > 0)],
            'M' | 'L' if count >= 3 => shortened(MONTHS[self.month as usize - 1]),
            'E' => shortened(WEEKDAYS[weekday(self.day) as usize]),
            'a' => HALF_DAYS[usize::from(self.millis >= DAY_MS / 2)],
            _ => return None,
        })
    }

    fn number(&self, letter: char) -> i64 {
        let hour = self.millis / 3_600_000;
        // A week begins on Sunday, and belongs to the year of its last day.
        let saturday = self.day + 6 - weekday(self.day);
        match letter {
            'y' if self.year > 0 => self.year,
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
            _ => self.millis % 1000,
        }
    }
}

/// Writes at least `width` digits; exactly two if the number `is_short_year`.
fn append_number(number: i64, width: usize, is_short_year: bool, out: &mut String) {
    let magnitude = if is_short_year { number.unsigned_abs() % 100 } else { number.unsigned_abs() };
    let digits = magnitude.checked_ilog10().unwrap_or(0) + 1;
    out.extend((number < 0).then_some('-'));
    out.extend(std::iter::repeat_n('0', width.saturating_sub(digits as usize)));
    out.extend((0..digits).rev().map(|place| char::from(b'0' + (magnitude / 10_u64.pow(place) % 10) as u8)));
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
