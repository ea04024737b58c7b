//! Counts records, and prints their throughput, with and without the time for joining the group.

use std::fmt;
use std::io::{self, Write};

use klamm_tool_base::command_line::environment::wall_clock_ms;

use super::options::Measurement;
use klamm_time::{DatePattern, Zone};

const JOIN_COLUMNS: &str = "rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec";

pub struct Progress<'a> {
    date_format: &'a DatePattern,
    interval_ms: i64,
    is_detailed: bool,
    has_header: bool,
    started_ms: i64,
    total: Count,
    /// When the last interval ended, and the counts then.
    reported_ms: i64,
    reported: Count,
    /// When the member began to join.
    joining_ms: i64,
    /// Time for joining, in all and in this interval.
    join_time_ms: i64,
    interval_join_time_ms: i64,
}

#[derive(Clone, Copy, Default)]
pub struct Count {
    pub records: u64,
    pub bytes: u64,
}

impl Count {
    pub fn mib(self) -> f64 {
        self.bytes as f64 / f64::from(1 << 20)
    }
}

/// A number with four digits after the point, as Java prints it.
pub struct Fixed(pub f64);

impl fmt::Display for Fixed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            number if number.is_infinite() => f.write_str("Infinity"),
            number => write!(f, "{number:.4}"),
        }
    }
}

pub fn per_second(count: f64, ms: i64) -> Fixed {
    Fixed(count / (ms as f64 / 1000.0))
}

impl Progress<'_> {
    pub fn new(test: &Measurement) -> Progress<'_> {
        let now_ms = wall_clock_ms();
        Progress {
            date_format: &test.date_format,
            interval_ms: test.interval_ms,
            is_detailed: test.is_detailed,
            has_header: test.has_header,
            started_ms: now_ms,
            total: Count::default(),
            reported_ms: now_ms,
            reported: Count::default(),
            joining_ms: now_ms,
            join_time_ms: 0,
            interval_join_time_ms: 0,
        }
    }

    pub fn records(&self) -> u64 {
        self.total.records
    }

    /// The member has lost its last partition.
    pub fn joining(&mut self, now_ms: i64) {
        self.joining_ms = now_ms;
    }

    /// The member has its first partition.
    pub fn joined(&mut self, now_ms: i64) {
        self.join_time_ms += now_ms - self.joining_ms;
        self.interval_join_time_ms += now_ms - self.joining_ms;
    }

    pub fn print_header(&self, out: &mut dyn Write) -> io::Result<()> {
        let times = if self.is_detailed { "time, threadId" } else { "start.time, end.time" };
        match self.has_header {
            true => writeln!(
                out,
                "{times}, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, {JOIN_COLUMNS}"
            ),
            false => Ok(()),
        }
    }

    /// Adds a record; `now_ms` is the time of its poll.
    pub fn add(&mut self, bytes: usize, now_ms: i64, out: &mut dyn Write) -> io::Result<()> {
        self.total.records += 1;
        self.total.bytes += bytes as u64;
        if now_ms - self.reported_ms < self.interval_ms {
            return Ok(());
        }
        if self.is_detailed {
            self.print_interval(now_ms, out)?;
        }
        self.interval_join_time_ms = 0;
        self.reported_ms = now_ms;
        self.reported = self.total;
        Ok(())
    }

    fn print_interval(&self, now_ms: i64, out: &mut dyn Write) -> io::Result<()> {
        let elapsed_ms = now_ms - self.reported_ms;
        let mib = self.total.mib() - self.reported.mib();
        let records = (self.total.records - self.reported.records) as f64;
        let fetch_ms = elapsed_ms - self.interval_join_time_ms;
        let fetched = |count| if fetch_ms <= 0 { Fixed(0.0) } else { per_second(count, fetch_ms) };
        writeln!(
            out,
            "{}, 0, {}, {}, {}, {}, {}, {fetch_ms}, {}, {}",
            Zone::system().format(self.date_format, now_ms),
            Fixed(self.total.mib()),
            per_second(mib, elapsed_ms),
            self.total.records,
            per_second(records, elapsed_ms),
            self.interval_join_time_ms,
            fetched(mib),
            fetched(records)
        )
    }

    /// Prints the summary, unless each interval was printed.
    pub fn print_total(&self, out: &mut dyn Write) -> io::Result<()> {
        if self.is_detailed {
            return Ok(());
        }
        let ended_ms = wall_clock_ms();
        let elapsed_ms = ended_ms - self.started_ms;
        let fetch_ms = elapsed_ms - self.join_time_ms;
        let mib = self.total.mib();
        let records = self.total.records as f64;
        writeln!(
            out,
            "{}, {}, {}, {}, {}, {}, {}, {fetch_ms}, {}, {}",
            Zone::system().format(self.date_format, self.started_ms),
            Zone::system().format(self.date_format, ended_ms),
            Fixed(mib),
            per_second(mib, elapsed_ms),
            self.total.records,
            per_second(records, elapsed_ms),
            self.join_time_ms,
            per_second(mib, fetch_ms),
            per_second(records, fetch_ms)
        )
    }
}
