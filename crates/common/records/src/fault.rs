//! What can be wrong with the bytes of a batch.

/// Why there is no valid batch at a position. Recovery treats all of these as the end of the log; they differ
/// in the probable cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BatchFault {
    /// The bytes end inside a batch (or inside its header).
    #[error("incomplete batch: {available} of {needed} bytes")]
    Truncated { needed: usize, available: usize },
    /// A magic byte other than 0, 1 or 2.
    #[error("unknown magic {magic}")]
    BadMagic { magic: i8 },
    /// A length below the smallest batch of its magic.
    #[error("invalid batch length {length}")]
    BadLength { length: i32 },
    /// Stored and computed CRC differ.
    #[error("stored CRC {stored:08x} differs from computed {computed:08x}")]
    BadCrc { stored: u32, computed: u32 },
}
