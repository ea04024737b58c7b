//! Reads the fields of a text with a pattern.

use klamm_base::calendar::DAY_MS;

use super::calendar::{ERAS, HALF_DAYS, MONTHS, UTC_NAMES, WEEKDAYS, date_of, first_of_month};
use super::pattern::{DatePattern, Token};
use super::resolve::{Fields, Unit};

/// Maximum number of years by which a year with two digits is in the past.
const SHORT_YEAR_PAST_MAX: i64 = 80;

impl DatePattern {
    /// The milliseconds since 1970 that the beginning of `text` means; `None` if it does not match.
    ///
    /// As by default in Java, a value beyond its range counts into the next larger field. A year with two
    /// digits is at most 80 years before `now_ms`. Of the names of zones, only UTC and GMT are known.
    pub fn parse(&self, text: &str, now_ms: i64) -> Option<i64> {
        Some(self.read_fields(text, now_ms)?.millis())
    }

    /// Like [`DatePattern::parse`], but year, month, day of the month and time of day must be within their
    /// ranges.
    pub fn parse_strictly(&self, text: &str, now_ms: i64) -> Option<i64> {
        let fields = self.read_fields(text, now_ms)?;
        fields.are_in_range().then(|| fields.millis())
    }

    fn read_fields(&self, text: &str, now_ms: i64) -> Option<Fields> {
        let (year, month, day) = date_of(now_ms.div_euclid(DAY_MS));
        let first_year = year - SHORT_YEAR_PAST_MAX;
        let mut reader = Reader { rest: text, fields: Fields::default(), first_year, is_century_open: false };
        for (index, token) in self.tokens.iter().enumerate() {
            match *token {
                Token::Literal(c) => reader.rest = reader.rest.strip_prefix(c)?,
                Token::Field(letter, count) => reader.field(letter, count, self.tokens.get(index + 1))?,
            }
        }
        let has_read_nothing = reader.rest.len() == text.len();
        if has_read_nothing {
            return None;
        }
        // The hundred years that two digits can mean begin at the present date and time in `first_year`. An
        // earlier time of that year belongs to their end.
        let earliest_day = first_of_month(first_year, month - 1) + day - 1;
        let earliest_ms = earliest_day * DAY_MS + now_ms.rem_euclid(DAY_MS);
        if reader.is_century_open && reader.fields.millis() < earliest_ms {
            reader.fields.add_century();
        }
        Some(reader.fields)
    }
}

struct Reader<'a> {
    /// The text that is not read yet.
    rest: &'a str,
    fields: Fields,
    /// The earliest year that two digits can mean.
    first_year: i64,
    /// Whether two digits have meant `first_year`, so that the rest of the date decides the century.
    is_century_open: bool,
}

/// Whether a field of a pattern is a number, and not a name or a zone.
fn is_number(letter: char, count: usize) -> bool {
    match letter {
        'G' | 'E' | 'a' | 'z' | 'Z' | 'X' => false,
        'M' | 'L' => count < 3,
        _ => true,
    }
}

impl Reader<'_> {
    /// Reads one field. `next` is the token after it in the pattern. Returns `None` if the text does not
    /// match.
    fn field(&mut self, letter: char, count: usize, next: Option<&Token>) -> Option<()> {
        if is_number(letter, count) {
            // Only a number that another one follows directly has a fixed width.
            let width = match next {
                Some(&Token::Field(next_letter, next_count)) if is_number(next_letter, next_count) => {
                    Some(count)
                }
                _ => None,
            };
            return self.numeric_field(letter, count, width);
        }
        let (unit, value) = match letter {
            'G' => (Unit::Era, self.name(&ERAS)?),
            'M' | 'L' => (Unit::Month, self.long_or_short_name(&MONTHS)?),
            'E' => (Unit::Weekday, self.long_or_short_name(&WEEKDAYS)? + 1),
            'a' => (Unit::HalfDay, self.name(&HALF_DAYS)?),
            _ => (Unit::ZoneMinutes, self.zone(letter, count)?),
        };
        self.fields.set(unit, value);
        Some(())
    }

    fn numeric_field(&mut self, letter: char, count: usize, width: Option<usize>) -> Option<()> {
        let (number, has_two_digits) = self.number(width)?;
        let mut year = number;
        let is_short_year = matches!(letter, 'y' | 'Y') && count <= 2 && has_two_digits;
        if is_short_year {
            // This is the first year from `first_year` on that ends with these digits.
            year = self.first_year + (number - self.first_year).rem_euclid(100);
            self.is_century_open = year == self.first_year;
        }
        let (unit, value) = match letter {
            'y' => (Unit::Year, year),
            'Y' => (Unit::WeekYear, year),
            'M' | 'L' => (Unit::Month, number - 1),
            'd' => (Unit::DayOfMonth, number),
            'D' => (Unit::DayOfYear, number),
            'w' => (Unit::WeekOfYear, number),
            'W' => (Unit::WeekOfMonth, number),
            'F' => (Unit::WeekdayInMonth, number),
            // The text counts from Monday, and the unit from Sunday.
            'u' if (1..=7).contains(&number) => (Unit::Weekday, number % 7 + 1),
            'u' => (Unit::Weekday, number),
            'k' if number == 24 => (Unit::HourOfDay, 0),
            'H' | 'k' => (Unit::HourOfDay, number),
            'h' if number == 12 => (Unit::Hour, 0),
            'K' | 'h' => (Unit::Hour, number),
            'm' => (Unit::Minute, number),
            's' => (Unit::Second, number),
            _ => (Unit::Milli, number),
        };
        self.fields.set(unit, value);
        Some(())
    }

    /// Reads a number of at most `width` characters, including the spaces before it. Returns it as Java's
    /// `int`, and whether its text is exactly two digits.
    fn number(&mut self, width: Option<usize>) -> Option<(i64, bool)> {
        let window = self.rest.as_bytes().get(..width.unwrap_or(self.rest.len()))?;
        let start = window.iter().take_while(|byte| matches!(**byte, b' ' | b'\t')).count();
        let is_negative = window.get(start) == Some(&b'-');
        let digits_start = if is_negative { start + 1 } else { start };
        let digits = window[digits_start..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        let end = digits_start + digits;
        let text = &self.rest[start..end];
        self.rest = &self.rest[end..];
        // As in Java, a `long` loses its highest bits, and a larger number is a `double` that is clamped.
        let number = match text.parse::<i64>() {
            Ok(long) => long as i32,
            Err(_) => text.parse::<f64>().ok()? as i32,
        };
        Some((i64::from(number), !is_negative && digits == 2))
    }

    /// Skips `word` if the text continues with it, ignoring case. Returns whether it did.
    fn skip(&mut self, word: &str) -> bool {
        let is_next = self.rest.get(..word.len()).is_some_and(|next| next.eq_ignore_ascii_case(word));
        if is_next {
            self.rest = &self.rest[word.len()..];
        }
        is_next
    }

    /// Skips the first of `names` with which the text continues, and returns its index.
    fn name(&mut self, names: &[&str]) -> Option<i64> {
        let index = names.iter().position(|name| self.skip(name))?;
        Some(index as i64)
    }

    /// Like [`Reader::name`], but the first three letters of a name are enough.
    fn long_or_short_name(&mut self, names: &[&str]) -> Option<i64> {
        if let Some(index) = self.name(names) {
            return Some(index);
        }
        let index = names.iter().position(|name| self.skip(&name[..3]))?;
        Some(index as i64)
    }

    /// Reads a zone, and returns the minutes by which it is ahead of UTC.
    fn zone(&mut self, letter: char, count: usize) -> Option<i64> {
        if letter == 'X' { self.iso_zone(count) } else { self.general_zone() }
    }

    /// Reads the zone of `X`, `XX` or `XXX`: `Z`, or an offset such as `+01`, `+0100` or `+01:00`.
    fn iso_zone(&mut self, count: usize) -> Option<i64> {
        self.skip_spaces();
        if let Some(rest) = self.rest.strip_prefix('Z') {
            self.rest = rest;
            return Some(0);
        }
        let sign = self.sign()?;
        let hours = self.digits(2)?;
        if count == 3 && !self.skip(":") {
            return None;
        }
        let minutes = if count == 1 { 0 } else { self.digits(2)? };
        offset_minutes(sign, hours, minutes)
    }

    /// Reads the zone of `z` or `Z`: an offset such as `GMT+1:00` or `+0100`, or a name of UTC.
    fn general_zone(&mut self) -> Option<i64> {
        if self.skip("GMT") {
            let Some(sign) = self.sign() else { return Some(0) };
            let hours = self.digits(2).or_else(|| self.digits(1))?;
            if !self.skip(":") {
                return None;
            }
            let minutes = self.digits(2)?;
            return offset_minutes(sign, hours, minutes);
        }
        self.skip_spaces();
        if let Some(sign) = self.sign() {
            let hours = self.digits(2)?;
            let minutes = self.digits(2)?;
            return offset_minutes(sign, hours, minutes);
        }
        // After a space, GMT is only a name, which no offset can follow.
        let is_known_name = self.name(&UTC_NAMES).is_some() || self.skip("GMT");
        if !is_known_name {
            return None;
        }
        // A name does not replace an offset that the text had before.
        Some(self.fields.or(Unit::ZoneMinutes, 0))
    }

    fn skip_spaces(&mut self) {
        self.rest = self.rest.trim_start_matches([' ', '\t']);
    }

    /// Reads the sign of an offset as -1 or 1.
    fn sign(&mut self) -> Option<i64> {
        if self.skip("-") {
            Some(-1)
        } else if self.skip("+") {
            Some(1)
        } else {
            None
        }
    }

    /// Reads a number of exactly `count` digits.
    fn digits(&mut self, count: usize) -> Option<i64> {
        let text = self.rest.get(..count).filter(|text| text.bytes().all(|byte| byte.is_ascii_digit()))?;
        self.rest = &self.rest[count..];
        text.parse().ok()
    }
}

/// Returns the offset of a zone in minutes, or `None` if a part is out of its range.
fn offset_minutes(sign: i64, hours: i64, minutes: i64) -> Option<i64> {
    if hours >= 24 || minutes >= 60 {
        return None;
    }
    Some(sign * (hours * 60 + minutes))
}
