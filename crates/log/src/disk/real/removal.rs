//! Removes large files in steps. A file system that frees a whole segment at once may occupy the disk for half a second
//! with discarding its blocks, and all syncs wait meanwhile.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Number of bytes that are freed at a time. A multiple of the largest pages, so no page is changed that a socket still
/// has to send.
const STEP_BYTES: u64 = 2 << 20;

/// Maximum size of a file that is freed at once.
const LARGE_BYTES: u64 = 8 << 20;

/// Removes the name first, so that a crash leaves no shortened file. Readers of a large file then find its end early.
pub fn remove_file(path: &Path) -> io::Result<()> {
    let is_large = fs::symlink_metadata(path).is_ok_and(|found| found.is_file() && found.len() > LARGE_BYTES);
    let file = is_large.then(|| File::options().write(true).open(path).ok()).flatten();
    fs::remove_file(path)?;
    // After an error, closing the file frees the rest.
    let _ = file.map(|file| shorten(&file));
    Ok(())
}

fn shorten(file: &File) -> io::Result<()> {
    let found = file.metadata()?;
    // The file has another name, such as in a backup made with hard links.
    if found.nlink() > 0 {
        return Ok(());
    }
    (0..found.len().div_ceil(STEP_BYTES)).rev().try_for_each(|steps| file.set_len(steps * STEP_BYTES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_file_is_shortened_only_when_its_last_name_is_removed() {
        let dir = tempfile::TempDir::new().unwrap();
        let [name, hard, symbolic] = ["name", "hard", "symbolic"].map(|name| dir.path().join(name));
        let (file, len) = (File::create(&name).unwrap(), LARGE_BYTES + 1);
        file.set_len(len).unwrap();
        fs::hard_link(&name, &hard).unwrap();
        std::os::unix::fs::symlink(&name, &symbolic).unwrap();
        for (path, left) in [(symbolic, len), (name, len), (hard, 0)] {
            remove_file(&path).unwrap();
            assert_eq!(file.metadata().unwrap().len(), left, "after {}", path.display());
        }
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
