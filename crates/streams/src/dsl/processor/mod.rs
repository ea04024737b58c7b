//! The user's own operators.

mod context;
mod operator;

pub use context::{Context, StoreAccess};
pub use operator::{AnyStore, Processor};
