//! What is wrong with the files, reported after the last one (Kafka: `TimeIndexDumpErrors`, and two maps in `main`).

use std::collections::BTreeMap;
use std::io::{self, Write};

use klamm_java::JavaHashMap;

use super::path::FilePath;

/// The kinds of mismatches between two numbers, in the order of the report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Finding {
    /// An entry of the offset index points to a batch with another last offset.
    IndexOffset,
    /// An entry of the time index has another timestamp than its batch.
    Timestamp,
    /// An entry of the time index does not have a larger timestamp than the one before.
    TimeOrder,
    /// The offset in an entry of the time index is not the last one of a batch.
    MissingOffset,
    /// A record does not have the offset after the one before.
    Gap,
}

impl Finding {
    const ALL: [Finding; 5] =
        [Finding::IndexOffset, Finding::Timestamp, Finding::TimeOrder, Finding::MissingOffset, Finding::Gap];

    fn title(self) -> &'static str {
        match self {
            Finding::IndexOffset => "Mismatches in :",
            Finding::Timestamp => "Found timestamp mismatch in :",
            Finding::TimeOrder => "Found out of order timestamp in :",
            Finding::MissingOffset => "The following indexed offsets are not found in :",
            Finding::Gap => "Non-consecutive offsets in ",
        }
    }

    fn line(self, first: i64, second: i64) -> String {
        match self {
            Finding::IndexOffset => format!("  Index offset: {first}, log offset: {second}"),
            Finding::Timestamp => format!("  Index timestamp: {first}, log timestamp: {second}"),
            Finding::TimeOrder => {
                format!("  Index timestamp: {first}, Previously indexed timestamp: {second}")
            }
            Finding::MissingOffset => format!("Indexed offset: {first}, found log offset: {second}"),
            Finding::Gap => format!("  {first} is followed by {second}"),
        }
    }

    /// Kafka collects some pairs in a map, which has one value for a key.
    fn order(self, pairs: &[(i64, i64)]) -> Vec<(i64, i64)> {
        let sorted = || pairs.iter().copied().collect::<BTreeMap<i64, i64>>().into_iter();
        match self {
            Finding::IndexOffset => sorted().rev().collect(),
            Finding::Gap => sorted().collect(),
            _ => pairs.to_vec(),
        }
    }
}

/// The findings of all files.
#[derive(Debug, Default)]
pub struct Findings([JavaHashMap<String, Vec<(i64, i64)>>; Finding::ALL.len()]);

impl Findings {
    pub fn add(&mut self, finding: Finding, file: &FilePath, first: i64, second: i64) {
        let files = &mut self.0[finding as usize];
        let path = file.absolute();
        match files.get_mut(&path) {
            Some(pairs) => pairs.push((first, second)),
            None => files.insert(path, vec![(first, second)]),
        }
    }

    pub fn print(&self, err: &mut dyn Write) -> io::Result<()> {
        for (finding, files) in Finding::ALL.into_iter().zip(&self.0) {
            for (path, pairs) in files.iter() {
                writeln!(err, "{}{path}", finding.title())?;
                for (first, second) in finding.order(pairs) {
                    writeln!(err, "{}", finding.line(first, second))?;
                }
            }
        }
        Ok(())
    }
}
