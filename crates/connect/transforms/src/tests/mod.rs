//! Compares all classes with Java's, on the cases that `interop/connect/formats/Transforms.java` generates.
//!
//! - `read`, `write`: the notation of the cases; `replay`: runs them; `own`: what Java cannot judge
//! - `intended`: the results that differ from Java's on purpose; `fields`, `debezium`: what they are instead
//! - `mutated`: damaged settings, patterns and times

mod debezium;
mod fields;
mod intended;
mod mutated;
mod own;
mod read;
mod replay;
mod write;
