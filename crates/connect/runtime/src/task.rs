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
    /// It takes precedence over the connector's.
    pub task_config: Properties,
    /// Number of the connector's tasks, for `tasks.max.enforce`.
    pub task_count: usize,
    pub target: Target,
    /// Only a source with exactly-once delivery uses them.
    pub hooks: Option<Arc<dyn Hooks>>,
}

pub(crate) struct TaskJob {
    pub setup: Setup,
    pub id: TaskId,
    pub count: usize,
    pub hooks: Option<Arc<dyn Hooks>>,
    /// The producer of a source. A transactional one serves all attempts.
    pub output: Option<Output>,
}

impl Job for TaskJob {
    fn attempt(&mut self) -> Attempt<'_> {
        Box::pin(async {
            let TaskJob { setup, id, count, hooks, output } = self;
            let (config, _) = setup.configure()?;
            config.check_task_count(*count)?;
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
