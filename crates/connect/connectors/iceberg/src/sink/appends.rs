//! Rows that wait for their files, by the partitions of the table.

use std::collections::HashMap;
use std::rc::Rc;

use futures::{StreamExt, TryStreamExt, stream};
use iceberg::spec::SchemaRef;
use klamm_connect_api::Failure;

use crate::files::REQUESTS_AT_ONCE;
use crate::rows::Partitioner;
use crate::table::{NewFile, Output, Table};

/// The memory of a partition without its cells.
const PARTITION_BYTES: usize = 160;
/// The rows of a partition are in pieces of at most this size, unless a single one is larger. So memory that one partition
/// frees fits the next one, and none is reserved that is not needed.
const PIECE_BYTES_MAX: usize = 64 << 10;

/// The memory of Parquet's encoders for each column of an open file.
const COLUMN_BYTES: usize = 40 << 10;

#[derive(Default)]
struct Rows {
    pieces: Vec<Vec<u8>>,
    bytes: usize,
}

#[derive(Default)]
pub struct Appends {
    partitions: HashMap<Vec<u8>, Rows>,
    bytes: usize,
}

impl Appends {
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    #[inline]
    pub fn push(&mut self, partition: &[u8], row: &[u8]) {
        let rows = match self.partitions.get_mut(partition) {
            Some(rows) => rows,
            None => {
                let bytes = PARTITION_BYTES + partition.len();
                self.bytes += bytes;
                self.partitions.entry(partition.to_vec()).or_insert(Rows { pieces: Vec::new(), bytes })
            }
        };
        if let Some(piece) =
            rows.pieces.last_mut().filter(|piece| piece.capacity() - piece.len() >= row.len())
        {
            return piece.extend_from_slice(row);
        }
        let mut piece = Vec::with_capacity((rows.bytes / 4).min(PIECE_BYTES_MAX).max(row.len()));
        piece.extend_from_slice(row);
        let bytes = piece.capacity() + 2 * size_of::<Vec<u8>>();
        rows.pieces.push(piece);
        rows.bytes += bytes;
        self.bytes += bytes;
    }

    /// Removes the largest partitions, until at most this memory is left.
    pub fn take_largest(&mut self, bytes_left: usize) -> Vec<(Vec<u8>, Vec<Vec<u8>>)> {
        let mut all: Vec<(Vec<u8>, Rows)> = self.partitions.drain().collect();
        all.sort_unstable_by_key(|(_, rows)| rows.bytes);
        let mut taken = Vec::new();
        while let Some((partition, rows)) = all.pop_if(|_| self.bytes > bytes_left) {
            self.bytes -= rows.bytes;
            taken.push((partition, rows.pieces));
        }
        self.partitions.extend(all);
        taken
    }
}

/// Writes the rows of each partition to files. A piece has the cells of one or more rows, and is freed once it is encoded.
///
/// # Errors
/// The store has failed.
pub async fn upload(
    table: &Table,
    schema: &SchemaRef,
    partitioner: &Partitioner,
    partitions: Vec<(Vec<u8>, Vec<Vec<u8>>)>,
) -> Result<Vec<Rc<NewFile>>, Failure> {
    let write = async |(partition, pieces): (Vec<u8>, Vec<Vec<u8>>)| {
        let mut output =
            Output::new(table, schema.clone(), partitioner.spec.spec_id(), partitioner.values(&partition));
        for piece in pieces {
            output.write(&piece).await?;
        }
        output.finish().await
    };
    let writer_bytes = COLUMN_BYTES * schema.field_id_to_fields().len().max(1);
    let at_once = (table.lake.options.buffer_bytes / 8 / writer_bytes).clamp(1, REQUESTS_AT_ONCE);
    stream::iter(partitions).map(write).buffer_unordered(at_once).try_concat().await
}
