//! Decides which snapshots, branches and tags expire, by the retention policy of Iceberg's specification.

use std::collections::{HashMap, HashSet};

use iceberg::spec::{MAIN_BRANCH, SnapshotRef, SnapshotReference, SnapshotRetention, TableMetadata};
use klamm_connect_api::Failure;

use crate::table::ancestors;

const FIVE_DAYS_MS: i64 = 5 * 86_400_000;

#[derive(Default)]
pub struct Expired {
    pub refs: Vec<String>,
    /// The oldest first.
    pub snapshots: Vec<SnapshotRef>,
}

/// Without `gc.enabled`, the files may belong to other tables too.
pub fn may_delete_files(metadata: &TableMetadata) -> bool {
    metadata.properties().get("gc.enabled").is_none_or(|value| value.eq_ignore_ascii_case("true"))
}

/// `branch` is the one that the sink writes to, which stays like `main`.
///
/// # Errors
/// A fatal failure if a property is not a number.
pub fn expired(
    metadata: &TableMetadata,
    refs: &HashMap<String, SnapshotReference>,
    branch: &str,
    now_ms: i64,
) -> Result<Expired, Failure> {
    let mut expired = Expired::default();
    let properties = metadata.properties();
    if !may_delete_files(metadata) {
        return Ok(expired);
    }
    let number = |name: &str, default: i64| match properties.get(name) {
        Some(text) => {
            text.trim().parse().map_err(|_| Failure::fatal(format!("the table property {name} is no number")))
        }
        None => Ok(default),
    };
    let default_age = number("history.expire.max-snapshot-age-ms", FIVE_DAYS_MS)?;
    let default_count = number("history.expire.min-snapshots-to-keep", 1)?;
    let default_ref_age = number("history.expire.max-ref-age-ms", i64::MAX)?;
    let age = |snapshot: &SnapshotRef| now_ms.saturating_sub(snapshot.timestamp_ms());
    let mut kept = HashSet::new();
    let mut on_branches = HashSet::new();
    for (name, SnapshotReference { snapshot_id, retention }) in refs {
        let (SnapshotRetention::Branch { max_ref_age_ms, .. } | SnapshotRetention::Tag { max_ref_age_ms }) =
            retention;
        let head = metadata.snapshot_by_id(*snapshot_id);
        let is_old = head.is_some_and(|head| age(head) > max_ref_age_ms.unwrap_or(default_ref_age));
        if is_old && name != MAIN_BRANCH && name != branch {
            expired.refs.push(name.clone());
            continue;
        }
        kept.insert(*snapshot_id);
        let SnapshotRetention::Branch { min_snapshots_to_keep, max_snapshot_age_ms, .. } = retention else {
            continue;
        };
        let count = min_snapshots_to_keep.map_or(default_count, i64::from);
        let history = || ancestors(metadata, Some(*snapshot_id));
        let is_kept = |(index, snapshot): &(i64, &SnapshotRef)| {
            *index < count || age(snapshot) <= max_snapshot_age_ms.unwrap_or(default_age)
        };
        kept.extend((0..).zip(history()).take_while(is_kept).map(|(_, snapshot)| snapshot.snapshot_id()));
        on_branches.extend(history().map(|snapshot| snapshot.snapshot_id()));
    }
    for snapshot in metadata.snapshots().filter(|snapshot| !kept.contains(&snapshot.snapshot_id())) {
        if on_branches.contains(&snapshot.snapshot_id()) || age(snapshot) > default_age {
            expired.snapshots.push(snapshot.clone());
        }
    }
    expired.snapshots.sort_by_key(|snapshot| (snapshot.sequence_number(), snapshot.timestamp_ms()));
    Ok(expired)
}
