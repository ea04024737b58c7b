//! The topics and offsets of an application, before it runs.
