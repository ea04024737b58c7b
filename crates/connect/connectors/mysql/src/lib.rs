//! The client of MySQL and MariaDB that the JDBC connectors and change data capture use. It sends the packets
//! of `mysql_common`. All values travel as text in UTF-8, or as bytes.
//!
//! ```text
//! let mut connection = Connection::open(&Options::new("localhost", 3306, "root", "shop")).await?;
//! let rows = connection.query("SHOW TABLES").await?;
//! let columns = connection.start_rows("SELECT * FROM orders").await?;
//! while let Some(row) = connection.next_row().await? { let cells = row.cells()?; }
//! ```
//!
//! - `client`: [`Connection`] and its statements; `binlog`: the binary log; `row`: results
//! - `options`: where and how to connect; `properties`: the same by the names of the JDBC drivers
//! - `startup`: the steps until the first statement; `login`: passwords; `public_key`: their encryption
//! - `tls`: keys; `server`: versions
//! - `socket`: deadlines; `packets`: their buffer and limits
//! - `error`: errors and their kinds; `quote`: names and values in SQL

mod binlog;
mod client;
mod error;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
mod login;
mod options;
mod packets;
mod properties;
mod public_key;
mod quote;
mod row;
mod server;
mod socket;
mod startup;
#[cfg(test)]
mod tests;
mod tls;

pub use client::Connection;
pub use error::{Error, ServerError};
pub use klamm_config::tls::Password;
pub use mysql_common::constants::{ColumnFlags, ColumnType};
pub use mysql_common::packets::Column;
pub use options::{Options, SslMode, SslOptions};
pub use quote::{push_bytes, push_literal, quote_identifier, quote_literal};
pub use row::{Completion, RawRow, Row};
pub use server::{Flavor, Server};
