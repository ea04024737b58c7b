//! gzip, snappy, lz4 and zstd in the dialects of Kafka's Java client, both ways, output always bounded
//! (Kafka: package `compress`).
//!
//! Reading is pulled: a window asks the codec for the next bytes when a record needs them, so memory
//! follows what is held, not what a stream announces. States and buffers live in [`Scratch`] and are
//! used again for the next batch.
//!
//! Each codec is a feature of the crate. Streams of one that is left out count as corrupt: see [`is_available`].

#![cfg_attr(
    not(all(feature = "gzip", feature = "lz4", feature = "snappy", feature = "zstd")),
    allow(unused, clippy::ptr_arg, reason = "each codec uses other parts")
)]

#[cfg(feature = "gzip")]
mod gzip;
#[cfg(feature = "lz4")]
mod lz4;
#[cfg(feature = "lz4")]
mod lz4_block;
mod quirk;
#[cfg(feature = "snappy")]
mod snappy;
mod window;
#[cfg(feature = "zstd")]
mod zstd;

use std::marker::PhantomData;

use bytes::{BufMut, BytesMut};

pub use quirk::{Quirk, Quirks};
pub(crate) use window::Window;

use crate::{Compression, CompressionType};

/// Whether this build has the feature of a codec.
pub fn is_available(codec: CompressionType) -> bool {
    match codec {
        CompressionType::None => true,
        CompressionType::Gzip => cfg!(feature = "gzip"),
        CompressionType::Snappy => cfg!(feature = "snappy"),
        CompressionType::Lz4 => cfg!(feature = "lz4"),
        CompressionType::Zstd => cfg!(feature = "zstd"),
    }
}

/// Bounds on decompression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Most bytes that one batch may decompress to; Kafka has no such bound.
    pub decompressed_bytes_max: u64,
    /// Most bytes of a single record in a compressed batch, its length field not counted:
    /// `max.decompressed.message.bytes` (since 4.4).
    pub record_bytes_max: usize,
    /// Largest zstd window, as a power of two (10-31). Memory for it is taken as output arrives, so a small
    /// batch stays cheap with any window size.
    pub zstd_window_log_max: u32,
}

impl Limits {
    /// Kafka's default of `max.decompressed.message.bytes`: the largest array of a JVM.
    pub const RECORD_BYTES_MAX: usize = 2_147_483_639;
    /// 8 MiB: what zstd recommends every reader to support, and all levels up to 19 stay within.
    pub const ZSTD_WINDOW_LOG_STRICT: u32 = 23;
    /// 128 MiB: what Kafka's reader takes. Levels 20-22 of its own producer write windows of 32-128 MiB.
    pub const ZSTD_WINDOW_LOG_KAFKA: u32 = 27;
}

impl Default for Limits {
    /// Nothing is refused that Kafka accepts, short of 2 GiB from one batch.
    fn default() -> Limits {
        Limits {
            decompressed_bytes_max: i32::MAX as u64,
            record_bytes_max: Self::RECORD_BYTES_MAX,
            zstd_window_log_max: Self::ZSTD_WINDOW_LOG_KAFKA,
        }
    }
}

/// Why a stream does not decompress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CodecFault {
    /// The bytes are not a stream of this codec, are damaged, or have a form that Kafka refuses too.
    #[error("corrupt {} stream", .0.name())]
    Corrupt(CompressionType),
    /// More output than [`Limits::decompressed_bytes_max`].
    #[error("batch decompresses to more than {limit} bytes")]
    TooLarge { limit: u64 },
    /// A zstd frame with a window above [`Limits::zstd_window_log_max`].
    #[error("zstd window larger than 2^{window_log_max} bytes")]
    WindowTooLarge { window_log_max: u32 },
    /// Some consumers could not read the stream. Only with [`Quirks::Refused`].
    #[error("{0}, so some consumers could not read the batch")]
    Quirk(Quirk),
}

/// Buffers and codec states that are kept from batch to batch. One per worker; a new one allocates
/// nothing until the first compressed batch, and what a huge batch made it grow to is given back.
#[derive(Default)]
pub struct Scratch {
    window: Vec<u8>,
    #[cfg(feature = "gzip")]
    gzip: gzip::State,
    #[cfg(feature = "snappy")]
    snappy: snappy::State,
    #[cfg(feature = "zstd")]
    zstd: zstd::State,
}

impl Scratch {
    pub fn new() -> Scratch {
        Scratch::default()
    }
}

impl std::fmt::Debug for Scratch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Scratch").field("window", &self.window.capacity()).finish_non_exhaustive()
    }
}

/// Buffers above this many bytes are given back after use.
const RETAINED_BYTES_MAX: usize = 1 << 20;

/// Empties a buffer, and frees it when one large batch has made it grow beyond common sizes.
fn recycle(buffer: &mut Vec<u8>) {
    if buffer.capacity() > RETAINED_BYTES_MAX {
        *buffer = Vec::new();
    } else {
        buffer.clear();
    }
}

/// A compressed stream being read.
enum Stream<'a, 's> {
    #[cfg(feature = "gzip")]
    Gzip(gzip::Reader<'a, 's>),
    #[cfg(feature = "snappy")]
    Snappy(snappy::Reader<'a>),
    #[cfg(feature = "lz4")]
    Lz4(lz4::Reader<'a>),
    #[cfg(feature = "zstd")]
    Zstd(zstd::Reader<'a, 's>),
    Unavailable(PhantomData<(&'a (), &'s ())>),
}

impl Stream<'_, '_> {
    /// Appends at least one byte to `out`; false at the end of the stream. At most `left` more bytes are allowed in
    /// total; a codec that knows a larger size beforehand refuses before it allocates.
    fn pull(&mut self, out: &mut Vec<u8>, left: u64) -> Result<bool, Pull> {
        match self {
            #[cfg(feature = "gzip")]
            Stream::Gzip(reader) => reader.pull(out),
            #[cfg(feature = "snappy")]
            Stream::Snappy(reader) => reader.pull(out, left),
            #[cfg(feature = "lz4")]
            Stream::Lz4(reader) => reader.pull(out),
            #[cfg(feature = "zstd")]
            Stream::Zstd(reader) => reader.pull(out),
            Stream::Unavailable(_) => Err(Pull::Corrupt),
        }
    }
}

/// Why a codec stops; the window adds which limit was meant.
#[derive(Clone, Copy, Debug)]
enum Pull {
    Corrupt,
    TooLarge,
    WindowTooLarge,
    Quirk(Quirk),
}

/// Appends the compressed form of `input` to `out`. Lz4 has one level here, the fast one that Kafka's
/// default level 9 means; gzip and zstd levels are the libraries' own.
///
/// # Panics
/// Unless the codec [`is_available`].
pub fn compress(compression: Compression, input: &[u8], scratch: &mut Scratch, out: &mut BytesMut) {
    match compression.codec {
        CompressionType::None => out.put_slice(input),
        #[cfg(feature = "gzip")]
        CompressionType::Gzip => gzip::compress(compression.level, input, &mut scratch.gzip, out),
        #[cfg(feature = "snappy")]
        CompressionType::Snappy => snappy::compress(input, &mut scratch.snappy, out),
        #[cfg(feature = "lz4")]
        CompressionType::Lz4 => lz4::compress(input, out),
        #[cfg(feature = "zstd")]
        CompressionType::Zstd => zstd::compress(compression.level, input, &mut scratch.zstd, out),
        #[allow(unreachable_patterns, reason = "only without some features")]
        other => panic!("this build has no {}", other.name()),
    }
}

/// Appends the decompressed form of `input` to `out`, which grows with the data.
///
/// # Errors
/// [`CodecFault`]; `out` then holds a part.
pub fn decompress(
    codec: CompressionType,
    input: &[u8],
    limits: &Limits,
    scratch: &mut Scratch,
    out: &mut BytesMut,
) -> Result<(), CodecFault> {
    decompress_with(Quirks::Accepted, codec, input, limits, scratch, out)
}

/// Like [`decompress`], with the choice to refuse what a leader refuses from a producer.
///
/// # Errors
/// As for [`decompress`].
pub fn decompress_with(
    quirks: Quirks,
    codec: CompressionType,
    input: &[u8],
    limits: &Limits,
    scratch: &mut Scratch,
    out: &mut BytesMut,
) -> Result<(), CodecFault> {
    if codec == CompressionType::None {
        out.put_slice(input);
        return Ok(());
    }
    let mut window = Window::open_with(quirks, codec, input, limits, scratch);
    while window.ensure(1)? {
        let all = window.available().len();
        out.put_slice(window.consume(all));
    }
    Ok(())
}
