//! Receive buffers, shared by the connections of a network thread.
//!
//! A connection holds a buffer only while it has an unfinished frame: one that was read empty goes back to the
//! thread, so an idle connection costs no buffer and busy ones read into memory that is still in the cache.

use std::cell::RefCell;

use bytes::BytesMut;

/// Maximum size of one read. One system call receives all requests that a client has in flight.
pub const ROOM_BYTES: usize = 256 * 1024;

/// Maximum size of a buffer that is kept: larger ones were allocated for a single frame.
const KEPT_BYTES_MAX: usize = 2 * 1024 * 1024;

/// Maximum number of buffers that are kept. More exist only while requests in them are being answered.
const KEPT_MAX: usize = 4;
/// Maximum number of large buffers that are kept until the requests in them are answered.
const LENT_MAX: usize = 6;

/// A growing buffer whose front is split off as frames.
#[derive(Default)]
pub struct Buffer {
    pub bytes: BytesMut,
    /// Size of the allocation behind `bytes`, of which split-off frames may hold a part.
    allocated: usize,
}

impl Buffer {
    /// Makes room for `wanted` bytes in all, including those that have arrived. Reuses the front of the
    /// allocation if all frames in it were dropped, and exchanges it otherwise.
    pub fn ensure(&mut self, wanted: usize, buffers: &Buffers) {
        let additional = wanted.saturating_sub(self.bytes.len());
        if self.bytes.capacity() >= wanted || self.bytes.try_reclaim(additional) {
            return;
        }
        let mut other = buffers.with_room(wanted);
        other.bytes.extend_from_slice(&self.bytes);
        buffers.note_lent(std::mem::replace(self, other));
    }

    /// Whether this is one of the large buffers that connections of a network thread share.
    pub fn is_shared(&self) -> bool {
        self.allocated > 0
    }

    pub fn allocated(&self) -> usize {
        self.allocated
    }

    /// Bytes that can be read without another allocation.
    pub fn spare(&self) -> usize {
        self.bytes.capacity() - self.bytes.len()
    }
}

/// The buffers of one network thread that no connection holds.
#[derive(Default)]
pub struct Buffers {
    kept: RefCell<Vec<Buffer>>,
    /// Large buffers whose frames may wait for a write on another thread. New ones would cost a page fault for every page.
    lent: RefCell<Vec<Buffer>>,
}

impl Buffers {
    /// The buffer that was used last, or a new one.
    pub fn take(&self) -> Buffer {
        self.kept.borrow_mut().pop().unwrap_or_default()
    }

    /// Returns a buffer without unread bytes to the pool.
    pub fn put(&self, buffer: Buffer) {
        assert!(buffer.bytes.is_empty(), "{} bytes of a client are still in the buffer", buffer.bytes.len());
        let mut kept = self.kept.borrow_mut();
        if buffer.allocated > 0 && buffer.allocated <= KEPT_BYTES_MAX && kept.len() < KEPT_MAX {
            kept.push(buffer);
        }
    }

    /// A large buffer whose frames were dropped, or a new one.
    fn with_room(&self, wanted: usize) -> Buffer {
        let mut lent = self.lent.borrow_mut();
        match lent.iter_mut().position(|buffer| wanted > ROOM_BYTES && buffer.bytes.try_reclaim(wanted)) {
            Some(at) => lent.remove(at),
            None => Buffer { bytes: BytesMut::with_capacity(wanted), allocated: wanted },
        }
    }

    fn note_lent(&self, mut buffer: Buffer) {
        let mut lent = self.lent.borrow_mut();
        if buffer.allocated > ROOM_BYTES && buffer.allocated <= KEPT_BYTES_MAX {
            if lent.len() == LENT_MAX {
                lent.remove(0);
            }
            buffer.bytes.clear();
            lent.push(buffer);
        }
    }

    pub fn clear(&self) {
        self.lent.borrow_mut().clear();
        self.kept.borrow_mut().clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_front_is_reused_when_its_frames_are_gone() {
        let mut buffer = Buffer::default();
        buffer.ensure(1000, &Buffers::default());
        buffer.bytes.extend_from_slice(&[7; 900]);
        let address = buffer.bytes.as_ptr();
        let frame = buffer.bytes.split_to(900).freeze();
        drop(frame);
        buffer.ensure(1000, &Buffers::default());
        assert_eq!(buffer.bytes.as_ptr(), address);
    }

    #[test]
    fn a_frame_that_is_held_keeps_its_bytes() {
        let mut buffer = Buffer::default();
        buffer.ensure(1000, &Buffers::default());
        buffer.bytes.extend_from_slice(&[7; 900]);
        let frame = buffer.bytes.split_to(880).freeze();
        buffer.ensure(1000, &Buffers::default());
        assert!(buffer.spare() >= 980);
        buffer.bytes.extend_from_slice(&[8; 900]);
        assert_eq!(frame, vec![7; 880]);
        assert_eq!(&buffer.bytes[..20], [7; 20]);
    }

    #[test]
    fn large_buffers_are_not_kept() {
        let buffers = Buffers::default();
        let mut buffer = buffers.take();
        buffer.ensure(KEPT_BYTES_MAX + 1, &Buffers::default());
        buffers.put(buffer);
        assert_eq!(buffers.take().allocated, 0);
        let mut buffer = buffers.take();
        buffer.ensure(ROOM_BYTES, &Buffers::default());
        buffers.put(buffer);
        assert!(buffers.take().allocated >= ROOM_BYTES);
    }

    #[test]
    fn a_large_buffer_is_used_again_when_its_frame_is_dropped() {
        let (buffers, mut buffer, size) = (Buffers::default(), Buffer::default(), 2 * ROOM_BYTES);
        let mut next_frame = || {
            buffer.ensure(size, &buffers);
            buffer.bytes.resize(size, 0);
            buffer.bytes.split().freeze()
        };
        let (first, second) = (next_frame(), next_frame());
        let address = first.as_ptr();
        assert_eq!(buffers.lent.borrow().len(), 1);
        drop(first);
        let third = next_frame();
        assert!(third.as_ptr() == address && second.as_ptr() != address);
        assert_eq!(buffers.lent.borrow().len(), 1, "that of the second frame");
    }
}
