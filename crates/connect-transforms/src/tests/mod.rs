//! Compares all classes with Java's, on the cases that `interop/connect/formats/Transforms.java` generates.
//!
//! - `read`, `write`: the notation of the cases; `replay`: runs them; `own`: what Java cannot judge

mod own;
mod read;
mod replay;
mod write;
