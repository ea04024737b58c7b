//! Priorities of threads, for when more threads have work than there are processors.

/// How much the `nice` value of a thread is raised. While one thread of normal priority is busy, it still gets a quarter
/// of a processor, so that other threads wait only briefly for locks that it holds.
const STEPS: i32 = 5;

/// Gives the calling thread a lower priority than the other threads of the process.
pub fn lower_priority() {
    use rustix::process::{getpriority_process, setpriority_process};
    // On Linux, `nice` values belong to threads. If the system refuses, all threads have the same priority.
    let _ = getpriority_process(None).and_then(|now| setpriority_process(None, now + STEPS));
}
