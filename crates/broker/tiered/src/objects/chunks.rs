//! Compressed segments of Aiven's plug-in: each chunk is one Zstandard frame that states its size.
//!
//! The manifest has the sizes of the frames as a table, which is compressed too. Big-endian:
//!
//! | Field | Present |
//! |---|---|
//! | int32 count | always |
//! | int32 base, int8 width, and all sizes but the last minus the base, in `width` bytes each | if count > 1 |
//! | int32 last size | if count > 0 |

use std::io;

use klamm_base::base64;

/// Maximum number of chunks of a segment.
pub(super) const COUNT_MAX: u32 = 1 << 20;
/// Maximum size of a table, which is enough for that number of chunks.
const TABLE_BYTES_MAX: usize = 4 << 20;

pub(super) fn compress(chunk: &[u8]) -> io::Result<Vec<u8>> {
    zstd::bulk::compress(chunk, zstd::DEFAULT_COMPRESSION_LEVEL)
}

/// Decompresses consecutive frames; `None` unless they have exactly `len` bytes.
pub(super) fn decompress(frames: &[u8], len: usize) -> Option<Vec<u8>> {
    zstd::bulk::decompress(frames, len).ok().filter(|bytes| bytes.len() == len)
}

pub(super) fn encode_sizes(sizes: &[u32]) -> io::Result<String> {
    let mut table = (sizes.len() as u32).to_be_bytes().to_vec();
    if let Some((last, others)) = sizes.split_last() {
        if let (Some(base), Some(largest)) = (others.iter().min(), others.iter().max()) {
            let unused_bytes = (largest - base).leading_zeros() as usize / 8;
            let width = (4 - unused_bytes).max(1);
            table.extend(base.to_be_bytes());
            table.push(width as u8);
            for size in others {
                let difference = (size - base).to_be_bytes();
                table.extend_from_slice(&difference[4 - width..]);
            }
        }
        table.extend(last.to_be_bytes());
    }
    Ok(base64::encode(&compress(&table)?))
}

pub(super) fn decode_sizes(text: &str) -> Option<Vec<u32>> {
    let frame = base64::decode(text)?;
    let len = zstd::zstd_safe::get_frame_content_size(&frame).ok()??;
    let len = usize::try_from(len).ok()?;
    if len > TABLE_BYTES_MAX {
        return None;
    }
    let table = decompress(&frame, len)?;
    let (count, rest) = table.split_at_checked(4)?;
    let sizes = match rest {
        [] => Vec::new(),
        [_, _, _, _] => vec![big_endian(rest)],
        [_, _, _, _, width @ 1..=4, values @ ..] => {
            let base = big_endian(&rest[..4]);
            let (differences, last) = values.split_last_chunk::<4>()?;
            let mut sizes = Vec::new();
            for difference in differences.chunks(usize::from(*width)) {
                sizes.push(base.checked_add(big_endian(difference))?);
            }
            sizes.push(u32::from_be_bytes(*last));
            sizes
        }
        _ => return None,
    };
    if sizes.len() == big_endian(count) as usize { Some(sizes) } else { None }
}

/// Reads a number of at most four bytes.
fn big_endian(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0, |number: u32, byte| (number << 8) | u32::from(*byte))
}
