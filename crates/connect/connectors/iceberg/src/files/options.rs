//! What the properties of a table say about its files.

use std::collections::HashMap;

use klamm_connect_api::Failure;
use parquet::basic::{BrotliLevel, Compression, GzipLevel, ZstdLevel};
use parquet::file::properties::WriterProperties;

use super::statistics::Limits;

/// The stores allow keys of 1,024 bytes.
const PATH_BYTES_MAX: usize = 2048;

pub struct FileOptions {
    pub data_folder: String,
    pub metadata_folder: String,
    /// The size at which a file ends.
    pub target_bytes: u64,
    pub(super) parquet: WriterProperties,
    pub(super) limits: Limits,
}

impl FileOptions {
    /// Files and their row groups are in memory as a whole, so `buffer_bytes` limits their sizes too.
    ///
    /// # Errors
    /// A fatal failure if a property is invalid.
    pub fn new(
        location: &str,
        properties: &HashMap<String, String>,
        buffer_bytes: usize,
    ) -> Result<FileOptions, Failure> {
        let get = |name: &str| properties.get(name).map(|value| value.trim());
        let size = |name: &str, default: usize| match get(name) {
            Some(text) => text.parse().ok().filter(|size| *size > 0).ok_or_else(|| invalid(name)),
            None => Ok(default),
        };
        let folder = |name: &str, default: &str| match get(name) {
            Some(folder) => folder.trim_end_matches('/').to_owned(),
            None => format!("{}/{default}", location.trim_end_matches('/')),
        };
        let codec =
            compression(get("write.parquet.compression-codec"), get("write.parquet.compression-level"));
        let parquet = WriterProperties::builder()
            .set_compression(
                codec.ok_or_else(|| invalid("write.parquet.compression-codec or compression-level"))?,
            )
            .set_max_row_group_bytes(Some(
                size("write.parquet.row-group-size-bytes", 128 << 20)?.min(buffer_bytes / 16),
            ))
            .set_data_page_size_limit(size("write.parquet.page-size-bytes", 1 << 20)?)
            // A column with more different values than this costs much time for its dictionary, and gains little.
            .set_dictionary_page_size_limit(128 << 10)
            // The path in a file of position deletes must be whole in its bounds.
            .set_statistics_truncate_length(Some(PATH_BYTES_MAX));
        Ok(FileOptions {
            data_folder: folder("write.data.path", "data"),
            metadata_folder: folder("write.metadata.path", "metadata"),
            target_bytes: size("write.target-file-size-bytes", 512 << 20)?.min(buffer_bytes / 4) as u64,
            parquet: parquet.build(),
            limits: Limits::new(properties).map_err(|name| invalid(&name))?,
        })
    }

    /// A new path in the folder of data. Folders for partitions are optional, and would have users' text in their names.
    pub fn data_path(&self, end: &str) -> String {
        format!("{}/{}{end}", self.data_folder, uuid::Uuid::new_v4())
    }
}

fn invalid(name: &str) -> Failure {
    Failure::fatal(format!("the table property {name} has a value that Klamm cannot use"))
}

fn compression(codec: Option<&str>, level: Option<&str>) -> Option<Compression> {
    let level = |default: u32| level.map_or(Some(default), |text| text.parse().ok());
    Some(match codec.unwrap_or("zstd").to_ascii_lowercase().as_str() {
        "zstd" => Compression::ZSTD(ZstdLevel::try_new(level(1)? as i32).ok()?),
        "gzip" => Compression::GZIP(GzipLevel::try_new(level(6)?).ok()?),
        "brotli" => Compression::BROTLI(BrotliLevel::try_new(level(1)?).ok()?),
        "snappy" => Compression::SNAPPY,
        "lz4" => Compression::LZ4,
        "lz4_raw" => Compression::LZ4_RAW,
        "uncompressed" | "none" => Compression::UNCOMPRESSED,
        _ => return None,
    })
}
