//! Up to which use of the request memory a connection may read.
//!
//! Larger frames wait earlier, which leaves memory for small frames and for connections that have completed frames of that
//! size. One of the waiting connections gets the turn ([`Pools::allows_turn`]), so that at least one frame is completed.

use super::receive::FrameSize;
use crate::scheduling::pool::Pools;

/// The frame that a connection is receiving.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arriving {
    pub size: FrameSize,
    /// More than its first bytes have arrived.
    pub has_begun: bool,
}

impl Arriving {
    #[cfg(test)]
    pub const LARGE: Arriving = Arriving { size: FrameSize::Large, has_begun: false };

    /// Without the turn, the frame is read while fewer bytes than this are used.
    pub fn limit(self, pools: &Pools) -> usize {
        let pool = &pools.requests;
        // Frames that have begun come first, because only a complete one gives its memory back.
        let level = |parts| pool.sixteenths_for_large(if self.has_begun { 15 } else { parts });
        match self.size {
            FrameSize::Small => pool.limit(),
            FrameSize::Proven => level(13),
            // New producers come before busy ones, which would keep them out. But they cannot take all the memory.
            FrameSize::Large => {
                level(14).min(pool.sixteenths_for_large(12) + pools.proven.get() + pools.storing.get())
            }
            // One at a time: several unfinished ones could fill the memory, and none would complete.
            FrameSize::Huge => pool.sixteenths(2),
        }
    }
}
