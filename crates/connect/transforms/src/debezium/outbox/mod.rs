//! `EventRouter`: makes a message of each row that is inserted into an outbox table.
//!
//! - `router`: the transform; `settings`: its settings; `columns`: their positions in a table
//! - `expansion`: a payload in JSON as a struct; `shape`: the type of such a payload

mod columns;
mod expansion;
mod router;
mod settings;
mod shape;

pub use router::make;
pub use settings::SETTINGS;
