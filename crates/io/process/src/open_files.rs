//! The limit of open files. Shells and service managers often set 1,024, and let programs ask for more, as Java does.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Raises the limit as far as no privilege is needed.
pub fn raise_limit() {
    let limit = getrlimit(Resource::Nofile);
    // If this is refused, the limit stays as it is.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit });
}
