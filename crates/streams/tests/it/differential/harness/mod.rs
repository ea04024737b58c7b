//! Reads recordings, replays them in the test driver, and describes the first difference.

mod case;
mod line;
mod recording;
mod replay;
mod shape;

pub use case::{Case, topic};
pub use line::Line;
pub use replay::check;
