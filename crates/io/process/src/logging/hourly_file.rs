//! A file such as `server.log`, renamed to `server.log.2026-12-20-13` at the end of its hour (Kafka: `KafkaAppender` of
//! `log4j2.yaml`). Renamed files are kept.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use super::timestamp;

/// The file of the current hour.
pub struct HourlyFile {
    path: PathBuf,
    /// The permissions of new files, before the umask.
    mode: u32,
    file: File,
    /// Local time, as in the names of renamed files.
    hour: String,
}

impl HourlyFile {
    pub const PUBLIC: u32 = 0o666;
    pub const PRIVATE: u32 = 0o600;

    /// Opens the file for appending. An existing file belongs to the hour of its last line.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn open(path: PathBuf, mode: u32, now_ms: u64) -> io::Result<HourlyFile> {
        let file = append_to(&path, mode)?;
        let metadata = file.metadata()?;
        let modified = metadata.modified()?.duration_since(UNIX_EPOCH).unwrap_or_default();
        let last_ms = if metadata.len() == 0 { now_ms } else { modified.as_millis() as u64 };
        Ok(HourlyFile { path, mode, file, hour: timestamp::hour(last_ms) })
    }

    /// Appends `lines`, to a new file if an hour has begun.
    ///
    /// # Errors
    /// The lines cannot be written. Later calls try again.
    pub fn write(&mut self, lines: &[u8], now_ms: u64) -> io::Result<()> {
        self.roll(now_ms)?;
        self.file.write_all(lines)
    }

    pub fn file(&self) -> &File {
        &self.file
    }

    /// Begins a new file if an hour has begun. Returns the file that has ended.
    ///
    /// # Errors
    /// The new file cannot be opened. Later calls try again.
    pub fn roll(&mut self, now_ms: u64) -> io::Result<Option<File>> {
        let hour = timestamp::hour(now_ms);
        let mut ended = None;
        if hour != self.hour {
            let renamed = self.path.with_added_extension(&self.hour);
            // When the clock is set back, an hour comes twice: the file then stays and gets the lines of both.
            // Without a file at `path`, an earlier call has renamed it and could not open the next.
            if !renamed.exists() || !self.path.exists() {
                let _ = fs::rename(&self.path, renamed);
                ended = Some(std::mem::replace(&mut self.file, append_to(&self.path, self.mode)?));
            }
            self.hour = hour;
        }
        Ok(ended)
    }

    /// Opens the path again if another program has renamed or deleted the file. Returns the file that has ended.
    ///
    /// # Errors
    /// The new file cannot be opened. Later calls try again.
    pub fn follow_path(&mut self, now_ms: u64) -> io::Result<Option<File>> {
        let own = self.file.metadata()?;
        if fs::metadata(&self.path).is_ok_and(|named| named.dev() == own.dev() && named.ino() == own.ino()) {
            return Ok(None);
        }
        let opened = HourlyFile::open(self.path.clone(), self.mode, now_ms)?;
        Ok(Some(std::mem::replace(self, opened).file))
    }
}

fn append_to(path: &Path, mode: u32) -> io::Result<File> {
    File::options().create(true).append(true).mode(mode).open(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: &str = "server.log";

    const HOUR_MS: u64 = 3_600_000;

    #[test]
    fn each_hour_has_its_own_file() {
        let dir = tempfile::tempdir().expect("a directory");
        let start = 1_795_260_000_000;
        let read = |name: &str| fs::read_to_string(dir.path().join(name)).unwrap_or_default();
        let renamed = |ms| format!("{NAME}.{}", timestamp::hour(ms));
        let mut file = HourlyFile::open(dir.path().join(NAME), HourlyFile::PUBLIC, start).expect("a file");
        let mut write = |line: &str, ms| file.write(line.as_bytes(), ms).expect("room on the disk");
        write("a\n", start);
        write("b\n", start + 1);
        write("c\n", start + HOUR_MS);
        assert_eq!((read(&renamed(start)), read(NAME)), ("a\nb\n".to_owned(), "c\n".to_owned()));
        // The clock is set back, and the hour comes again.
        write("d\n", start);
        write("e\n", start + HOUR_MS);
        assert_eq!(read(&renamed(start)), "a\nb\n", "no file is replaced");
        assert_eq!(read(&renamed(start + HOUR_MS)) + &read(NAME), "c\nd\ne\n");
    }

    #[test]
    fn a_file_that_was_renamed_without_a_successor_gets_one() {
        let dir = tempfile::tempdir().expect("a directory");
        let (start, path) = (1_795_260_000_000, dir.path().join(NAME));
        let mut file = HourlyFile::open(dir.path().join(NAME), HourlyFile::PUBLIC, start).expect("a file");
        file.write(b"a\n", start).expect("room on the disk");
        fs::rename(&path, dir.path().join(format!("{NAME}.{}", timestamp::hour(start)))).expect("renamed");
        file.write(b"b\n", start + HOUR_MS).expect("room on the disk");
        assert_eq!(fs::read_to_string(path).expect("a new file"), "b\n");
    }

    #[test]
    fn a_start_continues_the_file() {
        let dir = tempfile::tempdir().expect("a directory");
        fs::write(dir.path().join(NAME), "a\n").expect("a file");
        let modified =
            fs::metadata(dir.path().join(NAME)).and_then(|found| found.modified()).expect("a time");
        let ms = modified.duration_since(UNIX_EPOCH).expect("after 1970").as_millis() as u64;
        let later = ms + 2 * HOUR_MS;
        let mut file = HourlyFile::open(dir.path().join(NAME), HourlyFile::PUBLIC, later).expect("a file");
        file.write(b"b\n", later).expect("room on the disk");
        let old = fs::read_to_string(dir.path().join(format!("{NAME}.{}", timestamp::hour(ms))));
        assert_eq!(old.expect("renamed"), "a\n");
        assert_eq!(fs::read_to_string(dir.path().join(NAME)).expect("a new one"), "b\n");
    }
}
