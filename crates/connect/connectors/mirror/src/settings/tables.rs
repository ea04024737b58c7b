//! The table of each connector.
//!
//! The dedicated mode gives all three connectors the same settings. So each accepts those of the others,
//! without listing them.

use klamm_connect_api::Setting;

use super::common::{COMMON, SOURCE_AND_CHECKPOINT};
use super::{checkpoint, heartbeat, source};

/// Number of rows in each table.
const COUNT: usize = COMMON.len()
    + SOURCE_AND_CHECKPOINT.len()
    + source::SETTINGS.len()
    + checkpoint::SETTINGS.len()
    + heartbeat::SETTINGS.len();

pub const SOURCE_TABLE: &[Setting] = &table(&[
    listed(COMMON),
    listed(SOURCE_AND_CHECKPOINT),
    listed(source::SETTINGS),
    unlisted(checkpoint::SETTINGS),
    unlisted(heartbeat::SETTINGS),
]);
pub const CHECKPOINT_TABLE: &[Setting] = &table(&[
    listed(COMMON),
    listed(SOURCE_AND_CHECKPOINT),
    unlisted(source::SETTINGS),
    listed(checkpoint::SETTINGS),
    unlisted(heartbeat::SETTINGS),
]);
pub const HEARTBEAT_TABLE: &[Setting] = &table(&[
    listed(COMMON),
    unlisted(SOURCE_AND_CHECKPOINT),
    unlisted(source::SETTINGS),
    unlisted(checkpoint::SETTINGS),
    listed(heartbeat::SETTINGS),
]);

/// Some rows of a table.
struct Section {
    rows: &'static [Setting],
    is_listed: bool,
}

const fn listed(rows: &'static [Setting]) -> Section {
    Section { rows, is_listed: true }
}

const fn unlisted(rows: &'static [Setting]) -> Section {
    Section { rows, is_listed: false }
}

/// Joins the sections. The loops are written with `while`, because a `const fn` cannot use `for`.
const fn table(sections: &[Section]) -> [Setting; COUNT] {
    // Any row serves as the initial value, since all are replaced.
    let mut rows = [COMMON[0]; COUNT];
    let mut count = 0;
    let mut section_index = 0;
    while section_index < sections.len() {
        let section = &sections[section_index];
        let mut row_index = 0;
        while row_index < section.rows.len() {
            let row = section.rows[row_index];
            rows[count] = if section.is_listed { row } else { row.internal() };
            count += 1;
            row_index += 1;
        }
        section_index += 1;
    }
    rows
}
