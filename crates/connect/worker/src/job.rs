//! Jobs are the units of work that a group divides among its workers: connectors and their tasks.

use std::collections::BTreeSet;
use std::fmt;

/// A connector or one of its tasks. Jobs sort by connector, and a connector comes before its tasks.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Job {
    pub connector: String,
    /// `None` is the connector itself, which plans the tasks.
    pub task: Option<u32>,
}

pub type Jobs = BTreeSet<Job>;

impl Job {
    pub fn connector(name: &str) -> Job {
        Job { connector: name.to_owned(), task: None }
    }

    pub fn task(connector: &str, task: u32) -> Job {
        Job { connector: connector.to_owned(), task: Some(task) }
    }

    /// Reads a task's name, such as `my-sink-0`.
    pub fn parse_task(text: &str) -> Option<Job> {
        let (connector, task) = text.rsplit_once('-')?;
        Some(Job::task(connector, task.parse().ok()?))
    }
}

/// The name in the keys of records and in Java's messages.
impl fmt::Display for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.connector)?;
        if let Some(task) = self.task {
            write!(f, "-{task}")?;
        }
        Ok(())
    }
}
