//! The clock that the node is given.

use std::time::{Duration, Instant};

use klamm_base::{Mono, Now};
use klamm_client_core::runtime::now_ms;
use klamm_node::WallClock;

/// The monotonic and the wall clock of the machine. Monotonic time begins at [`Clock::start`].
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    start: Instant,
}

impl Clock {
    pub fn start() -> Self {
        Clock { start: Instant::now() }
    }

    pub fn now(&self) -> Now {
        Now { mono: self.mono(), wall_ms: now_ms() }
    }

    pub fn mono(&self) -> Mono {
        Mono(self.start.elapsed().as_micros() as u64)
    }

    /// Time until `deadline`: zero when it has passed, maximum one day.
    pub fn until(&self, deadline: Mono) -> Duration {
        const DAY: Duration = Duration::from_secs(86_400);
        Duration::from_micros(deadline.micros_since(self.mono())).min(DAY)
    }
}

impl WallClock for Clock {
    fn wall_ms(&self) -> i64 {
        now_ms()
    }

    fn mono(&self) -> Mono {
        Clock::mono(self)
    }
}

/// The processor time that this thread has used.
pub(crate) fn cpu_time() -> Duration {
    let used = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    Duration::try_from(used).unwrap_or_default()
}
