//! Starts the task of a source or a sink.

use std::sync::Arc;

use klamm_connect_api::Properties;
use klamm_connect_api::plugin::erased::{Attempt, Direction};

use crate::event::{Target, TaskId};
use crate::instance::restarts::Job;
use crate::setup::Setup;
use crate::source::{Hooks, Output};
use crate::{sink, source};

/// A task to be started. Its configurations have their placeholders.
pub struct TaskStart {
    pub id: TaskId,
    pub connector_config: Properties,
    /// Its properties take precedence over those of `connector_config`.
    pub task_config: Properties,
    /// Number of the connector's tasks, for `tasks.max.enforce`.
    pub task_count: usize,
    pub target: Target,
    /// Only a source with exactly-once delivery uses them.
    pub hooks: Option<Arc<dyn Hooks>>,
}

/// A task, with what it keeps from one attempt to the next.
pub(crate) struct TaskJob {
    pub setup: Setup,
    pub id: TaskId,
    /// Number of the connector's tasks.
    pub task_count: usize,
    pub hooks: Option<Arc<dyn Hooks>>,
    /// The producer of a source. A transactional one serves all attempts.
    pub output: Option<Output>,
}

impl Job for TaskJob {
    fn attempt(&mut self) -> Attempt<'_> {
        Box::pin(async {
            let TaskJob { setup, id, task_count, hooks, output } = self;
            // The connector logs the remarks, so its tasks do not repeat them.
            let (config, _remarks) = setup.configure()?;
            config.check_task_count(*task_count)?;
            match config.functions.direction {
                Direction::Source { open, .. } => {
                    source::run(setup, &config, id, open, hooks.as_deref(), output).await
                }
                Direction::Sink { open, flushes_cheaply } => {
                    sink::run(setup, &config, id, open, flushes_cheaply).await
                }
            }
        })
    }
}
