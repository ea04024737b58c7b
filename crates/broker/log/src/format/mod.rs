//! The format of every kind of file in a log directory: one module for each, with a table of the layout, reading and
//! writing. Pure functions on byte slices, without I/O.
//!
//! Everything read is untrusted: sizes are bounded before anything is allocated, and a decoder returns
//! [`Malformed`](crate::Malformed) instead of panicking.

pub mod clean_shutdown;
pub mod end_mark;
pub mod file_name;
pub mod forgotten_batches;
pub mod leader_epoch_checkpoint;
pub mod log_summaries;
pub mod meta_properties;
pub mod offset_checkpoint;
pub mod offset_index;
pub mod partition_dir_name;
pub mod partition_metadata;
pub mod producer_snapshot;
pub mod quorum_state;
pub mod recovered_metadata;
pub mod removals;
pub mod snapshot_name;
pub mod stray_note;
pub mod synced_end;
pub mod text_checkpoint;
pub mod time_index;
pub mod transaction_index;
pub mod write_ahead;

/// Reads a big-endian field; the caller has checked the length.
fn field<const N: usize>(bytes: &[u8], at: usize) -> [u8; N] {
    *bytes[at..].first_chunk().expect("the caller has checked the length")
}
