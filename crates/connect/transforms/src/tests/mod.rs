//! Compares all classes with Java's, on the cases that `interop/connect/formats/Transforms.java` generates.
//!
//! - `read`, `write`: the notation of the cases; `replay`: runs them; `own`: what Java cannot judge
//! - `mutated`: damaged settings, patterns and times

mod mutated;
mod own;
mod read;
mod replay;
mod write;
