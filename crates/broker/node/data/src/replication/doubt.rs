//! Whether this broker may have been fenced without knowing it.
//!
//! To the controller, a proxy that resets and refuses connections looks like the end of the broker's process. So from the loss
//! of its connection until it has all metadata again, a broker acknowledges `acks=1` only when its followers have the records.
//! Below `min.insync.replicas`, where nothing is committed, it refuses them.
//! After the session timeout it acknowledges as Kafka does, so that producers can continue without a controller.

use std::sync::atomic::{AtomicU64, Ordering};

use klamm_base::Mono;
use klamm_settings::Settings;

/// When the doubt ends at the latest; 0 while the broker has the controller.
#[derive(Default)]
pub struct Doubt(AtomicU64);

impl Doubt {
    /// The connection to the controller was closed or refused.
    pub fn begin(&self, settings: &Settings, now: Mono) {
        if settings.lifecycle.fast_failover && !self.has_begun() {
            self.0.store(now.plus_ms(settings.lifecycle.session_timeout_ms.into()).0, Ordering::Release);
        }
    }

    pub fn end(&self) {
        self.0.store(0, Ordering::Release);
    }

    pub fn has_begun(&self) -> bool {
        self.until() > Mono::ZERO
    }

    /// When the doubt ends at the latest; in the past if there is none.
    pub fn until(&self) -> Mono {
        Mono(self.0.load(Ordering::Acquire))
    }
}
