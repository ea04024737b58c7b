//! One compressed LZ4 block, and the rules for its end, which the C library checks and `lz4_flex` does not.
//!
//! A block is a list of sequences. Each has a token, literals, and a match that copies earlier output; the last one has no
//! match. The upper half of the token counts the literals and the lower half the bytes of the match, less four. After
//! a half of 15, further bytes add to the count until one is below 255.
//!
//! Sequences can be told apart only from the start of the block, and a second pass would cost about as much as the
//! decompression. So both rules are checked without one.

use lz4_flex::block::decompress_into;

use super::{Pull, Quirk};

/// The room for a block, as multiples of its size. The first suffices for most; no block expands beyond the second, because a
/// byte adds at most 255 to the length of a match.
const EXPANSIONS: [usize; 2] = [24, 255];
/// First rule: a block with a match ends with at least this number of literals.
const LAST_LITERALS_MIN: usize = 5;
/// Second rule: a match begins at least this number of bytes before the end of the decoder's buffer, which has the
/// frame's maximum size of a block.
const MATCH_DISTANCE_MIN: usize = 12;
const MATCH_BYTES_MIN: usize = 4;
const OFFSET_BYTES: usize = 2;
/// A half of a token with this value is continued in further bytes.
const LONG: usize = 15;

/// Appends the content of a block to `out`.
pub(super) fn decompress(block: &[u8], bytes_max: usize, out: &mut Vec<u8>) -> Result<(), Pull> {
    let from = out.len();
    let written = EXPANSIONS.into_iter().find_map(|expansion| {
        // The zeros also keep a fault of the decoder from revealing an earlier batch.
        out.resize(from + bytes_max.min(block.len() * expansion), 0);
        decompress_into(block, &mut out[from..]).ok()
    });
    out.truncate(from + written.unwrap_or(0));
    written.map(|_| ()).ok_or(Pull::Corrupt)
}

/// Like [`decompress`], and checks both rules.
pub(super) fn decompress_strictly(block: &[u8], bytes_max: usize, out: &mut Vec<u8>) -> Result<(), Pull> {
    let from = out.len();
    let is_valid = if decompress_with_last_literals(block, bytes_max, out) {
        let unused = bytes_max - (out.len() - from);
        !has_late_match(block, &out[from..], MATCH_DISTANCE_MIN.saturating_sub(unused))
    } else {
        decompress(block, bytes_max, out)?;
        // A block of a few literals has no match.
        last_match_distance(block).is_none()
    };
    if is_valid { Ok(()) } else { Err(Pull::Quirk(Quirk::Lz4MatchAtEnd)) }
}

/// Appends the content of a block only if it ends with five literals.
///
/// The decoder gets a copy whose last five bytes are 255. If they are literals, their values do not matter to it. Otherwise
/// the copy is invalid: as the last token or a byte of its count, 255 announces more literals than there are bytes.
fn decompress_with_last_literals(block: &[u8], bytes_max: usize, out: &mut Vec<u8>) -> bool {
    let Some((front, last)) = block.split_last_chunk::<LAST_LITERALS_MIN>() else { return false };
    let from = out.len();
    for expansion in EXPANSIONS {
        let room = bytes_max.min(block.len() * expansion);
        out.reserve(room + block.len());
        out.resize(from + room, 0);
        out.extend_from_slice(front);
        out.extend_from_slice(&[u8::MAX; LAST_LITERALS_MIN]);
        let (content, copy) = out[from..].split_at_mut(room);
        if let Ok(written) = decompress_into(copy, content) {
            out.truncate(from + written - LAST_LITERALS_MIN);
            out.extend_from_slice(last);
            return true;
        }
        out.truncate(from);
    }
    false
}

/// Whether the last match begins fewer than `distance_min` bytes before the end of `content`. The sequences are read only if
/// the last bytes look like such a match, which is rare.
fn has_late_match(block: &[u8], content: &[u8], distance_min: usize) -> bool {
    let looks_late = (LAST_LITERALS_MIN..distance_min).any(|literals| {
        let mut match_lengths = MATCH_BYTES_MIN..distance_min - literals;
        match_lengths.any(|match_bytes| may_end_with(block, content, match_bytes, literals) == Some(true))
    });
    looks_late && last_match_distance(block).is_some_and(|distance| distance < distance_min)
}

/// Whether the block may end with a short match and few literals of these lengths. `None` if it is too short for that.
fn may_end_with(block: &[u8], content: &[u8], match_bytes: usize, literals: usize) -> Option<bool> {
    let last_token_at = block.len().checked_sub(literals + 1)?;
    if usize::from(block[last_token_at] >> 4) != literals {
        return Some(false);
    }
    // Before the offset of the match come the literals of its sequence, which the content has too, and then its token.
    let before_offset = block[..last_token_at.checked_sub(OFFSET_BYTES)?].iter().rev();
    let mut before_match = content[..content.len().checked_sub(match_bytes + literals)?].iter().rev();
    for (earlier_literals, byte) in before_offset.take(LONG).enumerate() {
        let token = (earlier_literals << 4) | (match_bytes - MATCH_BYTES_MIN);
        if usize::from(*byte) == token {
            return Some(true);
        }
        if before_match.next() != Some(byte) {
            return Some(false);
        }
    }
    Some(true)
}

/// The bytes of content from the start of the last match on; `None` without a match. The block must be decodable.
fn last_match_distance(mut block: &[u8]) -> Option<usize> {
    let mut match_bytes = None;
    loop {
        let token = *block.split_off_first()?;
        let literals = read_count(token >> 4, &mut block)?;
        block.split_off(..literals)?;
        if block.is_empty() {
            return Some(match_bytes? + literals);
        }
        block.split_off(..OFFSET_BYTES)?;
        match_bytes = Some(MATCH_BYTES_MIN + read_count(token & 0x0f, &mut block)?);
    }
}

fn read_count(half_of_token: u8, block: &mut &[u8]) -> Option<usize> {
    let mut count = usize::from(half_of_token);
    let mut continues = count == LONG;
    while continues {
        let byte = *block.split_off_first()?;
        count += usize::from(byte);
        continues = byte == u8::MAX;
    }
    Some(count)
}
