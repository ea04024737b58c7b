//! Avro's binary encoding, which `klamm_schema` has, with Connect's failures and its limit on the number of
//! values.

use klamm_connect_api::Failure;
use klamm_schema::avro_binary;
pub(super) use klamm_schema::avro_binary::{put_bytes, put_count, put_long};

type PutItem<'a> = &'a mut dyn FnMut(&mut Vec<u8>, usize) -> Result<(), Failure>;

/// Appends an array or a map with `count` items, in one block. `put_item` appends the item with an index.
pub(super) fn put_items(out: &mut Vec<u8>, count: usize, put_item: PutItem<'_>) -> Result<(), Failure> {
    if count > 0 {
        put_count(out, count);
    }
    for index in 0..count {
        put_item(out, index)?;
    }
    // An empty block ends the items.
    out.push(0);
    Ok(())
}

/// The bytes that are not read yet.
pub(super) struct Input<'a> {
    rest: avro_binary::Input<'a>,
    /// Number of values that may still be read. Empty records take no bytes, so a short input could have any
    /// number of them.
    values_left: usize,
}

impl<'a> Input<'a> {
    pub fn new(bytes: &'a [u8]) -> Input<'a> {
        Input { rest: avro_binary::Input(bytes), values_left: crate::logical::values_max(bytes.len()) }
    }

    /// Counts values that are about to be created, and fails if they exceed the limit for this input.
    pub fn count_values(&mut self, count: usize) -> Result<(), Failure> {
        let left = self.values_left.checked_sub(count);
        self.values_left =
            left.ok_or_else(|| Failure::bad_record("the data has more than 8 values for each byte"))?;
        Ok(())
    }

    pub fn take(&mut self, length: usize) -> Result<&'a [u8], Failure> {
        self.rest.take(length).map_err(Failure::bad_record)
    }

    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], Failure> {
        self.rest.array().map_err(Failure::bad_record)
    }

    pub fn long(&mut self) -> Result<i64, Failure> {
        self.rest.long().map_err(Failure::bad_record)
    }

    pub fn int(&mut self) -> Result<i32, Failure> {
        self.rest.int().map_err(Failure::bad_record)
    }

    pub fn bytes(&mut self) -> Result<&'a [u8], Failure> {
        self.rest.bytes().map_err(Failure::bad_record)
    }

    /// Reads the position of one of `count` branches or symbols.
    pub fn position(&mut self, count: usize) -> Result<usize, Failure> {
        self.rest.position(count, "branch or symbol").map_err(Failure::bad_record)
    }

    /// Calls `read_item` for each item of an array or a map.
    pub fn items(
        &mut self,
        read_item: &mut dyn FnMut(&mut Input<'a>) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        loop {
            let count = self.rest.block().map_err(Failure::bad_record)?;
            if count == 0 {
                return Ok(());
            }
            for _ in 0..count {
                read_item(self)?;
            }
        }
    }
}
