//! The table of each connector.
//!
//! The dedicated mode gives all three connectors the same settings. So each accepts those of the others, without listing them.

use klamm_connect_api::Setting;

use super::common::{COMMON, OF_TOPICS};
use super::{checkpoint, heartbeat, source};

const PARTS: [&[Setting]; 5] = [COMMON, OF_TOPICS, source::OWN, checkpoint::OWN, heartbeat::OWN];
const COUNT: usize = PARTS[0].len() + PARTS[1].len() + PARTS[2].len() + PARTS[3].len() + PARTS[4].len();

pub const SOURCE_TABLE: &[Setting] = &table([true, true, true, false, false]);
pub const CHECKPOINT_TABLE: &[Setting] = &table([true, true, false, true, false]);
pub const HEARTBEAT_TABLE: &[Setting] = &table([true, false, false, false, true]);

/// `is_listed` has a flag for each of [`PARTS`].
const fn table(is_listed: [bool; PARTS.len()]) -> [Setting; COUNT] {
    let mut rows = [COMMON[0]; COUNT];
    let mut count = 0;
    let mut part = 0;
    while part < PARTS.len() {
        let mut place = 0;
        while place < PARTS[part].len() {
            let row = PARTS[part][place];
            rows[count] = if is_listed[part] { row } else { row.internal() };
            count = count + 1;
            place = place + 1;
        }
        part += 1;
    }
    rows
}
