//! Java's calendar: Julian until 4 October 1582, and Gregorian from the next day, 15 October. The year 0 is 1 BC.

use klamm_base::calendar::{date_of_days, days_of_date};

/// Number of milliseconds in a day.
pub const DAY_MS: i64 = 86_400_000;
/// The first Gregorian day, counted from 1970 like all days here.
pub const REFORM_DAY: i64 = -141_427;
pub const REFORM_YEAR: i64 = 1582;
/// Number of days from 1 March of the Julian year 0 to 1970.
const JULIAN_DAYS_BEFORE_1970: i64 = 719_470;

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
                let year = year + (month - 2).div_euclid(12);
                let from_march = (month - 2).rem_euclid(12);
                year * 365 + year.div_euclid(4) + (153 * from_march + 2) / 5 - JULIAN_DAYS_BEFORE_1970
            }
        }
    }
}

/// Year, month (1-12) and day (1-31).
pub fn date_of(day: i64) -> (i64, i64, i64) {
    if day >= REFORM_DAY {
        return date_of_days(day);
    }
    let year = (4 * (day + JULIAN_DAYS_BEFORE_1970) + 3).div_euclid(1461);
    let day_of_year = day - Calendar::Julian.first_of_month(year, 2);
    let from_march = (5 * day_of_year + 2) / 153;
    (
        year + i64::from(from_march >= 10),
        (from_march + 2) % 12 + 1,
        day_of_year - (153 * from_march + 2) / 5 + 1,
    )
}

/// The first day of a month in the calendar that was valid then. January is 0.
pub fn first_of_month(year: i64, month: i64) -> i64 {
    let gregorian = Calendar::Gregorian.first_of_month(year, month);
    if gregorian >= REFORM_DAY { gregorian } else { Calendar::Julian.first_of_month(year, month) }
}

/// Sunday is 0.
pub fn weekday(day: i64) -> i64 {
    (day + 4).rem_euclid(7)
}
