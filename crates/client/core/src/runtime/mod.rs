//! Time, retries and tasks, for all parts of the client.
//!
//! - `clock`: the time; `backoff`: pauses before retries; `repeated_fault_log`: log lines about lasting faults
//! - [`concurrent`]: futures on the caller's task; [`background`]: the library's own thread

pub mod background;
pub(crate) mod backoff;
pub(crate) mod clock;
pub mod concurrent;
mod repeated_fault_log;

use std::pin::Pin;

pub use clock::now_ms;
pub use repeated_fault_log::RepeatedFaultLog;

/// The result of an asynchronous function that is compiled once, in this crate. An `async fn` is compiled again in each crate
/// that awaits it, together with everything that it awaits, and with the optimisation level of that crate. Each type of future
/// that is spawned also compiles its own copy of tokio's task.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A [`BoxFuture`] for functions whose futures programs may rely on to be `Sync`.
pub type SyncBoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + Sync + 'a>>;
