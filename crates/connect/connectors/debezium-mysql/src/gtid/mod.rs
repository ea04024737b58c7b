//! Global transaction identifiers, which name a transaction on a primary and on all its replicas.

mod intervals;
mod set;

use std::fmt;

pub use set::GtidSet;

/// Where a transaction of MySQL was first committed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Origin {
    pub uuid: u128,
    /// Empty unless the session has set a tag, which is possible since MySQL 8.3.
    pub tag: String,
}

impl Origin {
    pub fn uuid_text(&self) -> String {
        let mut text = format!("{:032x}", self.uuid);
        for index in [20, 16, 12, 8] {
            text.insert(index, '-');
        }
        text
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.uuid_text())?;
        if !self.tag.is_empty() {
            write!(f, ":{}", self.tag)?;
        }
        Ok(())
    }
}

/// The identifier of one transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Gtid {
    MySql { origin: Origin, number: u64 },
    MariaDb { domain: u32, server_id: u32, number: u64 },
}

impl Gtid {
    /// The text that `gtid.source.includes` and `gtid.source.excludes` are matched against.
    pub fn source(&self) -> String {
        match self {
            Gtid::MySql { origin, .. } => origin.uuid_text(),
            Gtid::MariaDb { domain, server_id, .. } => format!("{domain}-{server_id}"),
        }
    }
}

impl fmt::Display for Gtid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Gtid::MySql { origin, number } => write!(f, "{origin}:{number}"),
            Gtid::MariaDb { domain, server_id, number } => write!(f, "{domain}-{server_id}-{number}"),
        }
    }
}
