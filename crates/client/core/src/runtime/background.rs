//! A thread of this library, shared by all members of groups in the process. Their heartbeats go on while the application
//! computes, also when its runtime has a single thread (Kafka: `HeartbeatThread`, `ConsumerNetworkThread`).

use std::io;
use std::sync::OnceLock;
use std::thread;

use tokio::runtime::{Builder, Handle};

/// The runtime of the thread, which starts with the first call. Without a thread it is the runtime of the caller.
pub fn runtime() -> Handle {
    static OWN: OnceLock<Option<Handle>> = OnceLock::new();
    OWN.get_or_init(|| start().ok()).clone().unwrap_or_else(Handle::current)
}

/// The thread ends with the process.
fn start() -> io::Result<Handle> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let handle = runtime.handle().clone();
    let thread = thread::Builder::new().name("klamm-heartbeats".to_owned());
    thread.spawn(move || runtime.block_on(std::future::pending::<()>()))?;
    Ok(handle)
}
