//! Reads records as a member of a share group.
//!
//! - `consumer`: the client; `member`: the part that does not depend on its types
//! - `acknowledgement`: what happens to a record

mod acknowledgement;
mod consumer;
mod member;

pub use acknowledgement::Acknowledgement;
pub use consumer::ShareConsumer;
