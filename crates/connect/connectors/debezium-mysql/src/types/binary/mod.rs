//! The values in row events of the binary log.
//!
//! `table_map` reads how the server has stored each column, and `agreement` compares that with the known table.
//! `decoder` splits a row image into cells, and `stored` reads each, with the other modules for the complex types.
//!
//! The rows of `mysql_common` are not used: they copy each value, and lack the types of MariaDB.

mod agreement;
mod charset;
mod decimal;
mod decoder;
mod json;
mod stored;
mod table_map;
mod times;

pub use charset::Charset;
pub use decoder::RowDecoder;
#[cfg(feature = "fuzzing")]
pub use json::text as json_text;
