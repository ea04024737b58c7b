//! Aggregations in time windows and sessions, and queries of their stores.

mod aggregation;
mod keys;
mod known_sessions;
mod queries;
mod session_index;
mod session_operator;
mod session_stream;
mod shapes;
#[cfg(test)]
mod tests;
mod window_operator;
mod window_stream;

pub use session_stream::SessionStream;
pub use shapes::{Sessions, Windows};
pub use window_stream::WindowStream;
