//! Dates of the Gregorian calendar, also before its introduction, as days since 1970-01-01.
//!
//! The calculations let years begin in March, so that the leap day comes last. The crate `klamm-time` has time zones.

/// Number of seconds in a day. As in Unix time, there are no leap seconds.
pub const DAY_SECONDS: i64 = 86_400;
/// Number of milliseconds in a day.
pub const DAY_MS: i64 = DAY_SECONDS * 1000;

/// Number of days in 400 years.
const CYCLE_DAYS: i64 = 146_097;
/// Number of days from 0000-03-01 to 1970-01-01.
const DAYS_BEFORE_1970: i64 = 719_468;

/// The days since 1970-01-01 of a date with a month from 1 to 12. Days after the end of the month count into the next.
pub fn days_of_date(year: i64, month: i64, day: i64) -> i64 {
    let (year, month) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    let leap_days = year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400);
    year * 365 + leap_days + (153 * month + 2) / 5 + day - 1 - DAYS_BEFORE_1970
}

/// Year, month (1-12) and day (1-31) of a day counted from 1970-01-01.
pub fn date_of_days(days: i64) -> (i64, i64, i64) {
    let cycle = (days + DAYS_BEFORE_1970).div_euclid(CYCLE_DAYS);
    let day_of_cycle = (days + DAYS_BEFORE_1970).rem_euclid(CYCLE_DAYS);
    let year_of_cycle =
        (day_of_cycle - day_of_cycle / 1460 + day_of_cycle / 36_524 - day_of_cycle / 146_096) / 365;
    let day_of_year = day_of_cycle - (365 * year_of_cycle + year_of_cycle / 4 - year_of_cycle / 100);
    let months_from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * months_from_march + 2) / 5 + 1;
    let month = (months_from_march + 2) % 12 + 1;
    (cycle * 400 + year_of_cycle + i64::from(month <= 2), month, day)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_and_days_convert_in_both_directions() {
        let known =
            [(0, (1970, 1, 1)), (-1, (1969, 12, 31)), (11_016, (2000, 2, 29)), (47_541, (2100, 3, 1))];
        for (days, date) in known {
            assert_eq!(date_of_days(days), date);
        }
        for days in (-900_000..900_000).step_by(13) {
            let (year, month, day) = date_of_days(days);
            assert_eq!(days_of_date(year, month, day), days);
        }
    }
}
