//! A topology while it is built, and when it is complete.

mod assemble;
mod draft;
mod flow;
mod keyed;
mod placement;
mod topology;

pub(crate) use draft::{Graph, NewStore};
pub(crate) use flow::{Flow, Output};
pub(crate) use keyed::{Key, Keyed};
pub use topology::Topology;
