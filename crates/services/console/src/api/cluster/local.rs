//! Views of this node. No broker checks these requests, so each handler does.

use std::time::Duration;

use klamm_operations::Result;
use klamm_operations::page::Search;
use klamm_security::acl::Operation;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::node::{Activity, LogLevel, LogLine, NodeHistory};
use crate::routing::Call;

const ACTIVITY_MAX_AGE: Duration = Duration::from_secs(2);

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct LogQuery {
    /// The lowest level.
    level: LogLevel,
    /// Words that the message or the logger contains, in any case.
    search: String,
    /// Only lines with a higher id.
    after: u64,
}

#[derive(Serialize, JsonSchema)]
pub struct LogLines {
    /// Oldest first.
    lines: Vec<LogLine>,
    /// The value of `after` for the lines that follow.
    next: u64,
}

pub async fn check(call: &Call, operation: Operation, subject: &str) -> Result<()> {
    call.permissions().await?.check(operation, subject)
}

pub async fn history(call: Call, (): ()) -> Result<NodeHistory> {
    check(&call, Operation::Describe, "the history of nodes").await?;
    Ok(call.node().history())
}

pub async fn activity(call: Call, (): ()) -> Result<Activity> {
    check(&call, Operation::Describe, "the activity of nodes").await?;
    let activity =
        call.cached("local/activity", ACTIVITY_MAX_AGE, async { Ok(call.node().activity()) }).await?;
    Ok(Activity::clone(&activity))
}

pub async fn logs(call: Call, query: LogQuery) -> Result<LogLines> {
    check(&call, Operation::DescribeConfigs, "the log").await?;
    let mut lines = call.node().log_lines(query.after);
    let next = lines.last().map_or(query.after, |line| line.id);
    let search = Search::new(&query.search);
    lines.retain(|line| line.level >= query.level && search.matches(&[&line.message, &line.logger]));
    Ok(LogLines { lines, next })
}
