//! Tables of properties, and the rows of TLS and SASL, which clients and nodes share.

mod sasl;
mod tls;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::definition::Definition;

pub use sasl::SASL_ROWS;
pub use tls::TLS_ROWS;

/// The rows of one kind of resource by name.
pub type Table = BTreeMap<&'static str, &'static Definition>;

static SECURITY: LazyLock<Table> = LazyLock::new(|| table_of(&[SASL_ROWS, TLS_ROWS]));

/// One table with the rows of all areas.
pub fn table_of(areas: &[&'static [Definition]]) -> Table {
    areas.iter().flat_map(|area| area.iter()).map(|row| (row.name, row)).collect()
}

/// The properties of TLS and SASL.
pub fn security() -> &'static Table {
    &SECURITY
}
