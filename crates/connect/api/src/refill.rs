//! The headers with which a source of change events lets a sink remove rows without emptying its table.
//!
//! From the event with the beginning of a *refill* to the one with its end, each row that the table has at the end is in
//! at least one event. So a sink can remove all other rows then. The marks are on ordinary events, which are also right
//! for a consumer that ignores them. On a truncate event, the beginning replaces the truncation.

use crate::data::{Schema, SchemaAndValue, Type};
use crate::record::{Header, Record};

const HEADER: &str = "__klamm.refill";

/// The number is the same for both marks of a refill.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefillMark {
    Begin(u64),
    End(u64),
}

impl RefillMark {
    /// The mark of a record, if it has a valid one.
    pub fn of(record: &Record) -> Option<RefillMark> {
        let header = record.headers.iter().find(|header| *header.key == *HEADER)?;
        match header.value.value.as_str()?.split_once(' ')? {
            ("begin", id) => id.parse().ok().map(RefillMark::Begin),
            ("end", id) => id.parse().ok().map(RefillMark::End),
            _ => None,
        }
    }

    pub fn add_to(self, record: &mut Record) {
        let text = match self {
            RefillMark::Begin(id) => format!("begin {id}"),
            RefillMark::End(id) => format!("end {id}"),
        };
        let value = SchemaAndValue::new(&Schema::required(Type::String), text);
        record.headers.push(Header { key: HEADER.into(), value });
    }
}
