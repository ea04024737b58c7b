//! The transactions up to a point of the binary log.

use std::collections::BTreeMap;
use std::fmt;

use super::intervals::Intervals;
use super::{Gtid, Origin};

/// The last transaction of one of MariaDB's replication domains. It stands for all earlier ones too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Latest {
    server_id: u32,
    number: u64,
}

/// A GTID set of MySQL, or a GTID position of MariaDB.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GtidSet {
    origins: BTreeMap<Origin, Intervals>,
    domains: BTreeMap<u32, Latest>,
}

impl GtidSet {
    /// Reads `uuid:1-5:7:tag:1-2,uuid:1` or `0-1-5,1-2-9`.
    pub fn parse(text: &str) -> Option<GtidSet> {
        let mut set = GtidSet::default();
        for part in text.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            match part.split_once(':') {
                Some((uuid, numbers)) => set.parse_origin(uuid, numbers)?,
                None => set.parse_domain(part)?,
            }
        }
        Some(set)
    }

    fn parse_origin(&mut self, uuid: &str, numbers: &str) -> Option<()> {
        let digits = uuid.replace('-', "");
        if digits.len() != 32 {
            return None;
        }
        let mut origin = Origin { uuid: u128::from_str_radix(&digits, 16).ok()?, tag: String::new() };
        for item in numbers.split(':') {
            let is_tag = item.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_');
            if is_tag {
                origin.tag = item.to_ascii_lowercase();
                continue;
            }
            let (first, last) = item.split_once('-').unwrap_or((item, item));
            self.add_interval(origin.clone(), first.parse().ok()?, last.parse().ok()?)?;
        }
        Some(())
    }

    fn parse_domain(&mut self, text: &str) -> Option<()> {
        let (domain, rest) = text.split_once('-')?;
        let (server_id, number) = rest.split_once('-')?;
        let latest = Latest { server_id: server_id.parse().ok()?, number: number.parse().ok()? };
        let known = self.domains.entry(domain.parse().ok()?).or_insert(latest);
        if known.number < latest.number {
            *known = latest;
        }
        Some(())
    }

    /// Returns `None` if MySQL allows no such interval.
    pub fn add_interval(&mut self, origin: Origin, first: u64, last: u64) -> Option<()> {
        let is_valid = 0 < first && first <= last && last < u64::MAX;
        is_valid.then(|| self.origins.entry(origin).or_default().add(first, last))
    }

    pub fn add(&mut self, gtid: &Gtid) {
        match *gtid {
            Gtid::MySql { ref origin, number } => {
                self.origins.entry(origin.clone()).or_default().add(number, number)
            }
            Gtid::MariaDb { domain, server_id, number } => {
                self.domains.insert(domain, Latest { server_id, number });
            }
        }
    }

    /// Adds the transactions of another set of MySQL.
    pub fn extend(&mut self, other: &GtidSet) {
        for (origin, intervals) in other.origins() {
            let known = self.origins.entry(origin.clone()).or_default();
            for &(first, last) in intervals {
                known.add(first, last);
            }
        }
    }

    /// Whether each transaction of `other` is in this set.
    pub fn contains(&self, other: &GtidSet) -> bool {
        let has_origins = other.origins.iter().all(|(origin, intervals)| {
            self.origins.get(origin).is_some_and(|known| known.contains(intervals))
        });
        let has_domains = other.domains.iter().all(|(domain, latest)| {
            self.domains.get(domain).is_some_and(|known| known.number >= latest.number)
        });
        has_origins && has_domains
    }

    /// The part whose sources, as in [`Gtid::source`], are accepted.
    pub fn filtered(&self, accepts: impl Fn(&str) -> bool) -> GtidSet {
        let mut set = self.clone();
        set.origins.retain(|origin, _| accepts(&origin.uuid_text()));
        set.domains.retain(|domain, latest| accepts(&format!("{domain}-{}", latest.server_id)));
        set
    }

    /// The origins of MySQL, with the first and the last number of each interval.
    pub fn origins(&self) -> impl Iterator<Item = (&Origin, &[(u64, u64)])> {
        self.origins.iter().map(|(origin, intervals)| (origin, intervals.pairs()))
    }
}

impl fmt::Display for GtidSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut separator = "";
        for (origin, intervals) in self.origins() {
            write!(f, "{separator}{origin}")?;
            for (first, last) in intervals {
                write!(f, ":{first}-{last}")?;
            }
            separator = ",";
        }
        for (domain, latest) in &self.domains {
            write!(f, "{separator}{domain}-{}-{}", latest.server_id, latest.number)?;
            separator = ",";
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const UUID: &str = "0e11fa47-0000-11e1-9e33-c80aa9420001";

    fn parse(text: &str) -> Option<GtidSet> {
        GtidSet::parse(&text.replace('U', UUID))
    }

    #[test]
    fn intervals_are_merged_and_tags_stay_apart() {
        let set = parse("U:7:1-3:batch:4,\nU:4-5:9-12:8").unwrap();
        assert_eq!(set.to_string().replace(UUID, "U"), "U:1-5:7-12,U:batch:4-4");
        assert!(set.contains(&parse("U:2-5:12").unwrap()));
        for other in ["U:5-7", "U:13", "U:batch:3", "0-1-1"] {
            assert!(!set.contains(&parse(other).unwrap()), "{other}");
        }
    }

    #[test]
    fn a_domain_continues_on_another_server() {
        let set = parse("0-2-9,1-1-3,0-1-5").unwrap();
        assert_eq!(set.to_string(), "0-2-9,1-1-3");
        assert!(set.contains(&parse("0-1-5").unwrap()));
        assert!(!set.contains(&parse("1-1-4").unwrap()));
    }

    #[test]
    fn other_texts_are_refused() {
        for text in ["U", "U:", "U:0", "U:5-3", "abc:1", "0-1", "0-1-x"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
