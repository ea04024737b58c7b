//! What objects have in common in all stores.

/// Maximum size of one read. No segment is larger.
pub const READ_BYTES_MAX: u64 = 1 << 31;

/// An object that [`Store::list`](crate::Store::list) has found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    pub key: String,
    /// Number of bytes.
    pub size: u64,
}
