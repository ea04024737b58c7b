//! The commands of `fcntl` that rustix lacks.

#![expect(unsafe_code, reason = "the calls get an open descriptor, and numbers or a reference")]

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;

use libc::c_int;

/// The crate libc lacks this command for most targets.
const F_SETSIG: c_int = 10;

/// Locks the whole file until it is closed; false if it is locked already.
///
/// The lock belongs to the open file, so it also excludes other threads. It conflicts with the POSIX lock that Java takes.
/// `flock` is no alternative: Java does not see it, and on NFS it conflicts with a POSIX lock of the same process.
pub fn try_lock(file: &File) -> io::Result<bool> {
    // SAFETY: the structure has only numbers. Zeros select the whole file.
    let mut whole: libc::flock = unsafe { std::mem::zeroed() };
    whole.l_type = libc::F_WRLCK as libc::c_short;
    // SAFETY: the command reads one `flock`.
    match outcome(unsafe { libc::fcntl(file.as_raw_fd(), libc::F_OFD_SETLK, &raw const whole) }) {
        Ok(()) => Ok(true),
        Err(error) if matches!(error.raw_os_error(), Some(libc::EAGAIN | libc::EACCES)) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Whether no one else has the file open. The kernel grants a write lease only then.
pub fn is_only_user(file: &File) -> bool {
    // SAFETY: these commands take a number.
    let set =
        |command: c_int, value: c_int| outcome(unsafe { libc::fcntl(file.as_raw_fd(), command, value) });
    // Opening a leased file signals the holder: by default with SIGIO, which ends the process. SIGURG is ignored.
    set(F_SETSIG, libc::SIGURG)
        .and_then(|()| set(libc::F_SETLEASE, libc::F_WRLCK))
        .and_then(|()| set(libc::F_SETLEASE, libc::F_UNLCK))
        .is_ok()
}

fn outcome(returned: c_int) -> io::Result<()> {
    if returned == -1 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use rustix::fs::{FlockOperation, fcntl_lock};

    use super::*;

    #[test]
    fn a_lock_excludes_another_one_and_that_of_java() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let other = file.reopen().unwrap();
        assert!(try_lock(file.as_file()).unwrap());
        assert!(!try_lock(&other).unwrap());
        assert!(fcntl_lock(&other, FlockOperation::NonBlockingLockExclusive).is_err());

        let file = tempfile::NamedTempFile::new().unwrap();
        let other = file.reopen().unwrap();
        fcntl_lock(&other, FlockOperation::NonBlockingLockExclusive).unwrap();
        assert!(!try_lock(file.as_file()).unwrap());
    }
}
