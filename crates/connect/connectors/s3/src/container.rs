//! Avro's object container files.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Read, Write};

use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use flate2::{Compression, Crc};

#[derive(Clone, Copy)]
pub enum Codec {
    Null,
    Deflate,
    Snappy,
}

/// A file that is being written.
pub struct Container {
    pub bytes: Vec<u8>,
    codec: Codec,
    /// Follows the head and each block.
    marker: [u8; 16],
}

impl Container {
    /// The marker is derived from `key` instead of being random, so that a repeated upload has the same bytes.
    pub fn new(key: &str, schema: &str, codec: Codec) -> Container {
        let marker = [0_u8, 1].into_iter().fold(0_u128, |marker, half| {
            let mut hasher = DefaultHasher::new();
            (half, key).hash(&mut hasher);
            marker << 64 | u128::from(hasher.finish())
        });
        let mut file = Container { bytes: b"Obj\x01".to_vec(), codec, marker: marker.to_be_bytes() };
        let name = match codec {
            Codec::Null => "null",
            Codec::Deflate => "deflate",
            Codec::Snappy => "snappy",
        };
        file.number(2);
        for text in ["avro.schema", schema, "avro.codec", name] {
            file.sized(text.as_bytes());
        }
        file.number(0);
        file.bytes.extend(file.marker);
        file
    }

    /// Appends `count` encoded records.
    ///
    /// # Errors
    /// The block is too large for its codec.
    pub fn block(&mut self, count: usize, records: &[u8]) -> io::Result<()> {
        self.number(count);
        match self.codec {
            Codec::Null => self.sized(records),
            Codec::Deflate => {
                let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
                encoder.write_all(records)?;
                self.sized(&encoder.finish()?);
            }
            Codec::Snappy => {
                let mut compressed = snap::raw::Encoder::new().compress_vec(records)?;
                let mut checksum = Crc::new();
                checksum.update(records);
                compressed.extend(checksum.sum().to_be_bytes());
                self.sized(&compressed);
            }
        }
        self.bytes.extend(self.marker);
        Ok(())
    }

    fn sized(&mut self, bytes: &[u8]) {
        self.number(bytes.len());
        self.bytes.extend_from_slice(bytes);
    }

    /// A `long` that is not negative.
    fn number(&mut self, number: usize) {
        let mut rest = number << 1;
        while rest >= 0x80 {
            self.bytes.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        self.bytes.push(rest as u8);
    }
}

/// The first `len` bytes of the records in a file that [`Container`] has written with this codec; `None` if it is another file.
pub fn beginning(file: &[u8], codec: Codec, len: usize) -> Option<Vec<u8>> {
    let rest = &mut file.strip_prefix(b"Obj\x01\x04")?;
    (0..4).try_for_each(|_| take_sized(rest).map(drop))?;
    // The end of the metadata, and the marker.
    *rest = rest.get(17..)?;
    take_number(rest)?;
    let block = take_sized(rest)?;
    let mut records = vec![0; len];
    match codec {
        Codec::Null => records.copy_from_slice(block.get(..len)?),
        Codec::Deflate => DeflateDecoder::new(block).read_exact(&mut records).ok()?,
        Codec::Snappy => {
            let compressed = &block[..block.len().checked_sub(4)?];
            // Snappy's ratio is below 22, so a damaged length cannot exhaust the memory.
            snap::raw::decompress_len(compressed).ok().filter(|len| len / 32 <= compressed.len())?;
            records.copy_from_slice(snap::raw::Decoder::new().decompress_vec(compressed).ok()?.get(..len)?);
        }
    }
    Some(records)
}

fn take_sized<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let len = take_number(rest)?;
    rest.split_off(..len)
}

fn take_number(rest: &mut &[u8]) -> Option<usize> {
    let last = rest.iter().take(5).position(|byte| *byte < 0x80)?;
    let bytes = rest.split_off(..=last)?;
    Some(bytes.iter().rev().fold(0, |number, byte| number << 7 | usize::from(byte & 0x7f)) >> 1)
}
