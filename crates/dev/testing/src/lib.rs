//! Helpers that keep the result of a test independent of chance, of the load of the machine and of other tests.
//!
//! Only tests depend on this crate.

pub mod mutation;
pub mod process;
pub mod random;
pub mod timing;

/// The name of the running test, which the test harness gives to its thread.
fn test_name() -> String {
    std::thread::current().name().expect("called on the thread of a test").to_owned()
}
