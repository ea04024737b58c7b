//! Which records of a topic a user asks for, and how they are shown.

use std::collections::BTreeSet;

use klamm_operations::{Fault, Result};
use schemars::JsonSchema;
use serde::Deserialize;

use super::content::decode::{FormatChoice, Formats};
use super::content::encode::Encoding;

#[derive(Clone, Debug, Default, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Selection {
    /// The topic.
    pub name: String,
    /// Such as `0,2,5-7`. Default: all.
    pub partitions: Option<String>,
    /// The direction of reading, and its start unless `offset` or `time` is set.
    #[serde(default)]
    pub order: Order,
    /// Begins with the record at this offset of each partition.
    pub offset: Option<i64>,
    /// Begins at this time, in ms since 1970.
    pub time: Option<i64>,
    /// Each partition ends before its first record with this time or a later one.
    pub until: Option<i64>,
    /// Continues from an earlier response. The other parameters must be the same as then.
    pub cursor: Option<String>,
    /// Selects only records with exactly this key. The partitions to which it hashes are read first.
    pub key: Option<String>,
    #[serde(default)]
    pub key_encoding: Encoding,
    /// Selects only records that match this filter, such as `timeout -key:test value.amount>100`.
    pub filter: Option<String>,
    /// Hides aborted and open transactions.
    #[serde(default)]
    pub committed: bool,
    #[serde(default)]
    pub key_format: FormatChoice,
    #[serde(default)]
    pub value_format: FormatChoice,
    /// Fields that are shown on their own, such as `value.total,header.source`.
    pub columns: Option<String>,
    /// Maximum number of records. For a page 50 by default and at most 500; for a download all by default.
    pub limit: Option<usize>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "RecordOrder")]
pub enum Order {
    #[default]
    Newest,
    Oldest,
}

impl Order {
    #[must_use]
    pub fn reversed(self) -> Order {
        if self == Order::Newest { Order::Oldest } else { Order::Newest }
    }

    /// Maps offsets or times to numbers that ascend while reading.
    pub(super) fn rank(self, number: i64) -> i64 {
        if self == Order::Newest { number.saturating_neg() } else { number }
    }
}

impl Selection {
    pub fn formats(&self) -> Formats {
        Formats { key: self.key_format, value: self.value_format }
    }

    /// The selected partitions of a topic that has `count`.
    pub(super) fn partitions_of(&self, count: i32) -> Result<BTreeSet<i32>> {
        let list = self.partitions.as_deref().unwrap_or_default().split(',').map(str::trim);
        let mut selected = BTreeSet::new();
        for item in list.filter(|item| !item.is_empty()) {
            let (first, last) = range_of(item).ok_or_else(|| {
                Fault::invalid(format!("`{item}` is not a partition"))
                    .with_remedy("Write partitions like this: 0,2,5-7")
            })?;
            if last >= count {
                return Err(Fault::not_found(format!("topic {} has no partition {last}", self.name))
                    .with_remedy(format!("Its partitions are 0 to {}.", count - 1)));
            }
            selected.extend(first..=last);
        }
        Ok(if selected.is_empty() { (0..count).collect() } else { selected })
    }
}

fn range_of(text: &str) -> Option<(i32, i32)> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let first = first.trim().parse().ok()?;
    let last = last.trim().parse().ok()?;
    (first <= last).then_some((first, last))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partitions_are_lists_of_ranges() {
        let of = |text: &str| {
            let selection = Selection { partitions: Some(text.into()), ..Selection::default() };
            selection.partitions_of(4).map(Vec::from_iter).ok()
        };
        assert_eq!(of(" 3, 0 - 1,1,"), Some(vec![0, 1, 3]));
        assert_eq!(of(""), Some(vec![0, 1, 2, 3]));
        assert_eq!(["4", "-1", "2-1", "x", "0-2000000000"].map(of), [const { None }; 5]);
    }
}
