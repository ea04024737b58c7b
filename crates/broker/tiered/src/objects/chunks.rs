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

/// Maximum number of chunks of a segment, and the size of a table that is enough for them.
pub(super) const COUNT_MAX: u32 = 1 << 20;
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
        if let Some((base, most)) = others.iter().min().zip(others.iter().max()) {
            let width = (4 - (most - base).leading_zeros() as usize / 8).max(1);
            table.extend(base.to_be_bytes());
            table.push(width as u8);
            others.iter().for_each(|size| table.extend(&(size - base).to_be_bytes()[4 - width..]));
        }
        table.extend(last.to_be_bytes());
    }
    Ok(base64::encode(&compress(&table)?))
}

pub(super) fn decode_sizes(text: &str) -> Option<Vec<u32>> {
    let frame = base64::decode(text)?;
    let len = zstd::zstd_safe::get_frame_content_size(&frame).ok()??;
    let table = decompress(&frame, usize::try_from(len).ok().filter(|len| *len <= TABLE_BYTES_MAX)?)?;
    let number = |bytes: &[u8]| bytes.iter().fold(0u32, |number, byte| (number << 8) | u32::from(*byte));
    let (count, rest) = table.split_at_checked(4)?;
    let sizes = match rest {
        [] => Vec::new(),
        [_, _, _, _] => vec![number(rest)],
        [a, b, c, d, width @ 1..=4, values @ ..] => {
            let (others, last) = values.split_at_checked(values.len().checked_sub(4)?)?;
            let size = |bytes| number(bytes).checked_add(number(&[*a, *b, *c, *d]));
            others.chunks((*width).into()).map(size).chain([Some(number(last))]).collect::<Option<_>>()?
        }
        _ => return None,
    };
    (sizes.len() == number(count) as usize).then_some(sizes)
}
