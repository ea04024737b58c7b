//! The time that the fields of a text mean (Java: a lenient `GregorianCalendar`).
//!
//! Values beyond their range count into larger units. Of fields that contradict each other, the later ones
//! decide.

use klamm_base::calendar::DAY_MS;

use super::calendar::{Calendar, REFORM_DAY, REFORM_YEAR, date_of, first_of_month, weekday};

/// A field of Java's `Calendar`.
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
    /// The occurrence of the weekday in its month: 1 is the first, and -1 the last.
    WeekdayInMonth,
    /// Sunday is 1.
    Weekday,
    /// AM is 0.
    HalfDay,
    /// The hour within the half of the day.
    Hour,
    HourOfDay,
    Minute,
    Second,
    Milli,
    /// The minutes by which the zone is ahead of UTC.
    ZoneMinutes,
}

const UNITS: usize = Unit::ZoneMinutes as usize + 1;

/// The fields that a text has given. Both arrays are indexed by [`Unit`].
#[derive(Default)]
pub struct Fields {
    values: [i64; UNITS],
    /// The position of each field in the text, from 1; 0 if the text lacks it. A higher rank decides.
    ranks: [u32; UNITS],
    /// Number of fields that were set.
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

    fn has(&self, unit: Unit) -> bool {
        self.rank(unit) > 0
    }

    /// Returns the rank of two fields that only count together: that of the later one, or 0 if one is
    /// missing.
    fn rank_of_both(&self, a: Unit, b: Unit) -> u32 {
        if self.has(a) && self.has(b) { self.rank(a).max(self.rank(b)) } else { 0 }
    }

    /// The value of a field, or `default` if the text lacks it.
    pub fn or(&self, unit: Unit, default: i64) -> i64 {
        if self.has(unit) { self.values[unit as usize] } else { default }
    }

    /// Returns the time that the fields mean, in milliseconds since 1970.
    pub fn millis(&self) -> i64 {
        let minutes = self.hour() * 60 + self.or(Unit::Minute, 0);
        let seconds = minutes * 60 + self.or(Unit::Second, 0);
        let time_of_day_ms = seconds * 1000 + self.or(Unit::Milli, 0);
        // The time of day can be negative, or longer than a day.
        let carry = time_of_day_ms.div_euclid(DAY_MS);
        let mut day = self.day(carry);
        if self.rank(Unit::WeekYear) > self.rank(Unit::Year) {
            let (year, _, _) = date_of(day + carry);
            let is_bc = year <= 0;
            day = self.day_in_week_year(is_bc);
        }
        let zone_ms = self.or(Unit::ZoneMinutes, 0) * 60_000;
        day.wrapping_mul(DAY_MS).wrapping_add(time_of_day_ms - zone_ms)
    }

    /// Whether no field has counted into a larger one. Then the resulting time has the same date and time of
    /// day as the text.
    pub fn are_in_range(&self) -> bool {
        let local = self.millis().wrapping_add(self.or(Unit::ZoneMinutes, 0) * 60_000);
        let (year, month, day) = date_of(local.div_euclid(DAY_MS));
        let time = local.rem_euclid(DAY_MS);
        let year_of_era = if year > 0 { year } else { 1 - year };
        let resolved = [
            (Unit::Year, year_of_era),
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
        if self.rank(Unit::HourOfDay) > self.rank_of_both(Unit::Hour, Unit::HalfDay) {
            self.or(Unit::HourOfDay, 0)
        } else {
            self.or(Unit::Hour, 0) + 12 * self.or(Unit::HalfDay, 0)
        }
    }

    /// Returns the day that the week year, the week and the weekday mean. With a week year, the other fields
    /// of the date decide only whether it `is_bc`.
    fn day_in_week_year(&self, is_bc: bool) -> i64 {
        let year = self.or(Unit::WeekYear, 0);
        let new_year = first_of_month(if is_bc { 1 - year } else { year }, 0);
        let days_after_sunday = match self.or(Unit::Weekday, 1) {
            valid @ 1..=7 => valid - 1,
            // A weekday beyond its range counts into other weeks.
            other => (other - 1).div_euclid(7) * 7 + other.rem_euclid(7),
        };
        // Week 1 is the one that contains 1 January.
        let first_sunday = new_year - weekday(new_year);
        first_sunday + 7 * (self.or(Unit::WeekOfYear, 1) - 1) + days_after_sunday
    }

    /// Returns the day of the date, in the calendar that was valid then.
    ///
    /// `carry` is the number of whole days in the time of day, which count for the choice of the calendar.
    fn day(&self, carry: i64) -> i64 {
        let year_of_era = self.or(Unit::Year, 1970);
        let is_bc = self.or(Unit::Era, 1) == 0;
        let year = if is_bc { 1 - year_of_era } else { year_of_era };
        let gregorian_day = self.day_in(Calendar::Gregorian, year);
        let is_after_reform = year >= REFORM_YEAR && gregorian_day + carry >= REFORM_DAY;
        if is_after_reform { gregorian_day } else { self.day_in(Calendar::Julian, year) }
    }

    fn day_in(&self, calendar: Calendar, year: i64) -> i64 {
        let unit = self.deciding_unit();
        let number = self.or(unit, 1);
        let month = self.or(Unit::Month, 0);
        // `number` counts from the beginning of the year, or else from that of the month.
        let is_in_year = matches!(unit, Unit::DayOfYear | Unit::WeekOfYear);
        let first_day = calendar.first_of_month(year, if is_in_year { 0 } else { month });
        let wanted_weekday = (self.or(Unit::Weekday, 1) - 1).rem_euclid(7);
        match unit {
            Unit::WeekOfYear | Unit::WeekOfMonth => {
                let first_sunday = first_day - weekday(first_day);
                first_sunday + 7 * (number - 1) + wanted_weekday
            }
            Unit::WeekdayInMonth if number >= 0 => {
                weekday_on_or_before(wanted_weekday, first_day + 7 * number - 1)
            }
            // A negative number counts from the end of the month.
            Unit::WeekdayInMonth => {
                let last_day = calendar.first_of_month(year, month + 1) - 1;
                weekday_on_or_before(wanted_weekday, last_day + 7 * (number + 1))
            }
            _ => first_day + number - 1,
        }
    }

    /// Returns the field that gives the day within the month or the year. That is the number of a day, or the
    /// number of a week, which needs a weekday to overrule it.
    fn deciding_unit(&self) -> Unit {
        let day = self.later(Unit::DayOfMonth, Unit::DayOfYear);
        // If the text has none of the three, this is `WeekdayInMonth`.
        let week = self.later(Unit::WeekdayInMonth, self.later(Unit::WeekOfYear, Unit::WeekOfMonth));
        let has_week_or_weekday = self.has(week) || self.has(Unit::Weekday);
        let is_day_later = self.rank(day) > self.rank_of_both(week, Unit::Weekday);
        if has_week_or_weekday && !is_day_later { week } else { day }
    }

    /// Returns the field that is later in the text, or `a` if the text has neither.
    fn later(&self, a: Unit, b: Unit) -> Unit {
        if self.rank(b) > self.rank(a) { b } else { a }
    }
}

/// Returns the last day up to `day` that has the `wanted` weekday. Sunday is 0.
fn weekday_on_or_before(wanted: i64, day: i64) -> i64 {
    day - (weekday(day) - wanted).rem_euclid(7)
}
