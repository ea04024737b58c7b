//! Writes rows as a Parquet file.
//!
//! The library's writer does not mark columns of UUIDs. It also ignores a row group whose bounds are cut, so that the bounds of
//! its files can exclude rows that they have.

use std::sync::Arc;

use iceberg::arrow::schema_to_arrow_schema;
use iceberg::spec::{DataContentType, DataFileBuilder, DataFileFormat, PrimitiveType, Schema, SchemaRef};
use klamm_connect_api::Failure;
use parquet::arrow::arrow_writer::ArrowWriterOptions;
use parquet::arrow::{ArrowSchemaConverter, ArrowWriter};
use parquet::basic::LogicalType;
use parquet::errors::ParquetError;
use parquet::schema::types::{SchemaDescriptor, Type, TypePtr};

use super::options::FileOptions;
use super::storage::Storage;
use crate::rows::Columns;

/// The size of the rows that become Arrow's columns at once.
const BATCH_BYTES: usize = 512 << 10;

/// One file, which is in memory until it is complete.
pub struct FileWriter<'a> {
    options: &'a FileOptions,
    schema: SchemaRef,
    parquet: ArrowWriter<Vec<u8>>,
    columns: Columns,
    batch_bytes: usize,
}

impl<'a> FileWriter<'a> {
    /// # Errors
    /// A fatal failure if the schema has a type that the sink cannot write.
    pub fn new(schema: SchemaRef, options: &'a FileOptions) -> Result<FileWriter<'a>, Failure> {
        let arrow = Arc::new(schema_to_arrow_schema(&schema).map_err(Failure::fatal)?);
        let open = || {
            let root = with_uuids(&ArrowSchemaConverter::new().convert(&arrow)?.root_schema_ptr(), &schema)?;
            let chosen = ArrowWriterOptions::new()
                .with_properties(options.parquet.clone())
                .with_parquet_schema(SchemaDescriptor::new(root))
                .with_skip_arrow_metadata(true);
            ArrowWriter::try_new_with_options(Vec::new(), arrow.clone(), chosen)
        };
        let parquet = open().map_err(Failure::fatal)?;
        Ok(FileWriter {
            options,
            schema,
            parquet,
            columns: Columns::of_rows(arrow.fields.clone()),
            batch_bytes: 0,
        })
    }

    /// Takes the first row from `rows`, and returns whether [`FileWriter::write_batch`] is due.
    #[inline]
    pub fn push(&mut self, rows: &mut &[u8]) -> bool {
        let before = rows.len();
        self.columns.push(rows);
        self.batch_bytes += before - rows.len();
        self.batch_bytes >= BATCH_BYTES
    }

    /// Encodes the rows so far, and returns the approximate size of the file.
    ///
    /// # Errors
    /// A fatal failure if the rows do not fit the schema.
    pub async fn write_batch(&mut self) -> Result<u64, Failure> {
        if std::mem::take(&mut self.batch_bytes) > 0 {
            let batch = self.columns.take_batch().map_err(Failure::fatal)?;
            self.parquet.write(&batch).map_err(Failure::fatal)?;
        }
        // The task's consumer sends its heartbeats on this thread.
        tokio::task::yield_now().await;
        Ok((self.parquet.bytes_written() + self.parquet.in_progress_size()) as u64)
    }

    /// Uploads the file, and returns its description as a data file without a partition. `end` is the end of its name.
    ///
    /// # Errors
    /// As [`FileWriter::write_batch`], or the store has failed.
    pub async fn finish(mut self, storage: &Storage, end: &str) -> Result<DataFileBuilder, Failure> {
        self.write_batch().await?;
        let footer = self.parquet.finish().map_err(Failure::fatal)?;
        let content = std::mem::take(self.parquet.inner_mut());
        let path = self.options.data_path(end);
        let mut builder = self.options.limits.describe(&footer, &self.columns.nan_counts(), &self.schema);
        builder
            .content(DataContentType::Data)
            .file_format(DataFileFormat::Parquet)
            .file_path(path.clone())
            .file_size_in_bytes(content.len() as u64)
            .record_count(footer.file_metadata().num_rows() as u64)
            .split_offsets(Some(
                footer.row_groups().iter().map(|group| group.column(0).byte_range().0 as i64).collect(),
            ));
        storage.write(&path, content.into()).await.map(|()| builder)
    }
}

/// Gives the columns of UUIDs their logical type. In Arrow they are only 16 bytes.
fn with_uuids(node: &TypePtr, schema: &Schema) -> Result<TypePtr, ParquetError> {
    let info = node.get_basic_info();
    if let Type::GroupType { fields, .. } = &**node {
        let fields = fields.iter().map(|field| with_uuids(field, schema)).collect::<Result<_, _>>()?;
        return Ok(Arc::new(Type::GroupType { basic_info: info.clone(), fields }));
    }
    let field = info.has_id().then(|| schema.field_by_id(info.id())).flatten();
    if field.is_none_or(|field| field.field_type.as_primitive_type() != Some(&PrimitiveType::Uuid)) {
        return Ok(node.clone());
    }
    let builder = Type::primitive_type_builder(info.name(), node.get_physical_type()).with_length(16);
    let builder = builder.with_repetition(info.repetition()).with_id(Some(info.id()));
    builder.with_logical_type(Some(LogicalType::Uuid)).build().map(Arc::new)
}
