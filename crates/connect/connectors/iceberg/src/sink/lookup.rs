//! Finds the rows that some keys have in a table.
//!
//! It reads the id columns of the files whose bounds can contain these keys, in all partitions, because an update can move a
//! row. So there is no index to restore after a restart, or to repair after another engine has rewritten files.

use std::cell::RefCell;
use std::cmp::Ordering;
use std::collections::{HashMap, HashSet};
use std::rc::Rc;

use futures::{StreamExt, TryStreamExt, stream};
use iceberg::spec::{NestedFieldRef, Schema};
use klamm_connect_api::Failure;
use roaring::RoaringTreemap;

use crate::rows::Key;
use crate::rows::cell::{self, Cell};
use crate::table::{Change, Deleted, Live, LiveFile, Table, write_deletes};

/// Each file has one row group in memory.
const FILES_AT_ONCE: usize = 4;

/// Orders keys by their first column.
pub fn compare(a: &[u8], b: &[u8]) -> Ordering {
    Cell::first(a).partial_cmp(&Cell::first(b)).unwrap_or(Ordering::Equal)
}

pub struct Lookup<'a> {
    sorted: Vec<&'a [u8]>,
    keys: HashSet<&'a [u8]>,
    /// The columns that are or contain the id columns, and the paths of these in them.
    fields: Vec<NestedFieldRef>,
    paths: Vec<Vec<usize>>,
    /// The results by the paths of the files. These never change, so after a conflict only new ones are read.
    found: RefCell<HashMap<String, RoaringTreemap>>,
}

impl<'a> Lookup<'a> {
    pub fn new(schema: &Schema, key: &Key, mut sorted: Vec<&'a [u8]>) -> Lookup<'a> {
        sorted.sort_by(|a, b| compare(a, b));
        let columns = schema.as_struct().fields().iter().enumerate();
        let needed = columns.filter(|(position, _)| key.paths.iter().any(|path| path[0] == *position));
        let fields: Vec<NestedFieldRef> = needed.map(|(_, field)| field.clone()).collect();
        let paths = key.ids.iter().filter_map(|id| cell::path_of(&fields, *id)).collect();
        Lookup { keys: sorted.iter().copied().collect(), sorted, fields, paths, found: RefCell::default() }
    }

    fn may_contain(&self, file: &LiveFile) -> bool {
        let Some([lower, upper]) = &file.bounds else { return !self.sorted.is_empty() };
        let first = self.sorted.partition_point(|key| compare(key, lower) == Ordering::Less);
        self.sorted.get(first).is_some_and(|key| compare(key, upper) != Ordering::Greater)
    }

    /// The positions of the keys in a data file, deleted rows included.
    ///
    /// # Errors
    /// The file cannot be read.
    pub async fn positions(&self, table: &Table, file: &LiveFile) -> Result<RoaringTreemap, Failure> {
        let mut positions = RoaringTreemap::new();
        if !self.may_contain(file) {
            return Ok(positions);
        }
        if let Some(known) = self.found.borrow().get(&file.path) {
            return Ok(known.clone());
        }
        let mut reader = table.read(file, &self.fields, None).await?;
        let mut key = Vec::new();
        while let Some((position, row)) = reader.next().await? {
            cell::select(row, &self.paths, &mut key);
            if self.keys.contains(&key[..]) {
                positions.insert(position);
            }
        }
        self.found.borrow_mut().insert(file.path.clone(), positions.clone());
        Ok(positions)
    }

    /// The change that deletes the rows of the keys. A data file gets one delete file with all its deleted positions, as
    /// format version 3 requires, and is removed if it has no other rows.
    ///
    /// # Errors
    /// The store has failed, or a file cannot be read.
    pub async fn delete(&self, table: &Table, live: &Live) -> Result<Change, Failure> {
        let mark = async |file: &Rc<LiveFile>| {
            let found = self.positions(table, file).await?;
            if found.is_empty() {
                return Ok::<_, Failure>(None);
            }
            let before = Deleted::positions(table, file, &live.deletes(file)).await?;
            Ok((!found.is_subset(&before)).then(|| (file.clone(), before | found)))
        };
        let marked: Vec<_> =
            stream::iter(&live.data).map(mark).buffer_unordered(FILES_AT_ONCE).try_collect().await?;
        let mut change = Change::default();
        let mut deletes = Vec::new();
        for (file, positions) in marked.into_iter().flatten() {
            change.removed.extend_from_slice(live.own_deletes(&file));
            if positions.len() == file.rows {
                change.removed.push(file);
            } else {
                deletes.push((file, positions));
            }
        }
        change.added = write_deletes(table, &deletes).await?;
        Ok(change)
    }
}
