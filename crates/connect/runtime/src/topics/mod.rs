//! Topics that the worker creates or follows.
//!
//! - [`admin`]: creates and checks topics; [`access`]: the settings of a compacted topic
//! - [`follower`]: reads and writes it; `reader`, `writer`: its two tasks

pub mod access;
pub mod admin;
pub mod follower;
mod reader;
pub mod writer;
