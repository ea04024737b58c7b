//! The part of a decompressed batch that is being read.

use bytes::BytesMut;

use super::{CodecFault, Limits, Pull, Quirks, Scratch, Stream, recycle};
use crate::CompressionType;

/// Room made before a codec is asked for more: one lz4 block of Kafka's producers, and small enough to
/// stay in the second-level cache.
const REFILL_BYTES: usize = 64 * 1024;

/// A sliding view of a decompressed stream. It grows only when a caller wants more bytes at once than
/// it holds, and then with the bytes that have come out, never ahead of them.
pub(crate) struct Window<'a, 's> {
    buffer: &'s mut Vec<u8>,
    /// Bytes at the front of `buffer` that are used up.
    start: usize,
    stream: Stream<'a, 's>,
    codec: CompressionType,
    limits: Limits,
    /// Bytes decompressed so far.
    produced: u64,
    ended: bool,
    /// Gets all decompressed bytes, until they are more than the number.
    copy: Option<(BytesMut, u64)>,
}

impl<'a, 's> Window<'a, 's> {
    /// # Panics
    /// For [`CompressionType::None`], which has no stream.
    pub fn open(
        codec: CompressionType,
        input: &'a [u8],
        limits: &Limits,
        scratch: &'s mut Scratch,
    ) -> Window<'a, 's> {
        Window::open_with(Quirks::Accepted, codec, input, limits, scratch)
    }

    /// Like [`Window::open`]. Some quirks show only when the stream is read to its end.
    pub fn open_with(
        quirks: Quirks,
        codec: CompressionType,
        input: &'a [u8],
        limits: &Limits,
        scratch: &'s mut Scratch,
    ) -> Window<'a, 's> {
        let stream = match codec {
            CompressionType::None => unreachable!("an uncompressed batch has no stream to open"),
            #[cfg(feature = "gzip")]
            CompressionType::Gzip => {
                Stream::Gzip(super::gzip::Reader::open(input, quirks, &mut scratch.gzip))
            }
            #[cfg(feature = "snappy")]
            CompressionType::Snappy => Stream::Snappy(super::snappy::Reader::open(input, quirks)),
            #[cfg(feature = "lz4")]
            CompressionType::Lz4 => Stream::Lz4(super::lz4::Reader::open(input, quirks)),
            #[cfg(feature = "zstd")]
            CompressionType::Zstd => Stream::Zstd(super::zstd::Reader::open(
                input,
                quirks,
                limits.zstd_window_log_max,
                &mut scratch.zstd,
            )),
            #[allow(unreachable_patterns, reason = "only without some features")]
            _ => Stream::Unavailable(std::marker::PhantomData),
        };
        let buffer = &mut scratch.window;
        buffer.clear();
        Window { buffer, start: 0, stream, codec, limits: *limits, produced: 0, ended: false, copy: None }
    }

    /// Appends all decompressed bytes to `copy`, unless they are more than `bytes_max`.
    pub fn copy_to(&mut self, copy: BytesMut, bytes_max: u64) {
        self.copy = Some((copy, bytes_max));
    }

    /// The buffer of [`Window::copy_to`]; `None` if there were too many bytes.
    pub fn take_copy(&mut self) -> Option<BytesMut> {
        self.copy.take().map(|(copy, _)| copy)
    }

    /// The bytes at hand.
    #[inline]
    pub fn available(&self) -> &[u8] {
        &self.buffer[self.start..]
    }

    pub fn limits(&self) -> &Limits {
        &self.limits
    }

    /// Bytes decompressed so far.
    pub fn produced(&self) -> u64 {
        self.produced
    }

    /// Decompresses until `len` bytes are at hand; false when the stream ends before.
    #[inline]
    pub fn ensure(&mut self, len: usize) -> Result<bool, CodecFault> {
        while self.buffer.len() - self.start < len {
            if !self.refill()? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Takes `len` bytes that are at hand; the slice holds until the window is used again.
    #[inline]
    pub fn consume(&mut self, len: usize) -> &[u8] {
        let from = self.start;
        self.start += len;
        assert!(self.start <= self.buffer.len(), "{len} bytes consumed of {}", self.buffer.len() - from);
        &self.buffer[from..self.start]
    }

    /// Passes over `len` bytes without holding them; false when the stream ends before.
    pub fn skip(&mut self, mut len: usize) -> Result<bool, CodecFault> {
        loop {
            let here = len.min(self.buffer.len() - self.start);
            self.start += here;
            len -= here;
            if len == 0 {
                return Ok(true);
            }
            if !self.refill()? {
                return Ok(false);
            }
        }
    }

    #[cold]
    fn refill(&mut self) -> Result<bool, CodecFault> {
        if self.ended {
            return Ok(false);
        }
        self.buffer.drain(..self.start);
        self.start = 0;
        self.buffer.reserve(REFILL_BYTES);
        let before = self.buffer.len();
        let left = self.limits.decompressed_bytes_max - self.produced;
        let pulled = self.stream.pull(self.buffer, left).map_err(|why| self.fault(why))?;
        self.produced += (self.buffer.len() - before) as u64;
        if self.produced > self.limits.decompressed_bytes_max {
            return Err(self.fault(Pull::TooLarge));
        }
        match &mut self.copy {
            Some((copy, bytes_max)) if self.produced <= *bytes_max => {
                copy.extend_from_slice(&self.buffer[before..])
            }
            copy => *copy = None,
        }
        self.ended = !pulled;
        Ok(pulled)
    }

    fn fault(&self, why: Pull) -> CodecFault {
        match why {
            Pull::Corrupt => CodecFault::Corrupt(self.codec),
            Pull::TooLarge => CodecFault::TooLarge { limit: self.limits.decompressed_bytes_max },
            Pull::Quirk(quirk) => CodecFault::Quirk(quirk),
            Pull::WindowTooLarge => {
                CodecFault::WindowTooLarge { window_log_max: self.limits.zstd_window_log_max }
            }
        }
    }
}

impl Drop for Window<'_, '_> {
    fn drop(&mut self) {
        recycle(self.buffer);
    }
}

impl std::fmt::Debug for Window<'_, '_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Window")
            .field("codec", &self.codec)
            .field("available", &(self.buffer.len() - self.start))
            .field("produced", &self.produced)
            .field("ended", &self.ended)
            .finish_non_exhaustive()
    }
}
