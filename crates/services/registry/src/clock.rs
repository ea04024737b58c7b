//! The time, as values for decisions.

use std::sync::LazyLock;
use std::time::Instant;

use klamm_base::Mono;
pub use klamm_client_core::runtime::now_ms as wall_ms;

pub fn now() -> Mono {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    Mono(u64::try_from(START.elapsed().as_micros()).unwrap_or(u64::MAX))
}
