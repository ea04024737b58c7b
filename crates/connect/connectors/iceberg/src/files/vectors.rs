//! The deletion vectors of format version 3: bitmaps of deleted positions in a Puffin file.

use std::collections::HashMap;

use crc_fast::{CrcAlgorithm, checksum};
use iceberg::metadata_columns::RESERVED_FIELD_ID_POS;
use iceberg::puffin::{Blob, CompressionCodec, DELETION_VECTOR_V1, PuffinWriter};
use iceberg::spec::{DataContentType, DataFileBuilder, DataFileFormat};
use klamm_connect_api::Failure;
use roaring::RoaringTreemap;

use super::storage::{Scratch, Storage};

const MAGIC: [u8; 4] = [0xD1, 0xD3, 0x39, 0x64];
/// The size of a Puffin file's own magic bytes, after which its first blob begins.
const HEADER_BYTES: i64 = 4;

fn crc(bytes: &[u8]) -> [u8; 4] {
    (checksum(CrcAlgorithm::Crc32IsoHdlc, bytes) as u32).to_be_bytes()
}

/// A blob has its length, the magic bytes, the bitmap, and the checksum of these two.
fn encode(positions: &RoaringTreemap) -> Result<Vec<u8>, Failure> {
    let mut content = MAGIC.to_vec();
    positions.serialize_into(&mut content).map_err(Failure::fatal)?;
    Ok([&(content.len() as u32).to_be_bytes()[..], &content, &crc(&content)].concat())
}

/// `None` if the blob is damaged.
pub fn decode(blob: &[u8]) -> Option<RoaringTreemap> {
    let (content, stored) = blob.get(4..)?.split_last_chunk()?;
    RoaringTreemap::deserialize_from(content.strip_prefix(&MAGIC).filter(|_| crc(content) == *stored)?).ok()
}

/// Uploads one file with the vectors of these data files, and returns their descriptions without the partitions.
///
/// # Errors
/// The store has failed.
pub async fn write(
    storage: &Storage,
    path: String,
    vectors: &[(&str, &RoaringTreemap)],
) -> Result<Vec<DataFileBuilder>, Failure> {
    let scratch = Scratch::new(path);
    let mut puffin =
        PuffinWriter::new(&scratch.output()?, HashMap::new(), false).await.map_err(Failure::fatal)?;
    let mut builders = Vec::new();
    let mut offset = HEADER_BYTES;
    for (data_file, positions) in vectors {
        let data = encode(positions)?;
        let len = data.len() as i64;
        let mut builder = DataFileBuilder::default();
        builder
            .content(DataContentType::PositionDeletes)
            .file_format(DataFileFormat::Puffin)
            .file_path(scratch.path.clone())
            .record_count(positions.len())
            .content_offset(Some(offset))
            .content_size_in_bytes(Some(len));
        builders.push(builder);
        offset += len;
        let properties =
            [("referenced-data-file", (*data_file).to_owned()), ("cardinality", positions.len().to_string())];
        // The snapshot and its number are inherited from the manifest.
        let blob = Blob::builder()
            .r#type(DELETION_VECTOR_V1.to_owned())
            .fields(vec![RESERVED_FIELD_ID_POS])
            .snapshot_id(-1)
            .sequence_number(-1)
            .data(data)
            .properties(properties.map(|(name, value)| (name.to_owned(), value)).into());
        puffin.add(blob.build(), CompressionCodec::None).await.map_err(Failure::fatal)?;
    }
    let size = puffin.close().await.map_err(Failure::fatal)?.size;
    scratch.upload(storage).await?;
    builders.iter_mut().for_each(|builder| _ = builder.file_size_in_bytes(size));
    Ok(builders)
}
