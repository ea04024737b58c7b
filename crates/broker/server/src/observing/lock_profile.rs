//! Samples the processor time for which locks are held, for `cargo xtask bench --cores`.
//!
//! Each sample is a line of the file that [`VARIABLE`] names. It has the address of the lock, the number of the thread, the
//! nanoseconds that the sample stands for, and the place in the source that has taken the lock.

use std::cell::RefCell;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::panic::Location;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use klamm_base::lock::{self, Observer};
use klamm_base::rng::{Rng, SeededRng};

use crate::clock::cpu_time;

pub const VARIABLE: &str = "KLAMM_LOCK_PROFILE";

/// The maximum number of acquisitions that one sample stands for. Measuring all of them would slow down the node.
const PERIOD_MAX: u32 = 256;

/// The number of samples after which the period of a place doubles. Rare places stay exact, because their holds may be long.
const SAMPLES_PER_PERIOD: u32 = 4;

/// On average, a sample stands for at most about this time. So the places that matter have many samples.
const WEIGHT_MAX_NANOS: u64 = 50_000;

/// The number of counters for places. It is prime, because the addresses of places have regular distances.
const PLACES: usize = 4_093;

/// Begins to sample if [`VARIABLE`] is set.
///
/// # Errors
/// The file cannot be created.
pub fn start() -> io::Result<()> {
    if let Some(path) = std::env::var_os(VARIABLE) {
        lock::observe(Box::new(LockProfile(Mutex::new(BufWriter::new(File::create(path)?)))));
    }
    Ok(())
}

/// Has a lock of the standard library, which is not observed.
struct LockProfile<W>(Mutex<W>);

struct OfThread {
    number: u64,
    rng: SeededRng,
    places: Vec<Place>,
    /// The locks that are being measured.
    held: Vec<Sample>,
}

/// What a thread knows about one place in the source.
#[derive(Clone, Default)]
struct Place {
    /// One of 2 to the power of this number of acquisitions is measured.
    period_log: u32,
    samples: u32,
    nanos: u64,
}

impl Place {
    fn add(&mut self, held: Duration) {
        self.samples += 1;
        self.nanos += held.as_nanos() as u64;
        let by_weight = (WEIGHT_MAX_NANOS * u64::from(self.samples) / self.nanos.max(1)).max(1).ilog2();
        self.period_log = (self.samples / SAMPLES_PER_PERIOD).min(by_weight).min(PERIOD_MAX.ilog2());
    }
}

struct Sample {
    lock: usize,
    caller: &'static Location<'static>,
    period: u32,
    cpu_before: Duration,
    began: Instant,
}

thread_local! {
    static OF_THREAD: RefCell<OfThread> = {
        static THREADS: AtomicU64 = AtomicU64::new(0);
        let number = THREADS.fetch_add(1, Ordering::Relaxed);
        RefCell::new(OfThread { number, rng: SeededRng::new(number), places: vec![Place::default(); PLACES], held: Vec::new() })
    };
}

impl OfThread {
    fn place(&mut self, caller: &Location<'_>) -> &mut Place {
        &mut self.places[std::ptr::from_ref(caller).addr() % PLACES]
    }

    fn begin(&mut self, lock: usize, caller: &'static Location<'static>) -> bool {
        let period: u32 = 1 << self.place(caller).period_log;
        // Every n-th acquisition could always be that of the same partition.
        let is_chosen = self.rng.next_u64() & u64::from(period - 1) == 0;
        if is_chosen {
            self.held.push(Sample { lock, caller, period, cpu_before: cpu_time(), began: Instant::now() });
        }
        is_chosen
    }

    /// Returns the line for the sample of a lock.
    fn end(&mut self, lock: usize, now: Instant) -> Option<String> {
        let index = self.held.iter().position(|sample| sample.lock == lock)?;
        let Sample { caller, period, cpu_before, began, .. } = self.held.swap_remove(index);
        // The elapsed time includes waits for a disk or a processor. The processor time includes two system calls.
        let held = (now - began).min(cpu_time().saturating_sub(cpu_before));
        self.place(caller).add(held);
        let nanos = (held * period).as_nanos();
        Some(format!("{lock:x} {} {nanos} {}:{}\n", self.number, caller.file(), caller.line()))
    }
}

// A thread that ends may take locks after its thread-local state is gone.
impl<W: Write + Send> Observer for LockProfile<W> {
    fn acquired(&self, lock: usize, caller: &'static Location<'static>) -> bool {
        OF_THREAD.try_with(|thread| thread.borrow_mut().begin(lock, caller)).unwrap_or(false)
    }

    fn releasing(&self, lock: usize) {
        let now = Instant::now();
        if let Ok(Some(line)) = OF_THREAD.try_with(|thread| thread.borrow_mut().end(lock, now)) {
            // A full disk ends the profile, and not the node.
            let _ = self.0.lock().unwrap_or_else(PoisonError::into_inner).write_all(line.as_bytes());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_frequent_and_short_holds_are_skipped() {
        let period_after = |samples: usize, nanos: u64| {
            let mut place = Place::default();
            (0..samples).for_each(|_| place.add(Duration::from_nanos(nanos)));
            1 << place.period_log
        };
        assert_eq!(period_after(3, 50), 1);
        assert_eq!(period_after(1_000, 50), PERIOD_MAX);
        assert_eq!(period_after(1_000, 10_000), 4);
        assert_eq!(period_after(1_000, 1_000_000), 1);
    }

    #[test]
    fn locks_may_be_released_in_any_order() {
        let profile = LockProfile(Mutex::new(Vec::new()));
        assert!(profile.acquired(0xa0, Location::caller()) && profile.acquired(0xb0, Location::caller()));
        profile.releasing(0xa0);
        profile.releasing(0xb0);
        let text = String::from_utf8(profile.0.into_inner().unwrap()).unwrap();
        let lines: Vec<Vec<&str>> = text.lines().map(|line| line.split(' ').collect()).collect();
        assert_eq!([lines[0][0], lines[1][0]], ["a0", "b0"]);
        assert!(lines[0][3].starts_with(file!()), "{text}");
    }
}
