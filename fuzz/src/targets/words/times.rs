//! Times in records, settings and responses: Java's date patterns, ISO 8601, and time zones.

use klamm_time::{DAY_MS, DatePattern, Zone, iso};

use crate::input::{Input, seed, seeds_of};
use crate::parts::{Accepted, Part};

pub const DATE_PATTERNS: Part = Part::new("date patterns", date_pattern, date_pattern_seeds);
pub const ISO: Part = Part::new("ISO 8601", iso_text, || {
    seeds_of(
        &[],
        &["2026-03-01T14:30:00.123456789+01:00", "9999-12-31T23:59:59Z", "2026-3-1 14:30", "23:59:60.5"],
    )
});
/// The list of the system's zones and the zones that were read stay in memory.
pub const ZONES: Part = Part::new("zones", zone, || {
    seeds_of(&NOW_MS.to_be_bytes(), &["Europe/Vienna", "GMT-03:30", "+1", "UTC"])
})
.with_memory_mib(16);

const NOW_MS: i64 = 1_749_988_800_000;
/// The beginning of the year 10000.
const END_MS: i64 = 253_402_300_800_000;

/// A time that was written with all fields is read the same, and strict reading only refuses more.
fn date_pattern(mut input: Input<'_>) -> Accepted {
    let millis = input.long();
    let complete = DatePattern::constant("G yyyy-MM-dd'T'HH:mm:ss.SSSXXX");
    assert_eq!(complete.parse(&complete.format(millis), NOW_MS), Some(millis));
    let pattern = DatePattern::new(input.text()?).ok()?;
    let written = pattern.format(millis);
    assert!(written.len() <= 30 * pattern.text().len());
    let [_, given] = [&written, input.rest_text()?].map(|text| {
        let read = pattern.parse(text, NOW_MS);
        assert!(pattern.parse_strictly(text, NOW_MS).is_none_or(|strict| Some(strict) == read), "{text}");
        read
    });
    given.map(drop)
}

/// The time of a record is written and read again the same.
fn iso_text(input: Input<'_>) -> Accepted {
    let text = input.rest_text()?;
    let millis = iso::parse_ms(text);
    if let Some(millis @ 0..END_MS) = millis {
        assert_eq!(iso::parse_ms(&iso::text(millis)), Some(millis), "{text}");
    }
    let of_day = iso::parse_time_of_day_nanos(text).map(iso::millis_of);
    assert!(of_day.is_none_or(|millis| (0..DAY_MS).contains(&millis)), "{text}");
    let local = iso::parse_local_nanos(text).map(iso::millis_of);
    millis.or(of_day).or(local).map(drop)
}

/// A local time is that of the same instant, unless the clocks show it twice.
fn zone(mut input: Input<'_>) -> Accepted {
    let millis = input.long();
    let zone = Zone::parse(input.rest_text()?)?;
    let back = zone.to_utc(zone.to_local(millis));
    if (0..END_MS - 3 * DAY_MS).contains(&millis) {
        assert!(back.is_none_or(|back| back == millis), "{millis} in {zone:?}");
    }
    Some(())
}

fn date_pattern_seeds() -> Vec<Vec<u8>> {
    let cases = [
        ("yyyy-MM-dd'T'HH:mm:ss.SSSXXX", "2026-03-01T14:30:00.000+01:00"),
        ("EEEE, d MMMM yy G h:m a zzzz", "Sunday, 1 March 26 AD 2:30 PM GMT-3:30"),
        ("YYYYwwu 'o''clock' DDDkkZ", "2026097 o'clock 06024-0800"),
        ("y L W F E K", "1582 10 2 1 Fri 11"),
    ];
    cases.map(|(pattern, text)| seed(&NOW_MS.to_be_bytes(), &[pattern.as_bytes()], text.as_bytes())).into()
}
