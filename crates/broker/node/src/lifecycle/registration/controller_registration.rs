//! Repeats the registration of this node's controller until the image has it (Kafka: `ControllerRegistrationManager`,
//! KIP-919).
//!
//! | The image | The next ControllerRegistration is due |
//! |---|---|
//! | has the registration of this process | never |
//! | has none, or that of an earlier process | at once; after an error, after a pause |
//! | does not have a confirmed registration yet | after [`IMAGE_DELAY_MAX_MS`] |

use klamm_base::Mono;
use klamm_node_host::waiting::scheduled::{HasDeadline, Scheduled};

use super::attempts::Attempts;

/// Maximum time from the response until the image of this node has the registration. If it has none then, the
/// controller was unregistered.
const IMAGE_DELAY_MAX_MS: i64 = 10_000;

/// Registers this node's controller until the image contains the registration.
#[derive(Default)]
pub struct ControllerRegistration(Scheduled<State>);

#[derive(Default)]
struct State {
    is_missing: bool,
    attempts: Attempts,
}

impl HasDeadline for State {
    #[inline]
    fn next_due(&self) -> Mono {
        if self.is_missing { self.attempts.next_due() } else { Mono::NEVER }
    }
}

impl ControllerRegistration {
    #[inline]
    pub fn next_due(&self) -> Mono {
        self.0.next_due()
    }

    /// There is a new image. `is_missing`: it has to contain the registration, and does not.
    pub fn follow_image(&self, is_missing: bool) {
        self.0.lock().is_missing = is_missing;
    }

    /// No controller is known: the next request is due after a pause.
    pub fn postpone(&self, now: Mono) {
        self.0.lock().attempts.postpone(now);
    }

    /// Counts a request as in flight.
    pub fn begin(&self) {
        self.0.lock().attempts.begin();
    }

    /// The request in flight is confirmed, or has no response or an error.
    pub fn answered(&self, is_confirmed: bool, now: Mono) {
        let mut state = self.0.lock();
        match is_confirmed {
            true => state.attempts.succeeded(now.plus_ms(IMAGE_DELAY_MAX_MS)),
            false => state.attempts.failed(now),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_controller_registers_until_the_image_has_its_registration() {
        let registration = ControllerRegistration::default();
        let next_due_ms =
            || Some(registration.next_due()).filter(|due| *due < Mono::NEVER).map(|due| due.0 / 1_000);
        assert_eq!(next_due_ms(), None);
        registration.follow_image(true);
        assert_eq!(next_due_ms(), Some(0));
        registration.begin();
        assert_eq!(next_due_ms(), None, "a request is in flight");
        registration.answered(false, Mono::ZERO);
        assert_eq!(next_due_ms(), Some(100), "it has failed");
        registration.begin();
        registration.answered(true, Mono::ZERO);
        assert_eq!(next_due_ms(), Some(10_000), "the image may be late");
        registration.follow_image(false);
        assert_eq!(next_due_ms(), None);
        registration.follow_image(true);
        assert_eq!(next_due_ms(), Some(10_000), "it was unregistered");
    }
}
