//! New files of one partition.

use std::rc::Rc;

use iceberg::spec::{DataFile, DataFileBuilder, SchemaRef, Struct};
use klamm_connect_api::Failure;

use super::Table;
use crate::files::FileWriter;

/// A file in the store that no snapshot has yet.
pub struct NewFile {
    pub spec_id: i32,
    pub file: DataFile,
}

impl NewFile {
    /// # Errors
    /// A fatal failure if the description is incomplete.
    pub fn new(
        mut builder: DataFileBuilder,
        spec_id: i32,
        partition: &Struct,
    ) -> Result<Rc<NewFile>, Failure> {
        let file = builder.partition_spec_id(spec_id).partition(partition.clone()).build();
        Ok(Rc::new(NewFile { spec_id, file: file.map_err(Failure::fatal)? }))
    }

    pub fn path(&self) -> String {
        self.file.file_path().to_owned()
    }
}

/// Writes rows to data files, and begins another one at the table's target size.
pub struct Output<'a> {
    table: &'a Table,
    schema: SchemaRef,
    spec_id: i32,
    partition: Struct,
    writer: Option<FileWriter<'a>>,
    files: Vec<Rc<NewFile>>,
}

impl<'a> Output<'a> {
    pub fn new(table: &'a Table, schema: SchemaRef, spec_id: i32, partition: Struct) -> Output<'a> {
        Output { table, schema, spec_id, partition, writer: None, files: Vec::new() }
    }

    /// `rows` are the cells of any number of rows.
    ///
    /// # Errors
    /// The store has failed, or the sink cannot write the schema.
    pub async fn write(&mut self, mut rows: &[u8]) -> Result<(), Failure> {
        while !rows.is_empty() {
            let writer = match &mut self.writer {
                Some(writer) => writer,
                none => none.insert(FileWriter::new(self.schema.clone(), &self.table.files)?),
            };
            if writer.push(&mut rows)
                && Box::pin(writer.write_batch()).await? >= self.table.files.target_bytes
            {
                Box::pin(self.close()).await?;
            }
        }
        Ok(())
    }

    async fn close(&mut self) -> Result<(), Failure> {
        if let Some(writer) = self.writer.take() {
            let builder = writer.finish(&self.table.storage, ".parquet").await?;
            self.files.push(NewFile::new(builder, self.spec_id, &self.partition)?);
        }
        Ok(())
    }

    /// # Errors
    /// As [`Output::write`].
    pub async fn finish(mut self) -> Result<Vec<Rc<NewFile>>, Failure> {
        self.close().await?;
        Ok(self.files)
    }
}
