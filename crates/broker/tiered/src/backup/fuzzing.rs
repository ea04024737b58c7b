//! What the targets in `fuzz/` need besides the public readers.

use std::num::NonZeroU32;

use klamm_base::Uuid;

use super::sealing::Key;

/// A key from one iteration, as the tests have it. [`Key::new`] takes seconds without optimisation.
pub fn quick_key(secret: &str, backup_id: Uuid) -> Key {
    Key::derive(secret, backup_id, NonZeroU32::MIN)
}
