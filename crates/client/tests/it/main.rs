//! Tests of the API that need no broker. Those that need one are in `tests/it/client_api` of the repository.

mod config;
mod earlier;
mod formats;
mod futures;
