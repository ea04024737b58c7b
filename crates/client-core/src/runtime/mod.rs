//! What all parts of the client use to wait and to run.
//!
//! - `clock`: the time; `backoff`: pauses before retries
//! - [`concurrent`]: futures on the caller's task; `background`: the library's own thread

pub(crate) mod background;
pub(crate) mod backoff;
pub(crate) mod clock;
pub mod concurrent;
