//! Decides which files and manifests one step merges.

use std::collections::{HashMap, HashSet};
use std::rc::Rc;

use iceberg::spec::ManifestFile;

use crate::table::{ENTRIES_MAX, Live, LiveFile};

/// This number of small files of similar size are merged. So each row is rewritten only a few times.
const SIMILAR_FILES: usize = 10;
/// A file of which this share of the rows is deleted is rewritten.
const DELETED_PERCENT: u64 = 30;
/// Maximum number of files that one step reads.
const STEP_FILES_MAX: usize = 500;
/// A larger file of another writer would hold up the records for minutes.
const FILE_BYTES_MAX: u64 = 1 << 30;
const MANIFESTS_MAX: usize = 100;
/// Maximum number of entries in the manifests that one step merges.
const STEP_ENTRIES_MAX: usize = 20_000;

/// Files of one partition that are rewritten together, the oldest first.
pub type Group = Vec<Rc<LiveFile>>;

/// Files whose sizes differ by less than a factor of ten; `None` for those that are large enough.
fn size_class(bytes: u64, target_bytes: u64) -> Option<usize> {
    [1000, 100, 10, 2].into_iter().position(|share| bytes < target_bytes / share)
}

pub fn groups(live: &Live, target_bytes: u64, unreadable: &HashSet<String>) -> Vec<Group> {
    let mut files: Vec<_> =
        live.data.iter().filter(|file| file.is_parquet && file.bytes <= FILE_BYTES_MAX).collect();
    files.retain(|file| !unreadable.contains(&file.path));
    files.sort_by_key(|file| file.sequence);
    // Files with many deletes form a class of their own, in which one is enough.
    let mut classes: HashMap<_, Group> = HashMap::new();
    for file in files {
        let deleted: u64 = live.own_deletes(file).iter().map(|deletes| deletes.rows).sum();
        let is_hollow =
            deleted > 0 && deleted.saturating_mul(100) >= file.rows.saturating_mul(DELETED_PERCENT);
        let class = size_class(file.bytes, target_bytes).filter(|_| !is_hollow);
        if is_hollow || class.is_some() {
            classes.entry((file.spec_id, &file.partition, class)).or_default().push(file.clone());
        }
    }
    let due =
        classes.into_iter().filter(|((.., class), files)| class.is_none() || files.len() >= SIMILAR_FILES);
    let mut due: Vec<Group> = due.map(|(_, files)| files).collect();
    due.sort_by_key(|files| (std::cmp::Reverse(files.len()), files[0].sequence));
    let mut groups = Vec::new();
    let mut step_bytes = 0;
    let mut step_files = 0;
    for mut group in due {
        if step_bytes >= target_bytes || step_files >= STEP_FILES_MAX {
            break;
        }
        let mut bytes = 0;
        let fitting = group.iter().take(STEP_FILES_MAX).take_while(|file| {
            bytes += file.bytes;
            bytes <= target_bytes
        });
        group.truncate(fitting.count().max(1));
        step_bytes += group.iter().map(|file| file.bytes).sum::<u64>();
        step_files += group.len();
        groups.push(group);
    }
    groups
}

/// The paths of the manifests to merge; empty unless there are too many, and merging saves at least ten.
pub fn manifests(all: &[ManifestFile]) -> HashSet<String> {
    let mut merged = HashSet::new();
    if all.len() <= MANIFESTS_MAX {
        return merged;
    }
    let mut kinds = HashSet::new();
    let mut step_entries = 0;
    for manifest in all {
        let entries =
            (manifest.added_files_count.unwrap_or(0) + manifest.existing_files_count.unwrap_or(0)) as usize;
        if entries < ENTRIES_MAX / 2 && step_entries < STEP_ENTRIES_MAX {
            step_entries += entries;
            kinds.insert((manifest.partition_spec_id, manifest.content));
            merged.insert(manifest.manifest_path.clone());
        }
    }
    if merged.len() < kinds.len() + step_entries / ENTRIES_MAX + SIMILAR_FILES {
        merged.clear();
    }
    merged
}
