//! Code of the application that a member runs.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::TopicPartition;

use super::assignor::Strategy;

/// Called with the offsets of each successful commit.
pub type OnCommit = Arc<dyn Fn(&BTreeMap<TopicPartition, i64>) + Send + Sync>;

#[derive(Clone, Default)]
pub struct Extensions {
    /// Assignors of the classic protocol, in order of preference. Unless empty, they replace those of the options.
    pub strategies: Vec<Arc<dyn Strategy>>,
    pub on_commit: Option<OnCommit>,
}
