//! The records of an object, and its content. They are compressed only at the end, because each open stream of gzip would
//! need hundreds of kilobytes.

use std::io::{self, Read, Write};
use std::sync::Arc;

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use klamm_connect_api::Settings;

use crate::container::{self, Codec, Container};
use crate::settings::{AVRO, CODEC, COMPRESSION, EXTENSION, FORMAT, JSON, LEVEL};

/// Size after which a block of an Avro file ends, as in Java.
const BLOCK_BYTES: usize = 64_000;

/// What surrounds the records of an object.
#[derive(Clone, Copy)]
pub enum Packing {
    Plain,
    Gzip(Compression),
    Avro(Codec),
}

impl Packing {
    /// The packing, and the end of the objects' names.
    pub fn new(settings: &Settings) -> (Packing, String) {
        if settings.is(&FORMAT, AVRO) {
            let codecs = [("deflate", Codec::Deflate), ("snappy", Codec::Snappy)];
            let codec = codecs
                .into_iter()
                .find(|(name, _)| settings.is(&CODEC, name))
                .map_or(Codec::Null, |(_, codec)| codec);
            return (Packing::Avro(codec), ".avro".to_owned());
        }
        let extension = if settings.is(&FORMAT, JSON) { ".json" } else { settings.text(&EXTENSION) };
        let level = u32::try_from(settings.number(&LEVEL)).map_or(Compression::default(), Compression::new);
        match settings.is(&COMPRESSION, "gzip") {
            true => (Packing::Gzip(level), format!("{extension}.gz")),
            false => (Packing::Plain, extension.to_owned()),
        }
    }

    /// The first `len` bytes of the records in an object; `None` if it has fewer, or another packing.
    pub fn beginning(self, content: &[u8], len: usize) -> Option<Vec<u8>> {
        match self {
            Packing::Plain => content.get(..len).map(<[u8]>::to_vec),
            Packing::Gzip(_) => {
                let mut records = vec![0; len];
                GzDecoder::new(content).read_exact(&mut records).ok().map(|()| records)
            }
            Packing::Avro(codec) => container::beginning(content, codec, len),
        }
    }
}

pub struct Object {
    pub key: String,
    /// The size of the first record.
    pub first_len: usize,
    schema_text: Arc<str>,
    records: Vec<u8>,
    /// The size of each block, and the number of its records.
    blocks: Vec<(usize, usize)>,
}

impl Object {
    pub fn new(key: String, schema_text: Arc<str>) -> Object {
        Object { key, first_len: 0, schema_text, records: Vec::new(), blocks: Vec::new() }
    }

    pub fn append(&mut self, record: &[u8]) {
        if self.blocks.is_empty() {
            self.first_len = record.len();
        }
        self.records.extend_from_slice(record);
        match self.blocks.last_mut() {
            Some((size, count)) if *size < BLOCK_BYTES => {
                (*size, *count) = (*size + record.len(), *count + 1)
            }
            _ => self.blocks.push((record.len(), 1)),
        }
    }

    /// Equal records give equal bytes.
    ///
    /// # Errors
    /// A compressor has failed.
    pub fn into_content(self, packing: Packing) -> io::Result<Vec<u8>> {
        match packing {
            Packing::Plain => Ok(self.records),
            Packing::Gzip(level) => {
                let mut encoder = GzEncoder::new(Vec::new(), level);
                encoder.write_all(&self.records)?;
                encoder.finish()
            }
            Packing::Avro(codec) => {
                let mut file = Container::new(&self.key, &self.schema_text, codec);
                let mut start = 0;
                for (size, count) in self.blocks {
                    file.block(count, &self.records[start..start + size])?;
                    start += size;
                }
                Ok(file.bytes)
            }
        }
    }
}
