//! Reads and writes the deleted rows of data files. The sink reads equality deletes of other writers, but writes none.

use std::collections::HashSet;
use std::rc::Rc;
use std::sync::Arc;

use futures::{StreamExt, TryStreamExt, stream};
use iceberg::metadata_columns::{RESERVED_FIELD_ID_DELETE_FILE_PATH, RESERVED_FIELD_ID_DELETE_FILE_POS};
use iceberg::spec::{
    DataContentType, DataFileBuilder, FormatVersion, NestedField, NestedFieldRef, PrimitiveType, Schema,
};
use klamm_connect_api::Failure;
use roaring::RoaringTreemap;

use super::Table;
use super::live::LiveFile;
use super::output::NewFile;
use crate::files::{FileWriter, REQUESTS_AT_ONCE, vectors};
use crate::rows::cell::{self, Cell};

/// The columns of a file with position deletes.
fn position_fields() -> Vec<NestedFieldRef> {
    let path =
        NestedField::required(RESERVED_FIELD_ID_DELETE_FILE_PATH, "file_path", PrimitiveType::String.into());
    let position =
        NestedField::required(RESERVED_FIELD_ID_DELETE_FILE_POS, "pos", PrimitiveType::Long.into());
    vec![Arc::new(path), Arc::new(position)]
}

/// The rows of one file with equality deletes.
struct Equalities {
    paths: Vec<Vec<usize>>,
    keys: HashSet<Vec<u8>>,
}

/// The deleted rows of one data file.
pub struct Deleted {
    positions: RoaringTreemap,
    equalities: Vec<Equalities>,
    key: Vec<u8>,
}

impl Deleted {
    /// The positions that `deletes` name in a data file.
    ///
    /// # Errors
    /// The store has failed, or a file is damaged.
    pub async fn positions(
        table: &Table,
        data: &LiveFile,
        deletes: &[Rc<LiveFile>],
    ) -> Result<RoaringTreemap, Failure> {
        let mut positions = RoaringTreemap::new();
        for file in deletes.iter().filter(|file| file.content == DataContentType::PositionDeletes) {
            if file.blob.is_some() {
                let blob = table.storage.read(&file.path, file.blob.clone()).await?;
                let damaged = || Failure::fatal(format!("a deletion vector in {} is damaged", file.path));
                positions |= vectors::decode(&blob).ok_or_else(damaged)?;
                continue;
            }
            let mut reader = table.read(file, &position_fields(), None).await?;
            while let Some((_, row)) = reader.next().await? {
                if cell::at(row, &[0]) == Cell::Bytes(data.path.as_bytes())
                    && let Cell::Integer(position) = cell::at(row, &[1])
                {
                    positions.insert(position as u64);
                }
            }
        }
        positions.remove_range(data.rows..);
        Ok(positions)
    }

    /// `fields` are the columns of the rows that [`Deleted::contains`] will get.
    ///
    /// # Errors
    /// As [`Deleted::positions`], or equality deletes use a column that these rows lack.
    pub async fn load(
        table: &Table,
        data: &LiveFile,
        deletes: &[Rc<LiveFile>],
        fields: &[NestedFieldRef],
    ) -> Result<Deleted, Failure> {
        let mut equalities = Vec::new();
        for file in deletes.iter().filter(|file| file.content == DataContentType::EqualityDeletes) {
            let paths: Option<Vec<_>> =
                file.equality_ids.iter().map(|id| cell::path_of(fields, *id)).collect();
            let Some(paths) = paths.filter(|paths| !paths.is_empty()) else {
                return Err(Failure::fatal(format!("the deletes in {} use a dropped column", file.path)));
            };
            let mut keys = HashSet::new();
            let mut reader = table.read(file, fields, None).await?;
            while let Some((_, row)) = reader.next().await? {
                let mut key = Vec::new();
                cell::select(row, &paths, &mut key);
                keys.insert(key);
            }
            equalities.push(Equalities { paths, keys });
        }
        Ok(Deleted {
            positions: Deleted::positions(table, data, deletes).await?,
            equalities,
            key: Vec::new(),
        })
    }

    pub fn contains(&mut self, position: u64, row: &[u8]) -> bool {
        let is_equal = |Equalities { paths, keys }: &Equalities| {
            cell::select(row, paths, &mut self.key);
            keys.contains(&self.key)
        };
        self.positions.contains(position) || self.equalities.iter().any(is_equal)
    }
}

/// Writes all deleted positions of these data files: a Parquet file for each in format version 2, and one file with a
/// deletion vector for each in version 3.
///
/// # Errors
/// The store has failed.
pub async fn write_deletes(
    table: &Table,
    deletes: &[(Rc<LiveFile>, RoaringTreemap)],
) -> Result<Vec<Rc<NewFile>>, Failure> {
    let builders: Vec<DataFileBuilder> = match table.metadata.format_version() {
        _ if deletes.is_empty() => Vec::new(),
        FormatVersion::V3 => {
            let all: Vec<_> = deletes.iter().map(|(data, positions)| (&*data.path, positions)).collect();
            vectors::write(&table.storage, table.files.data_path("-deletes.puffin"), &all).await?
        }
        _ => {
            let writes =
                stream::iter(deletes).map(|(data, positions)| write_positions(table, data, positions));
            writes.buffered(REQUESTS_AT_ONCE).try_collect().await?
        }
    };
    let describe = |(mut builder, (data, _)): (DataFileBuilder, &(Rc<LiveFile>, _))| {
        builder.content(DataContentType::PositionDeletes).referenced_data_file(Some(data.path.clone()));
        NewFile::new(builder, data.spec_id, &data.partition)
    };
    builders.into_iter().zip(deletes).map(describe).collect()
}

async fn write_positions(
    table: &Table,
    data: &LiveFile,
    positions: &RoaringTreemap,
) -> Result<DataFileBuilder, Failure> {
    let schema = Schema::builder().with_fields(position_fields()).build().map_err(Failure::fatal)?;
    let mut writer = FileWriter::new(Arc::new(schema), &table.files)?;
    let mut row = Vec::new();
    for position in positions {
        row.clear();
        for cell in [Cell::Group(2), Cell::Bytes(data.path.as_bytes()), Cell::Integer(position as i64)] {
            cell.write(&mut row);
        }
        if writer.push(&mut &row[..]) {
            writer.write_batch().await?;
        }
    }
    writer.finish(&table.storage, "-deletes.parquet").await
}
