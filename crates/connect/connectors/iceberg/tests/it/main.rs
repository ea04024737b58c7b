//! The sink with a scripted catalog and a warehouse in a directory. The library's reader judges the tables; the sink itself does
//! not use it. `interop/connect/iceberg` has real catalogs and other readers.

mod catalog;
mod exactly_once;
mod harness;
mod logins;
mod maintenance;
mod mutated;
mod types;
mod upserts;
