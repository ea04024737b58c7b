//! The earlier states of a backup (ADR 0033).
//!
//! An object that is replaced stays for `klamm.remote.backup.window.ms`. So the store has everything that it had at any
//! time since the *horizon*, and a copy of the bucket finds each object that its listing has named. The names have times,
//! so any broker can tell what has expired, without a memory of its own.
//!
//! ```text
//! history/cluster/{time}.json   history/settings/{time}.json   history/cuts/{time}.json
//! history/points/{time}-{broker}-{window}.json
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use super::log::{self, HEAD};

pub const HISTORY: &str = "history/";
/// Minimum time for which a replaced object stays. A restore, or the next leader, may have read its name.
const GRACE_MS: i64 = 3_600_000;
/// Number of a broker's latest points that a restore reads without omitting any.
const RECENT_POINTS: usize = 4;
/// Maximum time for which a shorter retention waits for the backup. Its purpose may be to free a disk.
const RETENTION_WAIT_MS_MAX: i64 = 300_000;

/// The time for which a shorter retention waits. The next round begins within an interval, and needs some time.
pub fn retention_wait_ms(interval_ms: i64) -> i64 {
    (interval_ms.saturating_mul(3) / 2).min(RETENTION_WAIT_MS_MAX)
}

/// No state before this time is needed any more.
pub fn horizon_ms(window_ms: i64, now_ms: i64) -> i64 {
    now_ms.saturating_sub(window_ms.max(GRACE_MS))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Cluster,
    Settings,
    Cut,
    Point { broker_id: i32, window_ms: i64 },
}

/// An object in the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version {
    pub time_ms: i64,
    pub kind: Kind,
}

impl Version {
    /// Its name in the folder of the backup.
    pub fn name(self) -> String {
        let time = format!("{:013}", self.time_ms);
        match self.kind {
            Kind::Cluster => format!("{HISTORY}cluster/{time}.json"),
            Kind::Settings => format!("{HISTORY}settings/{time}.json"),
            Kind::Cut => format!("{HISTORY}cuts/{time}.json"),
            Kind::Point { broker_id, window_ms } => {
                format!("{HISTORY}points/{time}-{broker_id}-{window_ms}.json")
            }
        }
    }

    fn parse(name: &str) -> Option<Version> {
        let (folder, file) = name.strip_prefix(HISTORY)?.strip_suffix(".json")?.split_once('/')?;
        let mut numbers = file.split('-');
        let time_ms = numbers.next()?.parse().ok()?;
        let kind = match folder {
            "cluster" => Kind::Cluster,
            "settings" => Kind::Settings,
            "cuts" => Kind::Cut,
            "points" => Kind::Point {
                broker_id: numbers.next()?.parse().ok()?,
                window_ms: numbers.next()?.parse().ok()?,
            },
            _ => return None,
        };
        Some(Version { time_ms, kind }).filter(|version| version.name() == name)
    }
}

/// The versions that a backup has.
#[derive(Clone, Debug, Default)]
pub struct Window {
    /// The oldest first.
    versions: Vec<Version>,
}

impl Window {
    /// `names` are those in the folder of the backup. Versions from a clock that was far ahead are ignored.
    pub fn of<'a>(names: impl IntoIterator<Item = &'a str>, now_ms: i64) -> Window {
        let mut versions = Vec::from_iter(names.into_iter().filter_map(Version::parse));
        versions.retain(|version| version.time_ms <= now_ms.saturating_add(GRACE_MS));
        versions.sort();
        Window { versions }
    }

    /// The oldest first.
    pub fn versions(&self, kind: Kind) -> impl DoubleEndedIterator<Item = Version> {
        self.versions.iter().copied().filter(move |version| version.kind == kind)
    }

    /// The version of the topics or the settings that was current at a time.
    pub fn current(&self, kind: Kind, time_ms: i64) -> Option<Version> {
        self.versions(kind).rfind(|version| version.time_ms <= time_ms)
    }

    /// The time of each point, and the window of its writer.
    fn points(&self) -> impl DoubleEndedIterator<Item = (i64, i64)> {
        self.versions.iter().filter_map(|version| match version.kind {
            Kind::Point { window_ms, .. } => Some((version.time_ms, window_ms)),
            _ => None,
        })
    }

    /// The setting of the last round.
    pub fn window_ms(&self) -> Option<i64> {
        self.points().next_back().map(|(_, window_ms)| window_ms)
    }

    /// From the earliest state that is complete, to the last round. A window that was shorter for a while has removed
    /// what a longer one would have now.
    pub fn times(&self) -> Option<RangeInclusive<i64>> {
        let first_ms = self.points().next()?.0.max(self.versions(Kind::Cluster).next()?.time_ms);
        let horizons = self.points().map(|(time_ms, window_ms)| time_ms.saturating_sub(window_ms));
        let earliest_ms = horizons.fold(first_ms, i64::max);
        Some(earliest_ms..=self.points().next_back()?.0.max(earliest_ms))
    }

    /// The points that a restore to a time reads: of each broker the latest ones, and then ever fewer.
    pub fn points_until(&self, time_ms: i64) -> Vec<Version> {
        self.sample(time_ms, |kind| match kind {
            Kind::Point { broker_id, .. } => Some(broker_id),
            _ => None,
        })
    }

    /// The same for cuts.
    pub fn cuts_until(&self, time_ms: i64) -> Vec<Version> {
        self.sample(time_ms, |kind| (kind == Kind::Cut).then_some(0))
    }

    fn sample(&self, time_ms: i64, writer: fn(Kind) -> Option<i32>) -> Vec<Version> {
        let mut counts = BTreeMap::<i32, usize>::new();
        let mut sample = Vec::new();
        for version in self.versions.iter().rev().filter(|version| version.time_ms <= time_ms) {
            let Some(writer) = writer(version.kind) else { continue };
            let count = counts.entry(writer).or_default();
            *count += 1;
            if *count <= RECENT_POINTS || count.is_power_of_two() {
                sample.push(*version);
            }
        }
        sample
    }

    /// The versions that no state since the horizon needs. Such a state may need a point from some rounds before it.
    pub fn expired(&self, horizon_ms: i64) -> Vec<Version> {
        let current = [Kind::Cluster, Kind::Settings].map(|kind| self.current(kind, horizon_ms));
        let has_expired = |version: &Version| match version.kind {
            Kind::Cluster | Kind::Settings => {
                version.time_ms <= horizon_ms && !current.contains(&Some(*version))
            }
            Kind::Cut | Kind::Point { .. } => version.time_ms < horizon_ms.saturating_sub(GRACE_MS),
        };
        self.versions.iter().copied().filter(has_expired).collect()
    }
}

/// The head that was the newest at a time, among the ascending names of a folder. One without a time in its name is older
/// than the others.
pub fn head_at<'a>(names: impl IntoIterator<Item = &'a String>, time_ms: i64) -> Option<&'a String> {
    let heads = names.into_iter().filter(|name| name.ends_with(HEAD));
    heads.take_while(|name| log::time_of(name).is_none_or(|written_ms| written_ms <= time_ms)).last()
}

/// The objects of a folder that are older than a head, and not `needed`. Heads come before their chunks.
pub fn replaced_by<'a>(
    head: &str,
    names: impl IntoIterator<Item = &'a String>,
    needed: &BTreeSet<&String>,
) -> Vec<&'a String> {
    let mut replaced =
        Vec::from_iter(names.into_iter().filter(|name| name.as_str() < head && !needed.contains(name)));
    replaced.sort_by_key(|name| !name.ends_with(HEAD));
    replaced
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: i64 = 3_600_000;

    /// A point in each hour with these windows in hours, and topics in the hours 0 and 2.
    fn window(windows: &[i64]) -> Window {
        let point =
            |(hour, hours): (i64, &i64)| (hour, Kind::Point { broker_id: 1, window_ms: hours * HOUR_MS });
        let all = (0..).zip(windows).map(point).chain([(0, Kind::Cluster), (2, Kind::Cluster)]);
        let names = Vec::from_iter(all.map(|(hour, kind)| Version { time_ms: hour * HOUR_MS, kind }.name()));
        Window::of(
            names.iter().map(String::as_str).chain(["cluster.json", "history/points/x.json"]),
            40 * HOUR_MS,
        )
    }

    #[test]
    fn a_longer_window_does_not_bring_back_what_a_shorter_one_has_removed() {
        assert_eq!(window(&[]).times(), None);
        assert_eq!(window(&[24; 99]).times(), Some(17 * HOUR_MS..=41 * HOUR_MS));
        assert_eq!(window(&[24; 6]).times(), Some(0..=5 * HOUR_MS));
        assert_eq!(window(&[2; 6]).times(), Some(3 * HOUR_MS..=5 * HOUR_MS));
        assert_eq!(window(&[24, 24, 24, 1, 24, 24]).times(), Some(2 * HOUR_MS..=5 * HOUR_MS));
    }

    #[test]
    fn the_topics_at_the_horizon_do_not_expire() {
        let expired = |hour| {
            let expired = window(&[24; 6]).expired(hour * HOUR_MS);
            Vec::from_iter(expired.iter().map(|it| (it.time_ms / HOUR_MS, it.kind == Kind::Cluster)))
        };
        assert_eq!(expired(1), []);
        assert_eq!(expired(3), [(0, true), (0, false), (1, false)]);
    }

    #[test]
    fn a_restore_reads_few_points_and_no_later_one() {
        let hours = window(&[24; 40]).points_until(30 * HOUR_MS).into_iter().map(|it| it.time_ms / HOUR_MS);
        assert_eq!(Vec::from_iter(hours), [30, 29, 28, 27, 23, 15]);
    }

    #[test]
    fn a_head_is_found_by_the_time_in_its_name() {
        let mut names = log::Names::after(&[], 0, klamm_base::Uuid::ONE);
        let old = "0000000000-0000000000-AAAAAAAAAAAAAAAAAAAAAA-0000000009.head".to_owned();
        let all = [old, names.next(log::CHUNK, 5), names.next(HEAD, 10), names.next(HEAD, 20)];
        assert_eq!([9, 10, 25].map(|time_ms| head_at(&all, time_ms)), [0, 2, 3].map(|place| all.get(place)));
        assert_eq!(replaced_by(&all[3], &all, &BTreeSet::from([&all[1]])), [&all[0], &all[2]]);
        assert!(log::have_same_writer(&all[1], &all[3]) && !log::have_same_writer(&all[0], &all[1]));
    }
}
