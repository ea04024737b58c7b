//! Tasks with operators that the tests write themselves.

mod common;
mod inputs;
mod metadata;
mod restore;
mod scans;
mod stores;
