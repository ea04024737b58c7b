//! The writer with real files, and with a disk that becomes full.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Mutex;

use klamm_audit::{Client, Entry, Service};

use super::*;

fn writer(output: Box<dyn Output>, sequence: u64) -> Writer {
    let audit = Audit::new(TopicPatterns::default(), RandomState::new(), || 0, || {});
    Writer::new(audit, Origin { name: "node-1".into(), host: "h".into() }, output, "a.log", sequence)
}

fn file_writer(path: &Path) -> Writer {
    let (output, sequence) = output::open(file_of(path.to_str().unwrap()).unwrap(), "node-1").unwrap();
    writer(output, sequence)
}

fn log_in(writer: &Writer, user: &str) {
    writer.audit.login(&Client::new(Service::Broker, user, [127, 0, 0, 1].into()), "PLAIN");
}

/// The numbers of the lines; `None` for a line that is no event.
fn numbers(bytes: &[u8]) -> Vec<Option<u64>> {
    bytes.split_inclusive(|byte| *byte == b'\n').map(|line| Entry::sequence_of(line, "node-1")).collect()
}

/// The numbers in all files whose names begin like this. An hour may begin during a test.
fn numbers_in(folder: &Path, name: &str) -> Vec<Option<u64>> {
    let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap());
    let files = files.filter(|entry| entry.file_name().to_str().unwrap().starts_with(name));
    let mut all = Vec::from_iter(files.flat_map(|entry| numbers(&fs::read(entry.path()).unwrap())));
    all.sort();
    all
}

#[test]
fn the_file_is_private_and_a_start_after_a_crash_continues_it() {
    let dir = tempfile::tempdir().unwrap();
    let folder = dir.path().join("new");
    let path = folder.join("a.log");
    file_writer(&path).turn(true);
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    fs::write(&path, [fs::read(&path).unwrap(), br#"{"time":17"#.to_vec()].concat()).unwrap();
    file_writer(&path).finish();
    assert_eq!(numbers_in(&folder, "a.log"), [None, Some(1), Some(2), Some(3)]);
}

#[test]
fn a_file_that_was_renamed_or_deleted_gets_a_successor() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("a.log");
    let mut writer = file_writer(&path);
    writer.turn(true);
    fs::rename(&path, dir.path().join("rotated")).unwrap();
    log_in(&writer, "a");
    writer.turn(true);
    assert_eq!(numbers_in(dir.path(), "rotated"), [Some(1)]);
    assert_eq!(numbers(&fs::read(&path).unwrap()), [Some(2)]);
    fs::remove_dir_all(dir.path()).unwrap();
    log_in(&writer, "b");
    writer.turn(true);
    assert_eq!(numbers(&fs::read(&path).unwrap()), [Some(3)]);
}

#[test]
fn what_is_no_regular_file_is_refused() {
    for target in ["/dev/null", "/", "stderr", "true", "~/a.log"] {
        let refusal = AuditWriter::start(target, TopicPatterns::default(), "n").err().unwrap();
        assert!(refusal.starts_with("klamm.audit.log: ") && refusal.contains("regular file"), "{refusal}");
    }
}

/// The bytes of a file, and the free space.
#[derive(Clone, Default)]
struct Disk(Arc<Mutex<(Vec<u8>, usize)>>);

impl Output for Disk {
    fn prepare(&mut self, _: u64) -> io::Result<bool> {
        Ok(false)
    }

    fn write(&mut self, lines: &[u8]) -> io::Result<usize> {
        let (bytes, free) = &mut *self.0.lock().unwrap();
        let count = lines.len().min(*free);
        bytes.extend(&lines[..count]);
        *free -= count;
        if count == 0 { Err(io::ErrorKind::StorageFull.into()) } else { Ok(count) }
    }

    fn sync(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn a_full_disk_tears_no_line_and_loses_nothing_that_fits_into_memory() {
    let disk = Disk::default();
    let mut writer = writer(Box::new(disk.clone()), 0);
    for user in ["a", "b", "c"] {
        disk.0.lock().unwrap().1 = 100;
        log_in(&writer, user);
        writer.turn(true);
        assert!(writer.audit.trouble().is_some_and(|it| it.cause.starts_with("cannot write the audit log")));
    }
    disk.0.lock().unwrap().1 = usize::MAX;
    writer.turn(true);
    assert!(writer.audit.trouble().is_none());
    assert_eq!(numbers(&disk.0.lock().unwrap().0), [1, 2, 3, 4].map(Some));
}

/// Only Linux tells the writer of a pipe how much is unread.
#[cfg(target_os = "linux")]
#[test]
fn events_leave_room_for_the_ordinary_log_in_a_pipe_without_a_reader() {
    let (reader, pipe) = io::pipe().unwrap();
    let output = output::StandardOutput::new(std::os::fd::OwnedFd::from(pipe).into()).unwrap();
    let mut writer = writer(Box::new(output), 0);
    (0..80).for_each(|number| log_in(&writer, &number.to_string()));
    writer.turn(true);
    assert!(writer.audit.trouble().is_some_and(|it| it.cause.contains("nothing reads it")));
    assert!(rustix::io::ioctl_fionread(&reader).unwrap() < 20 << 10);
}

#[test]
fn a_placeholder_does_not_become_the_name_of_a_file() {
    assert!(file_of("${env:AUDIT_LOG}").is_err_and(|error| error.to_string().contains("placeholder")));
}
