//! Whether every document that is valid for a writer's schema is valid for a reader's. Where the rules cannot show that, the
//! answer is no. As in Confluent's registry, there are three exceptions: `oneOf` counts as `anyOf`, a required property with a
//! default may be absent, and `format` is ignored. Other rules than the exact ones have further exceptions.

mod arrays;
mod check;
mod combinations;
mod objects;
mod outermost;
mod sameness;
mod scalars;
mod written;

pub(super) use outermost::{Outermost, incompatibilities};
