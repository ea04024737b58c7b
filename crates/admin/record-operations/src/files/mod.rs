//! Records in files.
//!
//! - [`lines`]: JSON lines, in both directions; [`csv`]: the syntax of CSV, and its export
//! - [`input`]: detects what a file is, and splits it into records; `entry`: its types
//! - `table`: the rows of CSV as records; `totals`: the rows that are none

pub mod csv;
mod entry;
pub mod input;
pub mod lines;
mod table;
#[cfg(test)]
mod tests;
mod totals;
