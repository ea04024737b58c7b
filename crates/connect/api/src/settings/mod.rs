//! The settings of a plug-in (Kafka: `ConfigDef`). One table serves parsing, validation and the REST API.
//!
//! - `setting`: a row of the table; `check`: validation; `values`: valid values

mod check;
mod setting;
mod values;

pub use check::{Problem, check, remarks};
pub use klamm_java::properties::Properties;
pub use setting::{Importance, Kind, Rule, Setting, Support};
pub use values::Settings;

#[cfg(test)]
mod tests;
