//! Java's calendar: Julian until 4 October 1582, and Gregorian from the next day, 15 October. The year 0 is 1
//! BC.

use klamm_base::calendar::{date_of_days, days_of_date};

/// The first Gregorian day, counted from 1970 like all days here.
pub const REFORM_DAY: i64 = -141_427;
pub const REFORM_YEAR: i64 = 1582;
/// Number of days from 1 March of the Julian year 0 to 1970.
const JULIAN_DAYS_BEFORE_1970: i64 = 719_470;

/// Number of days in four Julian years.
const DAYS_IN_FOUR_YEARS: i64 = 1461;
/// The number of March if January is 0. The Julian formulas count years from March, so that the leap day is
/// the last day of its year, and does not move the other months.
const MARCH: i64 = 2;
/// The number of the weekday of 1 January 1970.
const THURSDAY: i64 = 4;

/// The short names of months and weekdays are their first three letters.
pub const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];
pub const WEEKDAYS: [&str; 7] =
    ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];
pub const ERAS: [&str; 2] = ["BC", "AD"];
pub const HALF_DAYS: [&str; 2] = ["AM", "PM"];
pub const UTC_NAMES: [&str; 2] = ["UTC", "Coordinated Universal Time"];

#[derive(Clone, Copy)]
pub enum Calendar {
    Julian,
    Gregorian,
}

impl Calendar {
    /// The first day of a month. January is 0, and months beyond 11 or below 0 count into other years.
    pub fn first_of_month(self, year: i64, month: i64) -> i64 {
        match self {
            Calendar::Gregorian => days_of_date(year + month.div_euclid(12), month.rem_euclid(12) + 1, 1),
            Calendar::Julian => {
                let march_year = year + (month - MARCH).div_euclid(12);
                let months_from_march = (month - MARCH).rem_euclid(12);
                let leap_days = march_year.div_euclid(4);
                march_year * 365 + leap_days + days_from_march(months_from_march) - JULIAN_DAYS_BEFORE_1970
            }
        }
    }
}

/// Returns the number of days in the first `months` from March on. The lengths 31, 30, 31, 30, 31 repeat, so
/// five months have 153 days.
fn days_from_march(months: i64) -> i64 {
    (153 * months + 2) / 5
}

/// Returns the year, the month (1-12) and the day of the month (1-31), in the calendar that was valid then.
pub fn date_of(day: i64) -> (i64, i64, i64) {
    if day >= REFORM_DAY {
        return date_of_days(day);
    }
    let march_year = (4 * (day + JULIAN_DAYS_BEFORE_1970) + 3).div_euclid(DAYS_IN_FOUR_YEARS);
    let days_since_march = day - Calendar::Julian.first_of_month(march_year, MARCH);
    // This is the inverse of `days_from_march`.
    let months_from_march = (5 * days_since_march + 2) / 153;
    let month = (months_from_march + MARCH) % 12 + 1;
    let is_january_or_february = months_from_march >= 10;
    let year = if is_january_or_february { march_year + 1 } else { march_year };
    let day_of_month = days_since_march - days_from_march(months_from_march) + 1;
    (year, month, day_of_month)
}

/// The first day of a month in the calendar that was valid then. January is 0.
pub fn first_of_month(year: i64, month: i64) -> i64 {
    let gregorian = Calendar::Gregorian.first_of_month(year, month);
    if gregorian >= REFORM_DAY { gregorian } else { Calendar::Julian.first_of_month(year, month) }
}

/// Returns the day of the week. Sunday is 0.
pub fn weekday(day: i64) -> i64 {
    (day + THURSDAY).rem_euclid(7)
}
