//! The dates of certificates, as seconds since 1970 (RFC 5280, 4.1.2.5).

use super::der::{self, Der};

const UTC_TIME: u8 = 0x17;
const GENERALIZED_TIME: u8 = 0x18;
const DAY: i64 = 86_400;

pub fn read(der: &mut Der<'_>) -> Option<i64> {
    let element = der.element()?;
    let digits = element.body.strip_suffix(b"Z").filter(|digits| digits.iter().all(u8::is_ascii_digit))?;
    let pairs: Vec<i64> =
        digits.chunks_exact(2).map(|pair| i64::from((pair[0] - b'0') * 10 + pair[1] - b'0')).collect();
    let (year, rest) = match (element.tag, digits.len(), &pairs[..]) {
        (UTC_TIME, 12, [year @ ..50, rest @ ..]) => (2000 + year, rest),
        (UTC_TIME, 12, [year, rest @ ..]) => (1900 + year, rest),
        (GENERALIZED_TIME, 14, [century, year, rest @ ..]) => (century * 100 + year, rest),
        _ => return None,
    };
    let &[month @ 1..=12, day @ 1..=31, hour @ ..24, minute @ ..60, second @ ..=60] = rest else {
        return None;
    };
    Some((first_day(year, month) + day - 1) * DAY + hour * 3600 + minute * 60 + second)
}

/// Encodes a time in the years from 1970 to 9999; other times become the nearest of these.
pub fn encode(seconds: i64) -> Vec<u8> {
    let seconds = seconds.clamp(0, first_day(10_000, 1) * DAY - 1);
    let (days, time) = (seconds / DAY, seconds % DAY);
    let year = (1970 + days / 366..).find(|year| first_day(year + 1, 1) > days).unwrap_or(1970);
    let month = (1..=12).rfind(|month| first_day(year, *month) <= days).unwrap_or(1);
    let day = days - first_day(year, month) + 1;
    let text = format!("{year}{month:02}{day:02}{:02}{:02}{:02}Z", time / 3600, time / 60 % 60, time % 60);
    match year < 2050 {
        true => der::encode(UTC_TIME, &[&text.as_bytes()[2..]]),
        false => der::encode(GENERALIZED_TIME, &[text.as_bytes()]),
    }
}

/// The first day of a month, counted from 1970-01-01. Years begin in March here, so that leap days come last.
fn first_day(year: i64, month: i64) -> i64 {
    let (year, month) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    year * 365 + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 - 719_468
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_are_read_and_written() {
        let cases =
            [(0, "700101000000Z"), (1_709_251_199, "240229235959Z"), (4_107_542_400, "21000301000000Z")];
        for (seconds, text) in cases {
            let encoded = encode(seconds);
            assert_eq!(&encoded[2..], text.as_bytes());
            assert_eq!(read(&mut Der(&encoded)), Some(seconds));
        }
        assert_eq!(read(&mut Der(&der::encode(UTC_TIME, &[b"241301000000Z"]))), None);
    }
}
