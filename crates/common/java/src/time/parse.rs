//! Reads the fields of a text with a pattern.

use super::calendar::{DAY_MS, ERAS, HALF_DAYS, MONTHS, UTC_NAMES, WEEKDAYS, date_of, first_of_month};
use super::pattern::{DatePattern, Token};
use super::resolve::{Fields, Unit};

impl DatePattern {
    /// The milliseconds since 1970 that the beginning of `text` means; `None` if it does not match.
    ///
    /// As by default in Java, a value beyond its range counts into the next larger field. A year with two digits is at
    /// most 80 years before `now_ms`. Of the names of zones, only UTC and GMT are known.
    pub fn parse(&self, text: &str, now_ms: i64) -> Option<i64> {
        Some(self.read_fields(text, now_ms)?.millis())
    }

    /// Like [`DatePattern::parse`], but year, month, day of the month and time of day must be within their ranges.
    pub fn parse_strictly(&self, text: &str, now_ms: i64) -> Option<i64> {
        let fields = self.read_fields(text, now_ms)?;
        fields.are_in_range().then(|| fields.millis())
    }

    fn read_fields(&self, text: &str, now_ms: i64) -> Option<Fields> {
        let (year, month, day) = date_of(now_ms.div_euclid(DAY_MS));
        let mut reader =
            Reader { rest: text, fields: Fields::default(), first_year: year - 80, is_century_open: false };
        for (at, token) in self.tokens.iter().enumerate() {
            match *token {
                Token::Literal(c) => reader.rest = reader.rest.strip_prefix(c)?,
                Token::Field(letter, count) => reader.field(letter, count, self.tokens.get(at + 1))?,
            }
        }
        if reader.rest.len() == text.len() {
            return None;
        }
        let earliest_ms =
            (first_of_month(reader.first_year, month - 1) + day - 1) * DAY_MS + now_ms.rem_euclid(DAY_MS);
        if reader.is_century_open && reader.fields.millis() < earliest_ms {
            reader.fields.add_century();
        }
        Some(reader.fields)
    }
}

struct Reader<'a> {
    rest: &'a str,
    fields: Fields,
    /// The earliest year that two digits can mean.
    first_year: i64,
    /// Whether two digits have meant `first_year`, so that the rest of the date decides the century.
    is_century_open: bool,
}

fn is_number(letter: char, count: usize) -> bool {
    !matches!((letter, count), ('G' | 'E' | 'a' | 'z' | 'Z' | 'X', _) | ('M' | 'L', 3..))
}

impl Reader<'_> {
    fn field(&mut self, letter: char, count: usize, next: Option<&Token>) -> Option<()> {
        if is_number(letter, count) {
            // Only a number that another one follows directly has a fixed width.
            let is_limited = matches!(next, Some(&Token::Field(letter, count)) if is_number(letter, count));
            return self.numeric_field(letter, count, is_limited.then_some(count));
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
        if matches!(letter, 'y' | 'Y') && count <= 2 && has_two_digits {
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
            'u' => (Unit::Weekday, if (1..=7).contains(&number) { number % 7 + 1 } else { number }),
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

    /// A number in the range of Java's `int`, and whether its text is two digits. Spaces before it count into the width.
    fn number(&mut self, width: Option<usize>) -> Option<(i64, bool)> {
        let window = self.rest.as_bytes().get(..width.unwrap_or(self.rest.len()))?;
        let start = window.iter().take_while(|byte| matches!(**byte, b' ' | b'\t')).count();
        let sign = usize::from(window.get(start) == Some(&b'-'));
        let digits = window[start + sign..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        let text = &self.rest[start..start + sign + digits];
        let number = text
            .parse::<i64>()
            .map(|long| long as i32)
            .or_else(|_| text.parse::<f64>().map(|double| double as i32));
        self.rest = &self.rest[start + sign + digits..];
        Some((number.ok()?.into(), sign == 0 && digits == 2))
    }

    /// Skips `word` in any case, if the text goes on with it.
    fn skip(&mut self, word: &str) -> bool {
        let is_next = self.rest.get(..word.len()).is_some_and(|next| next.eq_ignore_ascii_case(word));
        self.rest = &self.rest[if is_next { word.len() } else { 0 }..];
        is_next
    }

    fn name(&mut self, names: &[&str]) -> Option<i64> {
        names.iter().position(|name| self.skip(name)).map(|at| at as i64)
    }

    fn long_or_short_name(&mut self, names: &[&str]) -> Option<i64> {
        self.name(names).or_else(|| names.iter().position(|name| self.skip(&name[..3])).map(|at| at as i64))
    }

    /// The minutes by which the zone is ahead of UTC.
    fn zone(&mut self, letter: char, count: usize) -> Option<i64> {
        let is_iso = letter == 'X';
        // After a space, GMT is only a name, which no offset can follow.
        let is_after_gmt = !is_iso && self.skip("GMT");
        if !is_after_gmt {
            self.rest = self.rest.trim_start_matches([' ', '\t']);
        }
        if is_iso && self.rest.starts_with('Z') {
            return self.name(&["Z"]);
        }
        let Some(sign) = self.name(&["-", "+"]).map(|at| at * 2 - 1) else {
            // A name does not replace an offset that the text had before.
            let minutes = if is_after_gmt { 0 } else { self.fields.or(Unit::ZoneMinutes, 0) };
            let is_known = is_after_gmt || (!is_iso && (self.name(&UTC_NAMES).is_some() || self.skip("GMT")));
            return is_known.then_some(minutes);
        };
        let hours = if is_after_gmt { self.digits(2).or_else(|| self.digits(1))? } else { self.digits(2)? };
        let has_colon = is_after_gmt || (is_iso && count == 3);
        if has_colon && !self.skip(":") {
            return None;
        }
        let minutes = if is_iso && count == 1 { 0 } else { self.digits(2)? };
        (hours < 24 && minutes < 60).then_some(sign * (hours * 60 + minutes))
    }

    fn digits(&mut self, count: usize) -> Option<i64> {
        let text = self.rest.get(..count).filter(|text| text.bytes().all(|byte| byte.is_ascii_digit()))?;
        self.rest = &self.rest[count..];
        text.parse().ok()
    }
}
