//! Java's `GregorianCalendar` and `SimpleDateFormat`, with the names and weeks of American English. They work for every
//! number of milliseconds, which libraries for dates do not. The crate `klamm-time` has time zones.
//!
//! - `pattern`: the syntax; `calendar`: days and dates; `format`: writing
//! - `parse`: reading the fields of a text; `resolve`: the time that they mean

mod calendar;
mod format;
mod parse;
mod pattern;
mod resolve;

pub use klamm_base::calendar::DAY_MS;
pub use pattern::{DatePattern, PatternFault};
