//! A position in all partitions of a topic, and the direction from there. Clients hold it as a text of at most about 12
//! characters per partition, so the console keeps nothing between requests.

use bytes::BytesMut;
use klamm_base::base64;
use klamm_operations::{Fault, Result};
use klamm_records::varint::put_varlong;

use crate::selection::Order;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cursor {
    pub order: Order,
    /// A part of the topic's id.
    pub topic: i32,
    /// One for each partition that the topic had; `None` if it was not selected or had no leader.
    pub marks: Vec<Option<Mark>>,
}

/// A place between two records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mark {
    /// Lower offsets are on one side, this and higher ones on the other.
    pub offset: i64,
    /// The [rank](Order::rank) of the time that reading has reached. With it, the next request knows which partitions to
    /// read first.
    pub time: i64,
}

impl Mark {
    pub fn at(offset: i64) -> Mark {
        Mark { offset, time: i64::MIN }
    }
}

impl Cursor {
    /// A partition that was added later is read from its start.
    pub fn mark(&self, partition: i32) -> Option<Mark> {
        self.marks.get(partition as usize).copied().unwrap_or(Some(Mark::at(0)))
    }

    pub fn reversed(&self) -> Cursor {
        let marks = self.marks.iter().map(|mark| mark.map(|mark| Mark::at(mark.offset)));
        Cursor { order: self.order.reversed(), topic: self.topic, marks: marks.collect() }
    }

    /// Each number is stored as its difference from that of the previous partition.
    pub fn to_text(&self) -> String {
        let mut bytes = BytesMut::new();
        let mut last = Mark::at(0);
        put_varlong(&mut bytes, i64::from(self.order == Order::Newest));
        put_varlong(&mut bytes, self.topic.into());
        for mark in self.marks.iter().map(|mark| mark.unwrap_or(Mark::at(-1))) {
            put_varlong(&mut bytes, mark.offset.wrapping_sub(last.offset));
            put_varlong(&mut bytes, mark.time.wrapping_sub(last.time));
            last = mark;
        }
        base64::encode_url(&bytes)
    }

    pub fn parse(text: &str) -> Result<Cursor> {
        let invalid = || Fault::invalid("the cursor is invalid").with_remedy("Begin again without a cursor.");
        let bytes = base64::decode_url(text).ok_or_else(invalid)?;
        let numbers: Vec<i64> = bytes.split_inclusive(|byte| *byte < 0x80).map(varlong).collect();
        let ([[is_newest, topic], differences @ ..], []) = numbers.as_chunks::<2>() else {
            return Err(invalid());
        };
        let marks = differences.iter().scan(Mark::at(0), |last, [offset, time]| {
            *last = Mark { offset: last.offset.wrapping_add(*offset), time: last.time.wrapping_add(*time) };
            Some((last.offset >= 0).then_some(*last))
        });
        let order = if *is_newest == 1 { Order::Newest } else { Order::Oldest };
        Ok(Cursor { order, topic: *topic as i32, marks: marks.collect() })
    }
}

fn varlong(bytes: &[u8]) -> i64 {
    let zigzag = bytes.iter().rfold(0, |number: u64, byte| (number << 7) | u64::from(byte & 0x7f));
    (zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_is_read_back() {
        let marks = vec![Some(Mark { offset: i64::MAX, time: -1_790_000_000_000 }), None, Some(Mark::at(0))];
        let cursor = Cursor { order: Order::Newest, topic: -5, marks };
        assert_eq!(Cursor::parse(&cursor.to_text()), Ok(cursor.clone()));
        assert_eq!(Cursor::parse(&cursor.reversed().to_text()), Ok(cursor.reversed()));
        assert_eq!((cursor.mark(1), cursor.mark(3)), (None, Some(Mark::at(0))));
        assert!(["", "AA", "a b"].iter().all(|text| Cursor::parse(text).is_err()));
    }
}
