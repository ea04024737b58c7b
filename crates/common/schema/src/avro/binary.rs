//! Numbers, lengths and blocks in Avro's binary encoding, and what can be wrong with data.

use crate::budget::{Budget, Exhausted};
use crate::document::DEPTH_MAX;
use crate::fault::SchemaFault;

/// The steps that a value costs in addition to the bytes of its names.
pub(super) const VALUE_STEPS: usize = 8;

/// Nulls and empty records take no bytes, and defaults no input, so a few bytes could stand for any number of them.
pub(super) fn budget_for(input_bytes: usize) -> Budget {
    Budget::new(input_bytes.saturating_mul(256).saturating_add(4 << 20))
}

/// Why data does not fit its schema.
#[derive(Debug, thiserror::Error)]
#[error("{cause}")]
pub struct DataFault {
    /// Fields, keys and positions, the innermost first.
    path: Vec<String>,
    cause: String,
    /// A limit was reached, so trying another branch of a union is useless.
    pub(super) is_final: bool,
}

impl DataFault {
    pub(super) fn new(cause: impl Into<String>) -> DataFault {
        DataFault { path: Vec::new(), cause: cause.into(), is_final: false }
    }

    /// Whether the fault is in a part of the value.
    pub(super) fn is_inner(&self) -> bool {
        !self.path.is_empty()
    }

    pub(super) fn within(mut self, step: impl ToString) -> DataFault {
        self.path.push(step.to_string());
        self
    }
}

impl From<Exhausted> for DataFault {
    fn from(limit: Exhausted) -> DataFault {
        let cause = match limit {
            Exhausted::Depth => format!("the value is nested more than {DEPTH_MAX} levels deep"),
            Exhausted::Steps => "the value expands to more than 4 MiB plus 256 times its size".into(),
        };
        DataFault { is_final: true, ..DataFault::new(cause) }
    }
}

impl From<DataFault> for SchemaFault {
    fn from(mut fault: DataFault) -> SchemaFault {
        if fault.path.is_empty() || fault.is_final {
            return SchemaFault(fault.cause);
        }
        fault.path.reverse();
        SchemaFault(format!("field '{}': {}", fault.path.join("."), fault.cause))
    }
}

#[inline]
pub fn put_long(out: &mut Vec<u8>, number: i64) {
    let mut rest = ((number << 1) ^ (number >> 63)) as u64;
    while rest >= 0x80 {
        out.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}

#[inline]
pub fn put_count(out: &mut Vec<u8>, count: usize) {
    put_long(out, count as i64);
}

#[inline]
pub fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_count(out, bytes.len());
    out.extend_from_slice(bytes);
}

/// The bytes that are not read yet.
pub struct Input<'a>(pub &'a [u8]);

impl<'a> Input<'a> {
    #[inline]
    pub fn take(&mut self, length: usize) -> Result<&'a [u8], DataFault> {
        self.0.split_off(..length).ok_or_else(|| DataFault::new("the data ends too early"))
    }

    #[inline]
    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], DataFault> {
        let mut bytes = [0; N];
        bytes.copy_from_slice(self.take(N)?);
        Ok(bytes)
    }

    pub fn boolean(&mut self) -> Result<bool, DataFault> {
        match self.array()? {
            [byte @ 2..=255] => Err(DataFault::new(format!("{byte} is not a boolean"))),
            [byte] => Ok(byte == 1),
        }
    }

    #[inline]
    pub fn long(&mut self) -> Result<i64, DataFault> {
        let mut bits = 0;
        for shift in (0..64).step_by(7) {
            let [byte] = self.array()?;
            bits |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok((bits >> 1) as i64 ^ -((bits & 1) as i64));
            }
        }
        Err(DataFault::new("a number is longer than 10 bytes"))
    }

    #[inline]
    pub fn int(&mut self) -> Result<i32, DataFault> {
        let number = self.long()?;
        i32::try_from(number).map_err(|_| DataFault::new(format!("{number} is not an int")))
    }

    #[inline]
    pub fn bytes(&mut self) -> Result<&'a [u8], DataFault> {
        let length = self.long()?;
        self.take(usize::try_from(length).map_err(|_| DataFault::new(format!("{length} is not a length")))?)
    }

    /// The position of one of `count` symbols or branches.
    pub fn position(&mut self, count: usize, what: &str) -> Result<usize, DataFault> {
        let number = self.long()?;
        let position = usize::try_from(number).ok().filter(|position| *position < count);
        position.ok_or_else(|| DataFault::new(format!("there is no {what} at position {number}")))
    }

    /// The number of items in the next block of an array or a map, 0 at their end.
    pub fn block(&mut self) -> Result<usize, DataFault> {
        let count = self.long()?;
        if count < 0 {
            let _size_in_bytes = self.long()?;
        }
        Ok(usize::try_from(count.unsigned_abs()).unwrap_or(usize::MAX))
    }
}
