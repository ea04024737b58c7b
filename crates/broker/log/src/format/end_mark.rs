//! `klamm-unsynced-end-<offset>` in a partition's directory: an empty file that says where a closed segment ends.
//!
//! A power failure can take the end of a segment and leave the next one. In a compacted log, that looks like a gap that
//! compaction has made. So the mark is durable before the next segment exists, and stays until the closed one is synced.
//! Kafka ignores the file.

const PREFIX: &str = "klamm-unsynced-end-";

pub fn name(end_offset: i64) -> String {
    format!("{PREFIX}{end_offset}")
}

/// The offset in the name of a mark; `None` for other files.
pub fn parse(file_name: &str) -> Option<i64> {
    file_name.strip_prefix(PREFIX)?.parse().ok().filter(|end_offset| name(*end_offset) == file_name)
}
