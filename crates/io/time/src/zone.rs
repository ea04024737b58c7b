//! Time zones: that of the machine, a fixed offset, or a name from the system's database.

use std::path::Path;
use std::sync::LazyLock;

use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use klamm_java::time::DatePattern;

/// The files are read one by one. jiff's own database would list the whole folder at the start of each process, and not
/// notice zones that are installed later.
const DATABASE: &str = "/usr/share/zoneinfo";
/// Number of seconds in 400 years, after which dates and weekdays repeat.
const CYCLE_SECONDS: i64 = 146_097 * 86_400;

#[derive(Clone, Debug)]
pub struct Zone(TimeZone);

impl Zone {
    /// What [`Zone::parse`] accepts, for messages.
    pub const EXPECTED: &str = "an offset such as +01:00, or a zone in /usr/share/zoneinfo (package tzdata)";

    /// The zone of the variable `TZ`, else that of the machine, else UTC. As in Java, it is read once.
    pub fn system() -> &'static Zone {
        static SYSTEM: LazyLock<Zone> = LazyLock::new(|| {
            let chosen = std::env::var("TZ").ok().and_then(|text| of_variable(&text));
            Zone(chosen.or_else(|| in_file(Path::new("/etc/localtime"))).unwrap_or(TimeZone::UTC))
        });
        &SYSTEM
    }

    /// Reads a name such as `Europe/Vienna`, or an offset such as `+1` or `GMT-03:30`.
    pub fn parse(name: &str) -> Option<Zone> {
        let offset = name.strip_prefix("GMT").or(name.strip_prefix("UTC")).unwrap_or(name);
        match offset {
            "" | "Z" | "Etc/UTC" => Some(TimeZone::UTC),
            _ if offset.starts_with(['+', '-']) => fixed(offset),
            _ => named(name),
        }
        .map(Zone)
    }

    pub fn is_utc(&self) -> bool {
        self.0.to_fixed_offset().is_ok_and(|offset| offset == Offset::UTC)
    }

    /// Number of seconds by which the zone's clocks are ahead of UTC at a time.
    pub fn offset_seconds(&self, millis: i64) -> i32 {
        let mut seconds = millis.div_euclid(1000);
        // jiff ends with the year 9999. Later years have the rules of those a whole number of cycles before them.
        if seconds > Timestamp::MAX.as_second() {
            seconds = 2 * CYCLE_SECONDS + seconds % CYCLE_SECONDS;
        }
        self.0.to_offset(Timestamp::from_second(seconds).unwrap_or(Timestamp::MIN)).seconds()
    }

    /// The time that the zone's clocks show, in milliseconds since they have shown 1970.
    pub fn to_local(&self, millis: i64) -> i64 {
        millis.saturating_add(i64::from(self.offset_seconds(millis)) * 1000)
    }

    /// The reverse of [`Zone::to_local`]. `None` if the clocks skip this time or show it twice.
    pub fn to_utc(&self, local_ms: i64) -> Option<i64> {
        let clamped = local_ms.clamp(Timestamp::MIN.as_millisecond(), Timestamp::MAX.as_millisecond());
        let shown = Offset::UTC.to_datetime(Timestamp::from_millisecond(clamped).ok()?);
        match self.0.to_ambiguous_timestamp(shown).offset() {
            AmbiguousOffset::Unambiguous { offset } => {
                local_ms.checked_sub(i64::from(offset.seconds()) * 1000)
            }
            AmbiguousOffset::Gap { .. } | AmbiguousOffset::Fold { .. } => None,
        }
    }

    /// Appends a time as the zone's clocks show it.
    pub fn append(&self, pattern: &DatePattern, millis: i64, out: &mut String) {
        pattern.append_with_offset(millis, self.offset_seconds(millis), out);
    }

    pub fn format(&self, pattern: &DatePattern, millis: i64) -> String {
        let mut text = String::new();
        self.append(pattern, millis, &mut text);
        text
    }
}

/// A time in the machine's zone. `pattern` has the letters of Java's `SimpleDateFormat`.
pub fn local_text(pattern: &'static str, millis: i64) -> String {
    Zone::system().format(&DatePattern::constant(pattern), millis)
}

/// The variable has a name, the path of a file, or a rule such as `CET-1CEST,M3.5.0,M10.5.0/3`.
fn of_variable(text: &str) -> Option<TimeZone> {
    match text.strip_prefix(':').unwrap_or(text) {
        "" | "UTC" => Some(TimeZone::UTC),
        path if path.starts_with('/') => in_file(Path::new(path)),
        name => named(name).or_else(|| TimeZone::posix(name).ok()),
    }
}

/// A name has no dots and no slash at its beginning, so it cannot leave the database.
fn named(name: &str) -> Option<TimeZone> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"/_+-".contains(&byte);
    if name.starts_with('/') || !name.bytes().all(is_allowed) {
        return None;
    }
    in_file(&Path::new(DATABASE).join(name))
}

fn in_file(path: &Path) -> Option<TimeZone> {
    TimeZone::tzif(&path.to_string_lossy(), &std::fs::read(path).ok()?).ok()
}

/// Reads `+1` or `-03:30`.
fn fixed(text: &str) -> Option<TimeZone> {
    let (sign, digits) = text.split_at(1);
    let (hours, minutes) = digits.split_once(':').unwrap_or((digits, "0"));
    let hours = hours.parse::<u8>().ok().filter(|hours| *hours < 24)?;
    let minutes = minutes.parse::<u8>().ok().filter(|minutes| *minutes < 60)?;
    let seconds = i32::from(hours) * 3600 + i32::from(minutes) * 60;
    Offset::from_seconds(if sign == "-" { -seconds } else { seconds }).ok().map(TimeZone::fixed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::iso;

    /// Central Europe, without the system's database.
    fn with_summer_time() -> Zone {
        Zone(of_variable("CET-1CEST,M3.5.0,M10.5.0/3").expect("a rule"))
    }

    #[test]
    fn offsets_and_the_names_of_utc_need_no_database() {
        for (name, seconds) in [("UTC", 0), ("Etc/UTC", 0), ("Z", 0), ("+1", 3600), ("GMT-03:30", -12_600)] {
            let zone = Zone::parse(name).expect(name);
            assert_eq!((zone.offset_seconds(0), zone.is_utc()), (seconds, seconds == 0), "{name}");
        }
        for name in ["+24", "+1:60", "-", "Mars/Olympus", "../../../etc/localtime", "/etc/localtime"] {
            assert!(Zone::parse(name).is_none(), "{name}");
        }
    }

    #[test]
    fn summer_time_continues_after_the_year_9999() {
        let summer = iso::parse_ms("2026-07-01T00:00:00Z").expect("valid");
        let winter = iso::parse_ms("2026-01-01T00:00:00Z").expect("valid");
        for later_ms in [0, 100 * CYCLE_SECONDS * 1000] {
            let offsets = [summer, winter].map(|time| with_summer_time().offset_seconds(time + later_ms));
            assert_eq!(offsets, [7200, 3600]);
        }
    }

    #[test]
    fn a_local_time_must_occur_once() {
        let instant =
            |text| with_summer_time().to_utc(iso::millis_of(iso::parse_local_nanos(text).expect(text)));
        assert_eq!(instant("2026-07-01 02:30"), iso::parse_ms("2026-07-01T00:30:00Z"));
        assert_eq!((instant("2026-03-29 02:30"), instant("2026-10-25 02:30")), (None, None));
    }
}
