//! `klamm-stray` in a `-stray` directory: what the broker knew when it set the directory aside. Kafka ignores the file.
//!
//! ```text
//! version: 0
//! topic_deleted: false
//! log_start: 1200
//! recovery_point: 5000
//! ```

use std::str::{FromStr, Lines};

pub const FILE_NAME: &str = "klamm-stray";
pub const BYTES_MAX: u64 = 1024;

/// The default is what must be assumed without the file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StrayNote {
    /// The broker has read the metadata record that deletes the topic.
    pub is_topic_deleted: bool,
    /// The offsets from the checkpoints of the log directory, which list only partitions in use.
    pub log_start: i64,
    pub recovery_point: i64,
}

pub fn encode(note: &StrayNote) -> Vec<u8> {
    let StrayNote { is_topic_deleted, log_start, recovery_point } = note;
    let offsets = format!("log_start: {log_start}\nrecovery_point: {recovery_point}\n");
    format!("version: 0\ntopic_deleted: {is_topic_deleted}\n{offsets}").into_bytes()
}

/// `None` for a file that is damaged or cut off.
pub fn decode(bytes: &[u8]) -> Option<StrayNote> {
    let mut lines = std::str::from_utf8(bytes).ok()?.strip_suffix('\n')?.lines();
    value(&mut lines, "version").filter(|version: &i32| *version == 0)?;
    Some(StrayNote {
        is_topic_deleted: value(&mut lines, "topic_deleted")?,
        log_start: value(&mut lines, "log_start").filter(|offset| *offset >= 0)?,
        recovery_point: value(&mut lines, "recovery_point").filter(|offset| *offset >= 0)?,
    })
}

fn value<T: FromStr>(lines: &mut Lines<'_>, key: &str) -> Option<T> {
    lines.next()?.strip_prefix(key)?.strip_prefix(": ")?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_file_is_read() {
        let note = StrayNote { is_topic_deleted: true, log_start: 1200, recovery_point: 5000 };
        let bytes = encode(&note);
        assert_eq!(decode(&bytes), Some(note));
        for len in 0..bytes.len() {
            assert_eq!(decode(&bytes[..len]), None, "{len} bytes");
        }
    }
}
