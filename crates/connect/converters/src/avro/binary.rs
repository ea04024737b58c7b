//! Numbers, lengths and blocks in Avro's binary encoding.

use klamm_connect_api::Failure;

#[inline]
pub(super) fn put_long(out: &mut Vec<u8>, number: i64) {
    let mut rest = ((number << 1) ^ (number >> 63)).cast_unsigned();
    while rest >= 0x80 {
        out.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}

pub(super) fn put_count(out: &mut Vec<u8>, count: usize) {
    put_long(out, count as i64);
}

pub(super) fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_count(out, bytes.len());
    out.extend_from_slice(bytes);
}

type PutItem<'a> = &'a mut dyn FnMut(&mut Vec<u8>, usize) -> Result<(), Failure>;

/// An array or a map with `count` items, in one block.
pub(super) fn put_items(out: &mut Vec<u8>, count: usize, put_item: PutItem<'_>) -> Result<(), Failure> {
    if count > 0 {
        put_count(out, count);
    }
    for index in 0..count {
        put_item(out, index)?;
    }
    out.push(0);
    Ok(())
}

/// The bytes that are not read yet.
pub(super) struct Input<'a> {
    rest: &'a [u8],
    /// Number of values that may still be read. Empty records take no bytes, so a short input could have any number of them.
    values_left: usize,
}

impl<'a> Input<'a> {
    pub fn new(bytes: &'a [u8]) -> Input<'a> {
        Input { rest: bytes, values_left: crate::logical::values_max(bytes.len()) }
    }

    pub fn count_values(&mut self, count: usize) -> Result<(), Failure> {
        let left = self.values_left.checked_sub(count);
        self.values_left =
            left.ok_or_else(|| Failure::bad_record("the data has more than 8 values for each byte"))?;
        Ok(())
    }

    pub fn take(&mut self, length: usize) -> Result<&'a [u8], Failure> {
        self.rest.split_off(..length).ok_or_else(|| Failure::bad_record("the data ends too early"))
    }

    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], Failure> {
        let mut bytes = [0; N];
        bytes.copy_from_slice(self.take(N)?);
        Ok(bytes)
    }

    pub fn long(&mut self) -> Result<i64, Failure> {
        self.varint(64).map(|bits| (bits >> 1).cast_signed() ^ -(bits & 1).cast_signed())
    }

    /// Bits beyond the 32nd are ignored, as in Java.
    pub fn int(&mut self) -> Result<i32, Failure> {
        self.varint(32).map(|bits| (bits as u32 >> 1).cast_signed() ^ -((bits & 1) as i32))
    }

    fn varint(&mut self, size: u32) -> Result<u64, Failure> {
        let mut bits = 0;
        let mut shift = 0;
        while shift < size {
            let [byte] = self.array()?;
            bits |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(bits);
            }
            shift += 7;
        }
        Err(Failure::bad_record(format!("a number is longer than {size} bits")))
    }

    pub fn bytes(&mut self) -> Result<&'a [u8], Failure> {
        let length =
            usize::try_from(self.long()?).map_err(|_| Failure::bad_record("a length is negative"))?;
        self.take(length)
    }

    /// The position of one of `count` branches or symbols.
    pub fn position(&mut self, count: usize) -> Result<usize, Failure> {
        let number = self.int()?;
        let position = usize::try_from(number).ok().filter(|position| *position < count);
        position
            .ok_or_else(|| Failure::bad_record(format!("there is no branch or symbol at position {number}")))
    }

    /// Calls `read_item` for each item of an array or a map.
    pub fn items(
        &mut self,
        read_item: &mut dyn FnMut(&mut Input<'a>) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        loop {
            let count = self.long()?;
            if count == 0 {
                return Ok(());
            }
            if count < 0 {
                let _size_in_bytes = self.long()?;
            }
            for _ in 0..count.unsigned_abs() {
                read_item(self)?;
            }
        }
    }
}
