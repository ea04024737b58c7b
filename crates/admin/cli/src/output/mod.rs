//! What commands print. Results go to standard output, everything else to standard error.
//!
//! - `page`: the result of a command; `table`: aligned columns; `cell`: one value
//! - [`units`]: sizes, durations and times; `progress`: bars; `terminal`: colour and escaping

mod cell;
mod page;
mod progress;
mod table;
mod terminal;
pub mod units;

pub use cell::Cell;
pub use page::{Format, Page};
pub use progress::Progress;
pub use table::Table;
pub use terminal::{
    Json, Tone, escaped, escaped_json, escaped_lines, has_colour, json, notify, notify_json, print,
    without_login,
};
