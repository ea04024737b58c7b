//! Runs a connector, which divides its work into tasks (Kafka: `WorkerConnector`, `Worker.connectorTaskConfigs`).

use std::rc::Rc;

use klamm_connect_api::plugin::erased::Attempt;
use klamm_connect_api::{Failure, Properties, Tasks};
use tokio::sync::mpsc;

use crate::config::common::TASK_CLASS;
use crate::config::connector::ConnectorConfig;
use crate::event::State;
use crate::instance::Command;
use crate::instance::restarts::Job;
use crate::offsets::connector::ConnectorOffsets;
use crate::setup::Setup;
use crate::validation::warnings_of;

/// The job of a connector: it calls the plug-in's `plan`, and reports the tasks that this sets.
pub struct Planner {
    pub setup: Setup,
}

impl Job for Planner {
    fn attempt(&mut self) -> Attempt<'_> {
        Box::pin(async {
            let instance = &self.setup.instance;
            let mut interrupted = std::pin::pin!(instance.until(|command| command != Command::STARTED));
            tokio::select! {
                biased;
                _ = &mut interrupted => return Ok(()),
                planned = self.plan() => planned?,
            }
            // The plan is complete, but the connector counts as running until it is paused or stopped.
            interrupted.await;
            Ok(())
        })
    }
}

impl Planner {
    async fn plan(&self) -> Result<(), Failure> {
        let Setup { environment, instance, .. } = &self.setup;
        let (config, remarks) = self.setup.configure()?;
        for message in warnings_of(&config) {
            instance.warnings().set(&message, &message);
        }
        // After a failure, the connector stays RESTARTING until a plan shows that the cause is gone.
        if instance.state() != State::Restarting {
            for remark in &remarks {
                instance.warn(&remark.message);
            }
            instance.report(State::Running, None);
        }
        let offsets = ConnectorOffsets::open(&config, environment.offsets.clone(), config.name()).await?;
        let context = self.setup.context(&config, Rc::new(offsets));
        let (sender, mut plans) = mpsc::unbounded_channel();
        let tasks = Tasks::new(config.tasks_max(), Box::new(move |additions| drop(sender.send(additions))));
        let mut planning = (config.functions.plan)(&config.settings, &context, &tasks);
        loop {
            tokio::select! {
                biased;
                Some(additions) = plans.recv() => self.publish(&config, additions)?,
                planned = &mut planning => {
                    // The plug-in may have set its tasks just before it has returned.
                    while let Ok(additions) = plans.try_recv() {
                        self.publish(&config, additions)?;
                    }
                    planned?;
                    instance.report(State::Running, None);
                    return Ok(());
                }
            }
        }
    }

    fn publish(&self, config: &ConnectorConfig<'_>, additions: Vec<Properties>) -> Result<(), Failure> {
        config.check_task_count(additions.len())?;
        self.setup.instance.report(State::Running, None);
        let configs = additions.into_iter().map(|added| task_config(config, added)).collect();
        self.setup.instance.report_tasks(configs);
        Ok(())
    }
}

/// The configuration of a task: that of the connector, and the properties that the plug-in has added.
///
/// A property that only repeats the connector's resolved value keeps its placeholder, so that the secret does
/// not reach the config topic.
fn task_config(config: &ConnectorConfig<'_>, mut added: Properties) -> Properties {
    let resolved = config.settings.properties();
    added.retain(|name, value| resolved.get(name).is_none_or(|known| known.trim() != value.trim()));
    let mut properties = config.raw.clone();
    properties.append(&mut added);
    properties.insert(TASK_CLASS.name.to_owned(), config.class.task_class.to_owned());
    properties
}
