//! The schemas and values of columns.
//!
//! A value arrives as a text from a query (`text`), or in a row image of the binary log (`binary`). Both become a
//! `Datum`, which is exactly what the table holds. The column's `Form` turns that into the value in Debezium's format,
//! and names the `Loss` if the two differ. `mapping` and `converters` select the form, and `codec` combines the steps.

mod binary;
mod codec;
mod converters;
mod datum;
mod declared;
mod defaults;
mod digits;
mod form;
mod geometry;
mod loss;
mod mapping;
mod modes;
mod moment;
mod temporal;
mod text;

pub use binary::Charset;
pub use binary::RowDecoder;
#[cfg(feature = "fuzzing")]
pub use binary::json_text;
pub use codec::Codec;
pub use converters::Converters;
pub use declared::describe;
pub use loss::Loss;
pub use modes::Modes;
