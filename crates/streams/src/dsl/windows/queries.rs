//! Queries of the stores of windows and sessions.

use std::io;
use std::ops::{Bound, RangeBounds};

use klamm_streams_task::plan::Layout;
use klamm_streams_task::storage::Direction;

use super::keys::{SessionLayout, Span, WindowLayout, session_owner, sessions_since, time_at};
use crate::data::{Data, Session, Windowed};
use crate::error::{Error, ErrorKind};
use crate::query::{Answer, QueryError, Reader, Snapshot};

/// Values with their keys.
type Entries<K, V> = Result<Answer<Vec<(K, V)>>, QueryError>;

/// The first time in a range that is not negative, and the first time after the range.
fn limits(times: &impl RangeBounds<i64>) -> (u64, u64) {
    let at = |time: i64| time.max(0).unsigned_abs();
    let after = |time: i64| if time < 0 { 0 } else { at(time) + 1 };
    let first = match times.start_bound() {
        Bound::Included(&time) => at(time),
        Bound::Excluded(&time) => after(time),
        Bound::Unbounded => 0,
    };
    let end = match times.end_bound() {
        Bound::Included(&time) => after(time),
        Bound::Excluded(&time) => at(time),
        Bound::Unbounded => after(i64::MAX),
    };
    (first, end)
}

/// The starts of the windows in which any key has a value. It seeks once for each of them.
fn starts(snapshot: &Snapshot<'_>, (first, end): (u64, u64)) -> io::Result<Vec<i64>> {
    let Snapshot { view, expired_before, .. } = *snapshot;
    let mut next = first.max(expired_before.unwrap_or(0).max(0).unsigned_abs());
    let mut starts = Vec::new();
    while next < end {
        let from = next.to_be_bytes();
        let until = end.to_be_bytes();
        let mut found = None;
        view.scan((Bound::Included(&from), Bound::Excluded(&until)), Direction::Ascending, &mut |key, _| {
            found = Some(time_at(key));
            false
        })?;
        let Some(start) = found else { break };
        starts.push(start);
        next = start.unsigned_abs() + 1;
    }
    Ok(starts)
}

impl<K: Data, V: Data> Reader<K, V> {
    /// A table can also have such keys without windows, for example after `to_table`.
    fn require_layout(&self, layouts: &[&dyn Layout], operator: &str) -> Result<(), QueryError> {
        let store = self.application.store(self.store.id);
        if layouts.iter().any(|layout| layout.name() == store.layout.name()) {
            return Ok(());
        }
        let problem = format!("store {} is not that of an aggregation after Stream::{operator}", store.name);
        Err(QueryError::Failed(Error::new(ErrorKind::Usage, problem)))
    }
}

impl<K: Data, V: Data> Reader<Windowed<K>, V> {
    /// The windows of a key that start in a range of times in ms, the earliest first. Open windows are included, and closed ones
    /// within the [retention](crate::Store::retention).
    ///
    /// ```
    /// use std::time::Duration;
    /// use klamm_streams::{Builder, Store, TestDriver, Topic, Windowed, Windows};
    ///
    /// const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// const PER_MINUTE: Store<Windowed<String>, i64> = Store::new("per-minute").retention(Duration::from_hours(1));
    ///
    /// let app = Builder::new();
    /// app.stream(&CLICKS).window(Windows::tumbling(Duration::from_mins(1))).count(&PER_MINUTE);
    ///
    /// let mut driver = TestDriver::new(app.build()?);
    /// driver.send_at(&CLICKS, "home", (), 1_000)?;
    /// driver.send_at(&CLICKS, "home", (), 61_000)?;
    /// let windows = driver.read(&PER_MINUTE)?.windows_of(&"home".to_owned(), 60_000..)?.value;
    /// assert_eq!(windows, [(Windowed { key: "home".to_owned(), start_ms: 60_000 }, 1)]);
    /// # Ok::<(), klamm_streams::BoxError>(())
    /// ```
    pub fn windows_of(&self, key: &K, starts_ms: impl RangeBounds<i64>) -> Entries<Windowed<K>, V> {
        self.require_layout(&[&WindowLayout], "window")?;
        let window = |start_ms| Windowed { key: key.clone(), start_ms };
        let owner = self.encode(&self.store.keys, &window(0))?.split_off(8);
        let answer = self.in_partition_of(&window(0), &|snapshot| {
            let starts = starts(snapshot, limits(&starts_ms))?.into_iter();
            starts
                .filter_map(|start| snapshot.get(&[&start.to_be_bytes()[..], &owner].concat()).transpose())
                .collect()
        })?;
        Ok(answer
            .map(|found| found.into_iter().map(|(local, value)| (window(time_at(&local)), value)).collect()))
    }

    /// The first `limit` windows of this instance, of all keys, that start in a range of times in ms. They are ordered by their
    /// start, and then by the bytes of their key.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use klamm_streams::{Builder, Store, TestDriver, Topic, Windowed, Windows};
    /// const PER_MINUTE: Store<Windowed<String>, i64> = Store::new("per-minute");
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).window(Windows::tumbling(Duration::from_mins(1))).count(&PER_MINUTE);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send_at(&CLICKS, "home", (), 61_000)?;
    /// driver.send_at(&CLICKS, "shop", (), 62_000)?;
    /// assert_eq!(driver.read(&PER_MINUTE)?.windows(60_000..120_000, 100)?.value.len(), 2);
    /// # Ok::<(), klamm_streams::BoxError>(())
    /// ```
    pub fn windows(&self, starts_ms: impl RangeBounds<i64>, limit: usize) -> Entries<Windowed<K>, V> {
        self.require_layout(&[&WindowLayout], "window")?;
        let (first, end) = limits(&starts_ms);
        self.in_all_partitions(
            (Bound::Included(&first.to_be_bytes()), Bound::Excluded(&end.to_be_bytes())),
            limit,
        )
    }
}

impl<K: Data, V: Data> Reader<Session<K>, V> {
    /// The sessions of a key, the earliest first. Open sessions are included, and closed ones within the
    /// [retention](crate::Store::retention).
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use klamm_streams::{Builder, Session, Sessions, Store, TestDriver, Topic};
    /// const VISITS: Store<Session<String>, i64> = Store::new("visits");
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).sessions(Sessions::gap(Duration::from_mins(30))).count(&VISITS);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send_at(&CLICKS, "ada", (), 1_000)?;
    /// driver.send_at(&CLICKS, "ada", (), 9_000)?;
    /// let visits = driver.read(&VISITS)?.sessions_of(&"ada".to_owned())?.value;
    /// assert_eq!(visits, [(Session { key: "ada".to_owned(), start_ms: 1_000, end_ms: 9_000 }, 2)]);
    /// # Ok::<(), klamm_streams::BoxError>(())
    /// ```
    pub fn sessions_of(&self, key: &K) -> Entries<Session<K>, V> {
        let layouts = [false, true].map(|has_index| SessionLayout { has_index });
        self.require_layout(&[&layouts[0], &layouts[1]], "sessions")?;
        let session = |span: Span| Session { key: key.clone(), start_ms: span.start, end_ms: span.end };
        let any = session(Span { end: 0, start: 0 });
        let [first, last] = sessions_since(session_owner(&self.encode(&self.store.keys, &any)?), 0);
        let range = (Bound::Included(&first[..]), Bound::Included(&last[..]));
        let answer = self.in_partition_of(&any, &|snapshot| snapshot.scan(range, usize::MAX))?;
        Ok(answer.map(|found| {
            found.into_iter().map(|(local, value)| (session(Span::of(&local)), value)).collect()
        }))
    }
}
