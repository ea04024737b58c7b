//! Reads that give up instead of waiting for the disk, for threads that serve many connections.
//!
//! The mode belongs to the thread, so the code between the caller and the file is the same for both kinds of read.

use std::cell::Cell;
use std::io;

thread_local! {
    /// Inside [`without_waiting`]: whether a call has given up.
    static HAS_GIVEN_UP: Cell<Option<bool>> = const { Cell::new(None) };
}

/// Ends the mode also after a panic.
struct Scope;

impl Drop for Scope {
    fn drop(&mut self) {
        HAS_GIVEN_UP.set(None);
    }
}

/// Runs `read`, in which calls to files fail unless the kernel can answer them from memory. Returns `None` if one has
/// failed for that reason. `read` must not write, and must not record such a failure.
pub fn without_waiting<T>(read: impl FnOnce() -> T) -> Option<T> {
    let _scope = Scope;
    HAS_GIVEN_UP.set(Some(false));
    let result = read();
    (!has_given_up()).then_some(result)
}

pub(crate) fn is_active() -> bool {
    HAS_GIVEN_UP.get().is_some()
}

pub(crate) fn has_given_up() -> bool {
    HAS_GIVEN_UP.get() == Some(true)
}

/// The error of a call that would wait.
pub(crate) fn give_up() -> io::Error {
    HAS_GIVEN_UP.set(Some(true));
    io::ErrorKind::WouldBlock.into()
}
