//! Does the same for many logs, on threads of the caller.

use klamm_base::owned::Mutex;

/// Calls a function on some threads at the same time, and returns when all calls have.
pub type OnThreads<'a> = &'a dyn Fn(&(dyn Fn() + Sync));

/// Uses only the caller's thread.
pub const ON_THIS_THREAD: OnThreads<'static> = &|work| work();

/// The results for all items. They are in the order of the items only with one thread.
pub(super) fn map<T: Send, R: Send>(
    items: Vec<T>,
    threads: OnThreads<'_>,
    work: impl Fn(T) -> R + Sync,
) -> Vec<R> {
    let results = Mutex::new(Vec::with_capacity(items.len()));
    let items = Mutex::new(items.into_iter());
    threads(&|| {
        for result in std::iter::from_fn(|| items.lock().next()).map(&work) {
            results.lock().push(result);
        }
    });
    results.into_inner()
}
