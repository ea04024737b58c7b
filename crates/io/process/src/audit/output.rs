//! Where the lines of the audit log go: to a file for each hour, or to standard output.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::{DirBuilderExt, FileExt, FileTypeExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use klamm_audit::Entry;
use tracing::error;

use super::LOGGER;
use crate::logging::{HourlyFile, now_ms};

/// Size of the end of an existing file in which its last event is searched.
const TAIL_BYTES: u64 = 1 << 20;
/// Number of unread bytes in a pipe above which events wait. That is a quarter of its usual size.
const PIPE_BYTES_MAX: u64 = 16 << 10;
/// Time after which such a wait counts as a failure.
const PIPE_WAIT_MAX: Duration = Duration::from_secs(2);

pub trait Output: Send {
    /// Returns true if the next write goes to another file than the last one.
    fn prepare(&mut self, now_ms: u64) -> io::Result<bool>;

    /// Writes some of the bytes, and returns their number.
    fn write(&mut self, lines: &[u8]) -> io::Result<usize>;

    fn sync(&mut self) -> io::Result<()>;
}

/// The absolute path that a value of `klamm.audit.log` names; `None` for standard output. It creates nothing.
///
/// # Errors
/// It cannot be a regular file.
pub fn file_of(target: &str) -> io::Result<Option<PathBuf>> {
    let word = target.to_ascii_lowercase();
    if matches!(word.as_str(), "stdout" | "/dev/stdout") {
        return Ok(None);
    }
    // A Connect worker opens the log before it resolves the placeholders of its settings.
    if target.contains("${") {
        return Err(io::Error::other("it has a placeholder that is not resolved; write the path itself"));
    }
    let is_no_path =
        matches!(word.as_str(), "stderr" | "true" | "false" | "on" | "off") || word.starts_with('~');
    // Opening a named pipe would wait for its reader, and a device must not be renamed.
    if is_no_path || fs::metadata(target).is_ok_and(|found| !found.is_file()) {
        return Err(io::Error::other("it is not the path of a regular file; name a file, or stdout"));
    }
    // Links are resolved, because the hourly renaming is meant for the file itself.
    let path = std::path::absolute(target)?;
    let existing = path.ancestors().find(|it| it.exists()).unwrap_or(&path);
    if existing != path && !existing.is_dir() {
        return Err(io::Error::other(format!("{} is not a folder", existing.display())));
    }
    let missing = path.components().skip(existing.components().count());
    Ok(Some(fs::canonicalize(existing)?.components().chain(missing).collect()))
}

/// Also returns the number of the last event that a process with this `name` has written there, or 0.
pub fn open(file: Option<PathBuf>, name: &str) -> io::Result<(Box<dyn Output>, u64)> {
    let Some(path) = file else {
        return Ok((Box::new(StandardOutput::new(io::stdout().as_fd().try_clone_to_owned()?.into())?), 0));
    };
    let folder = path.parent().unwrap_or(&path).to_owned();
    create_folder(&folder)?;
    let file = HourlyFile::open(path.clone(), HourlyFile::PRIVATE, now_ms())?;
    let tail = tail(&path)?;
    let sequence =
        tail.rsplit(|byte| *byte == b'\n').find_map(|line| Entry::sequence_of(line, name)).unwrap_or(0);
    let is_torn = tail.last().is_some_and(|byte| *byte != b'\n');
    Ok((Box::new(Files { file, folder, is_torn, is_new: true }), sequence))
}

fn create_folder(folder: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o750).create(folder)
}

fn tail(path: &Path) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let mut tail = vec![0; length.min(TAIL_BYTES) as usize];
    file.read_exact_at(&mut tail, length.saturating_sub(TAIL_BYTES))?;
    Ok(tail)
}

struct Files {
    file: HourlyFile,
    folder: PathBuf,
    /// A crash has left the file without its last line feed.
    is_torn: bool,
    /// The file's name may not be durable yet.
    is_new: bool,
}

impl Output for Files {
    fn prepare(&mut self, now_ms: u64) -> io::Result<bool> {
        if self.is_torn {
            self.file.file().write_all(b"\n")?;
            self.is_torn = false;
        }
        if !self.folder.exists() {
            create_folder(&self.folder)?;
        }
        let ended = match self.file.follow_path(now_ms)? {
            None => self.file.roll(now_ms)?,
            ended => ended,
        };
        let Some(ended) = ended else { return Ok(false) };
        self.is_new = true;
        // A repetition would not help, and the new file must still be used.
        if let Err(error) = ended.sync_data() {
            error!(target: LOGGER, "cannot sync the previous file of the audit log, so its end may be lost: {error}");
        }
        Ok(true)
    }

    fn write(&mut self, lines: &[u8]) -> io::Result<usize> {
        self.file.file().write(lines)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.file.file().sync_data()?;
        if std::mem::take(&mut self.is_new) {
            File::open(&self.folder)?.sync_all()?;
        }
        Ok(())
    }
}

/// A descriptor of its own, because the buffer of [`io::Stdout`] would hide how much was written.
pub struct StandardOutput {
    file: File,
    is_pipe: bool,
}

impl StandardOutput {
    pub fn new(file: File) -> io::Result<StandardOutput> {
        Ok(StandardOutput { is_pipe: file.metadata()?.file_type().is_fifo(), file })
    }
}

impl Output for StandardOutput {
    fn prepare(&mut self, _: u64) -> io::Result<bool> {
        Ok(false)
    }

    /// Writes one line at a time under the lock of the ordinary log, so that their lines do not mix.
    fn write(&mut self, lines: &[u8]) -> io::Result<usize> {
        let line = lines.split_inclusive(|byte| *byte == b'\n').next().unwrap_or_default();
        // A full pipe would block the ordinary log, and with it the threads that serve clients.
        let patience = Instant::now() + PIPE_WAIT_MAX;
        while self.is_pipe
            && rustix::io::ioctl_fionread(&self.file).is_ok_and(|unread| unread > PIPE_BYTES_MAX)
        {
            if Instant::now() >= patience {
                return Err(io::Error::new(io::ErrorKind::WouldBlock, "nothing reads it"));
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        let _ordinary_log = io::stdout().lock();
        self.file.write(line)
    }

    fn sync(&mut self) -> io::Result<()> {
        Ok(())
    }
}
