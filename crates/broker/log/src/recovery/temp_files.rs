//! Files with a suffix, from an interrupted deletion or compaction.
//!
//! | Suffix | Meaning | Recovery |
//! |---|---|---|
//! | `.deleted` | deleted, but still on the disk | removes them |
//! | `.cleaned` | compaction was not complete | removes them, and `.swap` files at or above the lowest one |
//! | `.swap` | compaction was complete | removes the old segments in their offset range, then the suffix |

use std::ops::Range;
use std::sync::Arc;

use crate::disk::{EntryKind, OpenMode};
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::files::log_files::{LogFiles, names_of};
use crate::format::file_name::{FileKind, FileName, Suffix};
use crate::segment::scan::{HeaderScan, ScanFault};

/// Suffix of deleted metadata snapshots; [`MetadataDir`](crate::MetadataDir) removes them.
const SNAPSHOT_DELETED: &str = ".checkpoint.deleted";

/// Removes or renames all files with a suffix, and lists the directory's files.
pub fn clean(home: &Arc<LogFiles>) -> Result<Vec<String>, LogFault> {
    let names = files(home)?;
    if names.iter().all(|name| Suffix::of(name).is_none()) {
        return Ok(names);
    }
    finish(home, &names)?;
    files(home)
}

fn finish(home: &Arc<LogFiles>, names: &[String]) -> Result<(), LogFault> {
    let mut changed = false;
    for name in names.iter().filter(|name| Suffix::of(name) == Some(Suffix::Deleted)) {
        if !name.ends_with(SNAPSHOT_DELETED) {
            home.remove_file(name)?;
            changed = true;
        }
    }
    let parsed = || names.iter().filter_map(|name| FileName::parse(name));
    let cleaned: Vec<FileName> = parsed().filter(|file| file.suffix == Some(Suffix::Cleaned)).collect();
    let lowest_cleaned = cleaned.iter().map(|file| file.base_offset).min().unwrap_or(i64::MAX);
    let swap = parsed().filter(|file| file.suffix == Some(Suffix::Swap));
    let (unfinished, swap): (Vec<_>, Vec<_>) = swap.partition(|file| file.base_offset >= lowest_cleaned);
    // The `.swap` files first: without the `.cleaned` ones they would count as complete.
    for file in &unfinished {
        home.remove_file(&file.to_string())?;
        changed = true;
    }
    if !unfinished.is_empty() {
        home.sync_dir()?;
    }
    for file in &cleaned {
        home.remove_file(&file.to_string())?;
        changed = true;
    }
    if changed {
        home.sync_dir()?;
    }
    finish_swaps(home, &swap)
}

fn finish_swaps(home: &Arc<LogFiles>, swap: &[FileName]) -> Result<(), LogFault> {
    if swap.is_empty() {
        return Ok(());
    }
    let mut replaced: Option<Range<i64>> = None;
    for file in swap.iter().filter(|file| file.kind == FileKind::Log) {
        let own = file.base_offset..next_offset(home, file)?;
        let so_far = replaced.unwrap_or(own.clone());
        replaced = Some(so_far.start.min(own.start)..so_far.end.max(own.end));
    }
    for name in files(home)? {
        let Some(file) = FileName::parse(&name) else { continue };
        let is_replaced = replaced.as_ref().is_some_and(|range| range.contains(&file.base_offset));
        if file.suffix.is_none() && is_replaced {
            home.remove_file(&name)?;
        }
    }
    // The removal of the old segments must be durable before the new ones take their names.
    home.sync_dir()?;
    let dir = home.dir();
    // Each segment is synced before the next: after a crash, all segments between two `.swap` files are removed as old ones.
    for files in swap.chunk_by(|a, b| a.base_offset == b.base_offset) {
        for file in files {
            let from = dir.join(file.to_string());
            let to = dir.join(FileName { suffix: None, ..*file }.to_string());
            home.disk().rename(&from, &to).map_err(|source| DiskFault::new(DiskOp::Rename, from, source))?;
        }
        home.sync_dir()?;
    }
    Ok(())
}

/// The next offset after the last batch of a `.swap` file.
fn next_offset(home: &Arc<LogFiles>, file: &FileName) -> Result<i64, LogFault> {
    let path = home.dir().join(file.to_string());
    let open = || -> std::io::Result<_> {
        let opened = home.disk().open(&path, OpenMode::Read)?;
        let len = opened.len()?;
        Ok((opened, len))
    };
    let (opened, len) = open().map_err(|source| DiskFault::new(DiskOp::Open, &*path, source))?;
    let len = u32::try_from(len).map_err(|_| LogFault::malformed(&*path, crate::Malformed::TooLarge))?;
    let mut next = file.base_offset;
    for head in HeaderScan::new(&*opened, 0, len) {
        match head {
            Ok(head) => next = head.last_offset.saturating_add(1),
            Err(ScanFault::Disk(source)) => return Err(DiskFault::new(DiskOp::Read, path, source).into()),
            // A damaged file: only the batches before the damage replace old ones.
            Err(ScanFault::Bad { .. }) => break,
        }
    }
    Ok(next)
}

/// Names of all files in the directory, in order.
pub fn files(home: &LogFiles) -> Result<Vec<String>, LogFault> {
    let dir = home.dir();
    let is_ours = |name: &str| FileName::parse(name).is_some();
    let mut names = names_of(&**home.disk(), &dir, EntryKind::File, is_ours)?;
    names.sort();
    Ok(names)
}
