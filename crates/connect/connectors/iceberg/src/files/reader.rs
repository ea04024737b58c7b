//! Reads the rows of a Parquet file, one row group at a time.

use std::ops::Range;
use std::sync::Arc;

use futures::{StreamExt, TryStreamExt, stream};
use iceberg::spec::NestedFieldRef;
use klamm_connect_api::{Bytes, Failure};
use parquet::DecodeResult;
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ArrowReaderOptions, RowSelection};
use parquet::arrow::push_decoder::{ParquetPushDecoder, ParquetPushDecoderBuilder};
use parquet::errors::ParquetError;
use parquet::file::metadata::{PageIndexPolicy, ParquetMetaData, ParquetMetaDataPushDecoder};
use roaring::RoaringTreemap;

use super::guard::guarded;
use super::storage::{REQUESTS_AT_ONCE, Storage};
use crate::rows::{Fallbacks, Source};

/// The first request reads this much of the file's end, which is all of a small file.
const TAIL_BYTES: u64 = 256 << 10;
/// The size of the rows that are decoded at once.
const BATCH_BYTES: u64 = 1 << 20;
const BATCH_ROWS_MAX: u64 = 4096;

/// The parts of a file, from the store or from its end in memory.
struct Input<'a> {
    storage: &'a Storage,
    path: &'a str,
    tail_start: u64,
    tail: Bytes,
}

impl Input<'_> {
    fn damaged(&self, error: impl std::fmt::Display) -> Failure {
        Failure::fatal(format!("cannot read {} as a Parquet file of its table: {error}", self.path))
    }

    fn parse<T>(&self, call: impl FnOnce() -> Result<T, ParquetError>) -> Result<T, Failure> {
        guarded(call).map_err(|error| self.damaged(error))
    }

    async fn read(&self, ranges: &[Range<u64>]) -> Result<Vec<Bytes>, Failure> {
        let read = async |range: &Range<u64>| {
            let in_tail = range.start.checked_sub(self.tail_start).and_then(|start| {
                self.tail.get(start as usize..range.end.checked_sub(self.tail_start)? as usize)
            });
            match in_tail {
                Some(bytes) => Ok(self.tail.slice_ref(bytes)),
                None => self.storage.read(self.path, Some(range.clone())).await,
            }
        };
        stream::iter(ranges).map(read).buffered(REQUESTS_AT_ONCE).try_collect().await
    }

    async fn metadata(&self, len: u64) -> Result<ParquetMetaData, Failure> {
        let decoder = self.parse(|| ParquetMetaDataPushDecoder::try_new(len))?;
        let mut decoder = decoder.with_page_index_policy(PageIndexPolicy::Skip);
        loop {
            match self.parse(|| decoder.try_decode())? {
                DecodeResult::NeedsData(ranges) => {
                    let parts = self.read(&ranges).await?;
                    self.parse(|| decoder.push_ranges(ranges, parts))?;
                }
                DecodeResult::Data(metadata) => return Ok(metadata),
                DecodeResult::Finished => return Err(self.damaged("it has no footer")),
            }
        }
    }
}

/// What is read of a file.
pub struct Selection {
    pub fields: Vec<NestedFieldRef>,
    pub fallbacks: Fallbacks,
    /// The positions of the rows; `None` for all.
    pub positions: Option<RoaringTreemap>,
}

/// The rows of a file in their order, deleted ones too.
pub struct Reader<'a> {
    input: Input<'a>,
    fields: Vec<NestedFieldRef>,
    fallbacks: Fallbacks,
    decoder: ParquetPushDecoder,
    /// The current batch, and its rows that have not been returned.
    batch: Option<(Source, Range<usize>)>,
    /// The positions of these rows, and of those in further batches.
    positions: Box<dyn Iterator<Item = u64>>,
    row: Vec<u8>,
}

impl<'a> Reader<'a> {
    /// `len` is the size of the file.
    ///
    /// # Errors
    /// The store has failed, or it is no Parquet file.
    pub async fn open(
        storage: &'a Storage,
        path: &'a str,
        len: u64,
        selection: Selection,
    ) -> Result<Reader<'a>, Failure> {
        let Selection { fields, fallbacks, positions } = selection;
        let tail_start = len.saturating_sub(TAIL_BYTES);
        let input =
            Input { storage, path, tail_start, tail: storage.read(path, Some(tail_start..len)).await? };
        let metadata = Arc::new(input.metadata(len).await?);
        // The types are then the same for all writers.
        let options = ArrowReaderOptions::new().with_skip_arrow_metadata(true);
        let builder = input
            .parse(|| ParquetPushDecoderBuilder::try_new_decoder_with_options(metadata.clone(), options))?;
        let stored = builder.schema().fields().iter().enumerate();
        let wanted = stored.filter(|(_, stored)| fields.iter().any(|field| fallbacks.matches(stored, field)));
        let mask = ProjectionMask::roots(builder.parquet_schema(), wanted.map(|(position, _)| position));
        let batch_rows = BATCH_BYTES / row_bytes(&metadata, &mask).max(1);
        let mut builder =
            builder.with_projection(mask).with_batch_size(batch_rows.clamp(1, BATCH_ROWS_MAX) as usize);
        let positions: Box<dyn Iterator<Item = u64>> = match positions {
            Some(positions) => {
                let ranges = positions.iter().map(|position| position as usize..position as usize + 1);
                let rows = metadata.file_metadata().num_rows() as usize;
                builder = builder.with_row_selection(RowSelection::from_consecutive_ranges(ranges, rows));
                Box::new(positions.into_iter())
            }
            None => Box::new(0..),
        };
        let decoder = input.parse(|| builder.build())?;
        Ok(Reader { input, fields, fallbacks, decoder, batch: None, positions, row: Vec::new() })
    }

    /// The next row and its position in the file.
    ///
    /// # Errors
    /// The store has failed, the file is damaged, or a column has another type than in the table.
    pub async fn next(&mut self) -> Result<Option<(u64, &[u8])>, Failure> {
        loop {
            if let Some((source, indexes)) = &mut self.batch
                && let Some(index) = indexes.next()
            {
                self.row.clear();
                source.write(index, &mut self.row);
                return Ok(self.positions.next().map(|position| (position, &self.row[..])));
            }
            if !Box::pin(self.read_batch()).await? {
                return Ok(None);
            }
        }
    }

    /// Returns false at the end of the file.
    async fn read_batch(&mut self) -> Result<bool, Failure> {
        // The task's consumer sends its heartbeats on this thread.
        tokio::task::yield_now().await;
        let input = &self.input;
        loop {
            match input.parse(|| self.decoder.try_decode())? {
                DecodeResult::NeedsData(ranges) => {
                    let parts = input.read(&ranges).await?;
                    input.parse(|| self.decoder.push_ranges(ranges, parts))?;
                }
                DecodeResult::Data(batch) => {
                    let stored = batch.schema_ref().fields();
                    let source = Source::of_fields(stored, batch.columns(), &self.fields, &self.fallbacks);
                    self.batch = Some((source.map_err(|error| input.damaged(error))?, 0..batch.num_rows()));
                    return Ok(true);
                }
                DecodeResult::Finished => return Ok(false),
            }
        }
    }
}

/// The average size of the selected columns of a row. A dictionary hides the size of repeated texts, so it is asked for too.
fn row_bytes(metadata: &ParquetMetaData, mask: &ProjectionMask) -> u64 {
    let columns = metadata.row_groups().iter().flat_map(|group| group.columns().iter().enumerate());
    let selected = columns.filter(|(position, _)| mask.leaf_included(*position));
    let sizes = selected
        .map(|(_, column)| column.unencoded_byte_array_data_bytes().unwrap_or(column.uncompressed_size()));
    sizes.fold(0, i64::saturating_add).unsigned_abs()
        / metadata.file_metadata().num_rows().unsigned_abs().max(1)
}
