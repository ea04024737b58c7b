//! Reads the image out of a file of the metadata log: a snapshot, or the log's first segment (Kafka:
//! `SnapshotFileReader`).

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use klamm_log::disk::{Disk, DiskLock, OpenMode};
use klamm_metadata::batch::{self, Content, MetadataBatchFault};
use klamm_metadata::{ImageHistory, MetadataImage, ReplayFault};
use klamm_records::BatchFault;

use klamm_tool_base::command_line::files::unreadable;
use klamm_tool_base::command_line::secrets::Secrets;
use klamm_tool_base::exception::Exception;

/// Why a file has no image.
#[derive(Debug)]
enum NoImage {
    Batch {
        position: usize,
        source: MetadataBatchFault,
    },
    Replay {
        offset: i64,
        source: ReplayFault,
    },
    /// A later segment of the log: the records before it are in a snapshot.
    NotFirst {
        base_offset: i64,
    },
    Empty,
}

impl fmt::Display for NoImage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NoImage::Batch { position, source } => write!(f, "at byte {position}: {source}"),
            NoImage::Replay { offset, source } => write!(f, "record batch at offset {offset}: {source}"),
            NoImage::NotFirst { base_offset } => write!(
                f,
                "the log segment begins at offset {base_offset}: only the first segment and snapshots can be read"
            ),
            NoImage::Empty => f.write_str("the file has no metadata records"),
        }
    }
}

/// Locks the log directory of a file if a node may be using it.
///
/// # Errors
/// The exception of a directory that is in use.
pub fn lock(disk: &dyn Disk, file: &Path) -> Result<Option<Box<dyn DiskLock>>, Exception> {
    let parent = |path: &Path| path.parent().map_or_else(|| path.to_owned(), Path::to_owned);
    let directory: PathBuf = parent(&parent(file));
    let path = directory.join(".lock");
    if disk.stat(&path).is_err() {
        return Ok(None);
    }
    match disk.lock(&path).map_err(|fault| unreadable(&path.to_string_lossy(), &fault))? {
        Some(lock) => Ok(Some(lock)),
        None => {
            let directory = std::path::absolute(&directory).unwrap_or(directory);
            let text = format!(
                "Unable to lock {}. Please ensure that no broker or controller process is using this directory before \
                 proceeding.",
                directory.display()
            );
            Err(Exception::new("java.lang.RuntimeException", text))
        }
    }
}

/// The image after all records of a file.
///
/// # Errors
/// The exception of a file that cannot be read.
pub fn image(disk: &dyn Disk, path: &Path, secrets: Secrets) -> Result<Arc<MetadataImage>, Exception> {
    let name = path.to_string_lossy();
    let read = || {
        let file = disk.open(path, OpenMode::Read)?;
        let mut bytes = vec![0; usize::try_from(file.len()?).unwrap_or(usize::MAX)];
        file.read_exact_at(&mut bytes, 0)?;
        Ok(bytes)
    };
    let bytes = read().map_err(|fault| unreadable(&name, &fault).in_future())?;
    replay(&bytes, secrets).map_err(|fault| {
        Exception::new("java.lang.RuntimeException", format!("{name} cannot be read: {fault}"))
    })
}

/// Applies all batches, up to one whose end is missing. Control batches count only if records follow, so that the image
/// has the offset of its last record.
fn replay(bytes: &[u8], secrets: Secrets) -> Result<Arc<MetadataImage>, NoImage> {
    let mut images = ImageHistory::default();
    let mut position = 0;
    let mut passed = Vec::new();
    while position < bytes.len() {
        let (mut batch, length) = match batch::decode(&bytes[position..]) {
            Ok(decoded) => decoded,
            Err(MetadataBatchFault::Batch(BatchFault::Truncated { .. })) => break,
            Err(source) => return Err(NoImage::Batch { position, source }),
        };
        if position == 0 && batch.stamp.base_offset != 0 {
            return Err(NoImage::NotFirst { base_offset: batch.stamp.base_offset });
        }
        position += length;
        if let Content::Data(records) = &mut batch.content {
            records.iter_mut().for_each(|versioned| secrets.redact(&mut versioned.record));
        }
        let is_control = matches!(batch.content, Content::Control(_));
        passed.push(batch);
        if is_control {
            continue;
        }
        for batch in passed.drain(..) {
            let offset = batch.stamp.base_offset;
            images.load_decoded(batch).map_err(|source| NoImage::Replay { offset, source })?;
        }
    }
    match images.next_offset() {
        0 => Err(NoImage::Empty),
        _ => Ok(Arc::new(images.settled().clone())),
    }
}

#[cfg(test)]
mod tests {
    use klamm_metadata::batch::Stamp;
    use klamm_metadata::records::ConfigRecord;
    use klamm_metadata::{VersionedRecord, image::ConfigResource};

    use super::*;

    fn batch(base_offset: i64, value: &str) -> Vec<u8> {
        let record = ConfigRecord {
            resource_type: 2,
            resource_name: "t".to_owned(),
            name: "retention.ms".to_owned(),
            value: Some(value.to_owned()),
        };
        let stamp = Stamp { base_offset, epoch: 3, append_time_ms: 7 };
        batch::encode_data(stamp, &[VersionedRecord::new(record, 0)]).to_vec()
    }

    #[test]
    fn a_log_is_read_up_to_an_incomplete_batch() {
        let mut log = [batch(0, "1"), batch(1, "2"), batch(2, "3")].concat();
        log.truncate(log.len() - 1);
        let image = replay(&log, Secrets::Hidden).expect("an image");
        assert_eq!(image.provenance.last_contained_offset, 1);
        assert_eq!(image.configs.get(&ConfigResource::topic("t"))["retention.ms"], "2");
    }

    #[test]
    fn other_files_are_refused() {
        let fault = |bytes: &[u8]| replay(bytes, Secrets::Hidden).expect_err("no image").to_string();
        assert_eq!(fault(&[]), "the file has no metadata records");
        let later = "the log segment begins at offset 5: only the first segment and snapshots can be read";
        assert_eq!(fault(&batch(5, "1")), later);
        assert_eq!(fault(&[b'x'; 100]), "at byte 0: unknown magic 120");
    }
}
