//! The time that the fields of a text mean (Java: a lenient `GregorianCalendar`).
//!
//! Values beyond their range count into larger units. Of fields that contradict each other, the later ones decide.

use super::calendar::{Calendar, DAY_MS, REFORM_DAY, REFORM_YEAR, date_of, first_of_month, weekday};

#[derive(Clone, Copy)]
pub enum Unit {
    /// BC is 0.
    Era,
    Year,
    WeekYear,
    /// January is 0.
    Month,
    DayOfMonth,
    DayOfYear,
    WeekOfYear,
    WeekOfMonth,
    WeekdayInMonth,
    /// Sunday is 1.
    Weekday,
    HalfDay,
    Hour,
    HourOfDay,
    Minute,
    Second,
    Milli,
    ZoneMinutes,
}

const UNITS: usize = Unit::ZoneMinutes as usize + 1;

#[derive(Default)]
pub struct Fields {
    values: [i64; UNITS],
    /// The position of each field in the text, from 1; 0 if the text lacks it.
    ranks: [u32; UNITS],
    count: u32,
}

impl Fields {
    pub fn set(&mut self, unit: Unit, value: i64) {
        self.count += 1;
        self.ranks[unit as usize] = self.count;
        self.values[unit as usize] = value;
    }

    pub fn add_century(&mut self) {
        self.values[Unit::Year as usize] += 100;
        self.values[Unit::WeekYear as usize] += 100;
    }

    fn rank(&self, unit: Unit) -> u32 {
        self.ranks[unit as usize]
    }

    /// The rank of two fields that only count together.
    fn rank_of_both(&self, a: Unit, b: Unit) -> u32 {
        if self.rank(a).min(self.rank(b)) == 0 { 0 } else { self.rank(a).max(self.rank(b)) }
    }

    /// The value of a field, or `default` if the text lacks it.
    pub fn or(&self, unit: Unit, default: i64) -> i64 {
        if self.rank(unit) == 0 { default } else { self.values[unit as usize] }
    }

    /// Milliseconds since 1970.
    pub fn millis(&self) -> i64 {
        let minutes = self.hour() * 60 + self.or(Unit::Minute, 0);
        let time = (minutes * 60 + self.or(Unit::Second, 0)) * 1000 + self.or(Unit::Milli, 0);
        let carry = time.div_euclid(DAY_MS);
        let mut day = self.day(carry);
        if self.rank(Unit::WeekYear) > self.rank(Unit::Year) {
            day = self.day_in_week_year(date_of(day + carry).0 <= 0);
        }
        day.wrapping_mul(DAY_MS).wrapping_add(time - self.or(Unit::ZoneMinutes, 0) * 60_000)
    }

    /// Whether the time has the date and the time of day that the text has given.
    pub fn are_in_range(&self) -> bool {
        let local = self.millis().wrapping_add(self.or(Unit::ZoneMinutes, 0) * 60_000);
        let (year, month, day) = date_of(local.div_euclid(DAY_MS));
        let time = local.rem_euclid(DAY_MS);
        let resolved = [
            (Unit::Year, year.max(1 - year)),
            (Unit::Month, month - 1),
            (Unit::DayOfMonth, day),
            (Unit::HourOfDay, time / 3_600_000),
            (Unit::Minute, time / 60_000 % 60),
            (Unit::Second, time / 1000 % 60),
            (Unit::Milli, time % 1000),
        ];
        resolved.into_iter().all(|(unit, value)| self.or(unit, value) == value)
    }

    fn hour(&self) -> i64 {
        match self.rank(Unit::HourOfDay) > self.rank_of_both(Unit::Hour, Unit::HalfDay) {
            true => self.or(Unit::HourOfDay, 0),
            false => self.or(Unit::Hour, 0) + 12 * self.or(Unit::HalfDay, 0),
        }
    }

    /// With a week year, the other fields of the date decide only whether it `is_bc`.
    fn day_in_week_year(&self, is_bc: bool) -> i64 {
        let year = self.or(Unit::WeekYear, 0);
        let new_year = first_of_month(if is_bc { 1 - year } else { year }, 0);
        let offset = match self.or(Unit::Weekday, 1) {
            valid @ 1..=7 => valid - 1,
            other => (other - 1).div_euclid(7) * 7 + other.rem_euclid(7),
        };
        new_year - weekday(new_year) + 7 * (self.or(Unit::WeekOfYear, 1) - 1) + offset
    }

    /// `carry` is the number of whole days in the time of day, which count for the choice of the calendar.
    fn day(&self, carry: i64) -> i64 {
        let year = self.or(Unit::Year, 1970);
        let year = if self.or(Unit::Era, 1) == 0 { 1 - year } else { year };
        match self.day_in(Calendar::Gregorian, year) {
            day if year >= REFORM_YEAR && day + carry >= REFORM_DAY => day,
            _ => self.day_in(Calendar::Julian, year),
        }
    }

    fn day_in(&self, calendar: Calendar, year: i64) -> i64 {
        let unit = self.deciding_unit();
        let month = self.or(Unit::Month, 0);
        let is_in_year = matches!(unit, Unit::DayOfYear | Unit::WeekOfYear);
        let first = calendar.first_of_month(year, if is_in_year { 0 } else { month });
        let number = self.or(unit, 1);
        let wanted = (self.or(Unit::Weekday, 1) - 1).rem_euclid(7);
        let until = |last: i64| last - (weekday(last) - wanted).rem_euclid(7);
        match unit {
            Unit::WeekOfYear | Unit::WeekOfMonth => first - weekday(first) + wanted + 7 * (number - 1),
            Unit::WeekdayInMonth if number >= 0 => until(first + 7 * number - 1),
            Unit::WeekdayInMonth => until(calendar.first_of_month(year, month + 1) + 7 * (number + 1) - 1),
            _ => first + number - 1,
        }
    }

    /// The field that gives the day within the month or the year.
    fn deciding_unit(&self) -> Unit {
        let weeks = [Unit::WeekOfYear, Unit::WeekdayInMonth, Unit::WeekOfMonth];
        let week = weeks.into_iter().fold(Unit::WeekdayInMonth, |last, unit| self.later(last, unit));
        let day = self.later(Unit::DayOfMonth, Unit::DayOfYear);
        let has_no_week = self.rank(week).max(self.rank(Unit::Weekday)) == 0;
        if has_no_week || self.rank(day) > self.rank_of_both(week, Unit::Weekday) { day } else { week }
    }

    fn later(&self, a: Unit, b: Unit) -> Unit {
        if self.rank(b) > self.rank(a) { b } else { a }
    }
}
