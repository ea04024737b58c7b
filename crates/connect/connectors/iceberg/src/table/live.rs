//! The files of a snapshot, and which deletes apply to which data file.

use std::cell::RefCell;
use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::rc::Rc;

use futures::{StreamExt, TryStreamExt, stream};
use iceberg::metadata_columns::RESERVED_FIELD_ID_DELETE_FILE_PATH;
use iceberg::spec::{
    DataContentType, DataFile, DataFileFormat, Datum, ManifestEntry, ManifestFile, PrimitiveLiteral,
    PrimitiveType, Snapshot, Struct,
};
use klamm_connect_api::Failure;

use super::Table;
use super::manifests::{read_entries, read_list};
use crate::files::REQUESTS_AT_ONCE;
use crate::rows::cell;

/// An entry of a manifest without its statistics, which take most of its memory.
pub struct LiveFile {
    pub path: String,
    pub manifest: Rc<str>,
    pub content: DataContentType,
    pub is_parquet: bool,
    pub spec_id: i32,
    pub partition: Struct,
    pub rows: u64,
    pub bytes: u64,
    /// The data sequence number.
    pub sequence: i64,
    pub first_row_id: Option<i64>,
    /// For position deletes that belong to only one data file: its path.
    pub data_file: Option<String>,
    /// For a deletion vector: its place in the file.
    pub blob: Option<Range<u64>>,
    pub equality_ids: Vec<i32>,
    /// The cells of the lower and the upper bound of the column that [`LiveCache::keep_bounds`] has chosen.
    pub bounds: Option<[Vec<u8>; 2]>,
}

impl LiveFile {
    fn new(entry: &ManifestEntry, manifest: &ManifestFile, name: Rc<str>, bounded: Option<i32>) -> LiveFile {
        let file = entry.data_file();
        let bound = |all: &HashMap<i32, Datum>| {
            // Libraries disagree about the order of UUIDs.
            let datum = all.get(&bounded?).filter(|datum| *datum.data_type() != PrimitiveType::Uuid)?;
            cell::of_literal(&datum.clone().into())
        };
        let blob = file.content_offset().zip(file.content_size_in_bytes());
        LiveFile {
            path: file.file_path().to_owned(),
            manifest: name,
            content: file.content_type(),
            is_parquet: file.file_format() == DataFileFormat::Parquet,
            spec_id: manifest.partition_spec_id,
            partition: file.partition().clone(),
            rows: file.record_count(),
            bytes: file.file_size_in_bytes(),
            sequence: entry.sequence_number().unwrap_or_default(),
            first_row_id: file.first_row_id(),
            data_file: only_data_file(file),
            blob: blob.map(|(start, len)| start as u64..start.saturating_add(len) as u64),
            equality_ids: file.equality_ids().unwrap_or_default(),
            bounds: bound(file.lower_bounds()).zip(bound(file.upper_bounds())).map(Into::into),
        }
    }

    /// What identifies it in its table. Several deletion vectors can be in one file.
    pub fn id(&self) -> (&str, Option<u64>) {
        (&self.path, self.blob.as_ref().map(|blob| blob.start))
    }

    /// Whether this delete file is recent enough for a data file.
    fn follows(&self, data: &LiveFile) -> bool {
        match self.content {
            DataContentType::EqualityDeletes => self.sequence > data.sequence,
            _ => self.sequence >= data.sequence,
        }
    }
}

fn only_data_file(file: &DataFile) -> Option<String> {
    if file.content_type() != DataContentType::PositionDeletes {
        return None;
    }
    file.referenced_data_file().or_else(|| {
        let lower = file.lower_bounds().get(&RESERVED_FIELD_ID_DELETE_FILE_PATH)?;
        let is_only = file.upper_bounds().get(&RESERVED_FIELD_ID_DELETE_FILE_PATH) == Some(lower);
        match lower.literal() {
            PrimitiveLiteral::String(path) if is_only => Some(path.clone()),
            _ => None,
        }
    })
}

type Files = Rc<[Rc<LiveFile>]>;

/// The files of the manifests that have been read. A manifest never changes.
#[derive(Default)]
pub struct LiveCache {
    /// An upgrade to format version 3 gives old manifests their first row ids, so these are a part of the key.
    manifests: RefCell<HashMap<(String, Option<u64>), Files>>,
    schema_id: std::cell::Cell<i32>,
    bounded: Option<i32>,
}

impl LiveCache {
    /// Chooses the column whose bounds are kept.
    pub fn keep_bounds(&mut self, field_id: i32) {
        if self.bounded.replace(field_id) != Some(field_id) {
            self.manifests.take();
        }
    }
}

impl Table {
    /// The live files of a manifest.
    ///
    /// # Errors
    /// The store has failed, or the manifest is damaged.
    pub async fn files_of(&self, manifest: &ManifestFile) -> Result<Files, Failure> {
        let cache = &self.cache;
        // The partitions of two files can be compared only if they have the same types.
        if cache.schema_id.replace(self.metadata.current_schema_id()) != self.metadata.current_schema_id() {
            cache.manifests.take();
        }
        let key = (manifest.manifest_path.clone(), manifest.first_row_id);
        if let Some(files) = cache.manifests.borrow().get(&key) {
            return Ok(files.clone());
        }
        let name: Rc<str> = manifest.manifest_path.as_str().into();
        let entries = read_entries(self, manifest).await?;
        let files =
            entries.iter().map(|entry| Rc::new(LiveFile::new(entry, manifest, name.clone(), cache.bounded)));
        let files: Files = files.collect();
        cache.manifests.borrow_mut().insert(key, files.clone());
        Ok(files)
    }

    /// The files of a snapshot, or none. The cache then has only these.
    ///
    /// # Errors
    /// As [`Table::files_of`].
    pub async fn live(&self, snapshot: Option<&Snapshot>) -> Result<Live, Failure> {
        let mut live = Live::default();
        let Some(snapshot) = snapshot else { return Ok(live) };
        live.manifests = read_list(self, snapshot).await?;
        let reads = stream::iter(&live.manifests).map(|manifest| self.files_of(manifest));
        let all: Vec<Files> = reads.buffered(REQUESTS_AT_ONCE).try_collect().await?;
        let used: HashSet<&str> = live.manifests.iter().map(|manifest| &*manifest.manifest_path).collect();
        self.cache.manifests.borrow_mut().retain(|(path, _), _| used.contains(&**path));
        for file in all.iter().flat_map(|files| files.iter()).cloned() {
            let spec = self.metadata.partition_spec_by_id(file.spec_id);
            let list = match (file.content, &file.data_file) {
                (DataContentType::Data, _) => &mut live.data,
                (_, Some(path)) => live.of_files.entry(path.clone()).or_default(),
                (DataContentType::EqualityDeletes, _) if spec.is_some_and(|it| it.is_unpartitioned()) => {
                    &mut live.global
                }
                _ => live.of_partitions.entry((file.spec_id, file.partition.clone())).or_default(),
            };
            list.push(file);
        }
        Ok(live)
    }

    /// The files of the branch's latest snapshot.
    ///
    /// # Errors
    /// As [`Table::files_of`].
    pub async fn latest(&self) -> Result<Live, Failure> {
        self.live(self.head().map(|head| &**head)).await
    }
}

/// The files of one snapshot.
#[derive(Default)]
pub struct Live {
    pub manifests: Vec<ManifestFile>,
    pub data: Vec<Rc<LiveFile>>,
    of_files: HashMap<String, Vec<Rc<LiveFile>>>,
    of_partitions: HashMap<(i32, Struct), Vec<Rc<LiveFile>>>,
    global: Vec<Rc<LiveFile>>,
}

impl Live {
    /// The delete files that belong to this data file alone.
    pub fn own_deletes(&self, data: &LiveFile) -> &[Rc<LiveFile>] {
        self.of_files.get(&data.path).map_or(&[], Vec::as_slice)
    }

    /// All delete files that apply to a data file. A deletion vector replaces all other position deletes.
    pub fn deletes(&self, data: &LiveFile) -> Vec<Rc<LiveFile>> {
        let own = self.own_deletes(data);
        let has_vector = own.iter().any(|file| file.blob.is_some());
        let is_replaced = |file: &LiveFile| {
            has_vector && file.blob.is_none() && file.content == DataContentType::PositionDeletes
        };
        let of_partition =
            self.of_partitions.get(&(data.spec_id, data.partition.clone())).into_iter().flatten();
        let all = own.iter().chain(of_partition).chain(&self.global);
        all.filter(|file| file.follows(data) && !is_replaced(file)).cloned().collect()
    }

    pub fn all_deletes(&self) -> impl Iterator<Item = &Rc<LiveFile>> {
        self.of_files.values().chain(self.of_partitions.values()).flatten().chain(&self.global)
    }

    /// The delete files that apply to no data file any more.
    pub fn needless_deletes(&self) -> Vec<Rc<LiveFile>> {
        let needed: HashSet<*const LiveFile> =
            self.data.iter().flat_map(|data| self.deletes(data)).map(|file| Rc::as_ptr(&file)).collect();
        self.all_deletes().filter(|file| !needed.contains(&Rc::as_ptr(file))).cloned().collect()
    }
}
