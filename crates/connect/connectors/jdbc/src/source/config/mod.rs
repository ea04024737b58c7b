//! The source's settings, read and checked.
//!
//! - `settings`: their table; `parsed`: the result; `warnings`: what users must know about them
//! - `filter`: tables; `columns`: tracked columns; `select_list`: their names in a query; `suffix`: limits; `values`: types

mod columns;
mod filter;
mod parsed;
mod select_list;
pub mod settings;
mod suffix;
mod values;
mod warnings;

pub use filter::{Filter, spellings};
pub use parsed::Config;
pub use suffix::Suffix;
pub use values::Driver;
pub use warnings::warnings;
