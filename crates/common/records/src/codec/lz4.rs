//! LZ4 frames as Kafka's client writes and reads them (Kafka: `Lz4BlockInputStream`,
//! `Lz4BlockOutputStream`).
//!
//! Written: `04224d18 60 40 82` (independent blocks of 64 KiB, no checksums, no content size). Read:
//! one frame with independent blocks of up to 4 MiB, with or without checksums and content size; bytes
//! behind the frame are a [quirk](Quirk).
//!
//! The frames are handled here, because the library's reader copies every byte three more times.

use std::hash::Hasher;

use bytes::{BufMut, BytesMut};
use lz4_flex::block::{compress_into, get_maximum_output_size};
use twox_hash::XxHash32;

use super::{Pull, Quirk, Quirks, lz4_block};

const MAGIC: [u8; 4] = [0x04, 0x22, 0x4d, 0x18];
/// The flags, the code of the block size and their checksum in frames that are written.
const DESCRIPTOR: [u8; 3] = [0x60, 0x40, 0x82];
const BLOCK_BYTES: usize = 64 * 1024;
/// Version 1, independent blocks: these bits must be so, the two lowest must be clear.
const FLAGS_MASK: u8 = 0b1110_0011;
const FLAGS_WANTED: u8 = 0b0110_0000;
const FLAG_BLOCK_CHECKSUM: u8 = 0x10;
const FLAG_CONTENT_SIZE: u8 = 0x08;
const FLAG_CONTENT_CHECKSUM: u8 = 0x04;
/// Top bit of a block's length: the block is stored, not compressed.
const STORED: u32 = 0x8000_0000;
const END_MARK: [u8; 4] = [0; 4];

/// Reads one frame.
pub(super) struct Reader<'a> {
    input: &'a [u8],
    quirks: Quirks,
    at: Position,
    block_bytes_max: usize,
    has_block_checksums: bool,
    /// The size that the header announces, less the bytes that have come.
    missing: Option<u64>,
    content_checksum: Option<XxHash32>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    Header,
    Blocks,
    End,
}

impl<'a> Reader<'a> {
    pub fn open(input: &'a [u8], quirks: Quirks) -> Reader<'a> {
        Reader {
            input,
            quirks,
            at: Position::Header,
            block_bytes_max: 0,
            has_block_checksums: false,
            missing: None,
            content_checksum: None,
        }
    }

    pub fn pull(&mut self, out: &mut Vec<u8>) -> Result<bool, Pull> {
        let from = out.len();
        while out.len() == from {
            match self.at {
                Position::Header => self.header().ok_or(Pull::Corrupt)?,
                Position::Blocks => self.block(out)?,
                Position::End => return Ok(false),
            }
        }
        Ok(true)
    }

    /// Checks the frame header as Kafka does.
    fn header(&mut self) -> Option<()> {
        self.take().filter(|magic| *magic == MAGIC)?;
        let descriptor = self.input;
        let [flags, sizes] = self.take()?;
        if flags & FLAGS_MASK != FLAGS_WANTED || !(4..=7).contains(&(sizes >> 4)) || sizes & 0x0f != 0 {
            return None;
        }
        if flags & FLAG_CONTENT_SIZE != 0 {
            self.missing = Some(u64::from_le_bytes(self.take()?));
        }
        let checksum = XxHash32::oneshot(0, &descriptor[..descriptor.len() - self.input.len()]);
        self.take().filter(|stored| *stored == [(checksum >> 8) as u8])?;
        self.block_bytes_max = 1 << (8 + 2 * (sizes >> 4));
        self.has_block_checksums = flags & FLAG_BLOCK_CHECKSUM != 0;
        self.content_checksum = (flags & FLAG_CONTENT_CHECKSUM != 0).then(|| XxHash32::with_seed(0));
        self.at = Position::Blocks;
        Some(())
    }

    /// Appends the next block to `out`, or ends the frame. As in Java, a stored block without bytes is an end mark too.
    fn block(&mut self, out: &mut Vec<u8>) -> Result<(), Pull> {
        let length = u32::from_le_bytes(self.take().ok_or(Pull::Corrupt)?);
        let len = (length & !STORED) as usize;
        if len == 0 {
            // Just before the end mark, it does not matter which of the two ends the frame.
            let is_last_block = length == STORED && self.input == END_MARK;
            let is_harmless = is_last_block && !self.has_block_checksums && self.content_checksum.is_none();
            self.quirks.check(Quirk::Lz4EmptyBlock, length == STORED && !is_harmless)?;
            self.end().ok_or(Pull::Corrupt)?;
            return self.quirks.check(Quirk::Lz4BytesAfterFrame, !self.input.is_empty() && !is_harmless);
        }
        let block = self.take_block(len).ok_or(Pull::Corrupt)?;
        let from = out.len();
        match self.quirks {
            _ if length & STORED != 0 => out.extend_from_slice(block),
            Quirks::Accepted => lz4_block::decompress(block, self.block_bytes_max, out)?,
            Quirks::Refused => lz4_block::decompress_strictly(block, self.block_bytes_max, out)?,
        }
        self.quirks.check(Quirk::Lz4EmptyBlock, out.len() == from)?;
        if let Some(missing) = &mut self.missing {
            *missing = missing.checked_sub((out.len() - from) as u64).ok_or(Pull::Corrupt)?;
        }
        self.content_checksum.iter_mut().for_each(|checksum| checksum.write(&out[from..]));
        Ok(())
    }

    fn take_block(&mut self, len: usize) -> Option<&'a [u8]> {
        let block = self.input.split_off(..len).filter(|_| len <= self.block_bytes_max)?;
        if self.has_block_checksums {
            self.expect(XxHash32::oneshot(0, block))?;
        }
        Some(block)
    }

    fn end(&mut self) -> Option<()> {
        if let Some(checksum) = self.content_checksum.take() {
            self.expect(checksum.finish_32())?;
        }
        self.at = Position::End;
        self.missing.is_none_or(|missing| missing == 0).then_some(())
    }

    fn expect(&mut self, checksum: u32) -> Option<()> {
        (self.take()? == checksum.to_le_bytes()).then_some(())
    }

    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (taken, rest) = self.input.split_first_chunk()?;
        self.input = rest;
        Some(*taken)
    }
}

pub(super) fn compress(input: &[u8], out: &mut BytesMut) {
    out.put_slice(&MAGIC);
    out.put_slice(&DESCRIPTOR);
    for block in input.chunks(BLOCK_BYTES) {
        let length_at = out.len();
        let from = out.len() + 4;
        out.resize(from + get_maximum_output_size(block.len()), 0);
        let written = compress_into(block, &mut out[from..]).expect("there is room for the maximum size");
        let len = written.min(block.len());
        out.truncate(from + len);
        let is_stored = written >= block.len();
        if is_stored {
            out[from..].copy_from_slice(block);
        }
        out[length_at..from]
            .copy_from_slice(&(len as u32 | if is_stored { STORED } else { 0 }).to_le_bytes());
    }
    out.put_slice(&END_MARK);
}
