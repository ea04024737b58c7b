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

pub struct Planner(pub Setup);

impl Job for Planner {
    fn attempt(&mut self) -> Attempt<'_> {
        Box::pin(async {
            let instance = &self.0.instance;
            let mut interrupted = std::pin::pin!(instance.until(|command| command != Command::STARTED));
            tokio::select! {
                biased;
                _ = &mut interrupted => return Ok(()),
                planned = self.plan() => planned?,
            }
            interrupted.await;
            Ok(())
        })
    }
}

impl Planner {
    async fn plan(&self) -> Result<(), Failure> {
        let Setup { environment, instance, .. } = &self.0;
        let (config, remarks) = self.0.configure()?;
        // After a failure, only the result shows that the cause is gone.
        if instance.state() != State::Restarting {
            remarks.iter().for_each(|remark| instance.warn(&remark.message));
            instance.report(State::Running, None);
        }
        let offsets = ConnectorOffsets::open(&config, environment.offsets.clone(), config.name()).await?;
        let context = self.0.context(&config, Rc::new(offsets));
        let (sender, mut plans) = mpsc::unbounded_channel();
        let tasks = Tasks::new(config.tasks_max(), Box::new(move |additions| drop(sender.send(additions))));
        let mut planning = (config.functions.plan)(&config.settings, &context, &tasks);
        loop {
            tokio::select! {
                biased;
                Some(additions) = plans.recv() => self.publish(&config, additions)?,
                planned = &mut planning => {
                    while let Ok(additions) = plans.try_recv() {
                        self.publish(&config, additions)?;
                    }
                    return planned.map(|()| instance.report(State::Running, None));
                }
            }
        }
    }

    fn publish(&self, config: &ConnectorConfig<'_>, additions: Vec<Properties>) -> Result<(), Failure> {
        config.check_task_count(additions.len())?;
        self.0.instance.report(State::Running, None);
        self.0.instance.report_tasks(additions.into_iter().map(|added| task_config(config, added)).collect());
        Ok(())
    }
}

/// A setting that the connector has only repeated keeps its placeholder.
fn task_config(config: &ConnectorConfig<'_>, mut added: Properties) -> Properties {
    let resolved = config.settings.properties();
    added.retain(|name, value| resolved.get(name).is_none_or(|own| own.trim() != value.trim()));
    let mut properties = config.raw.clone();
    properties.append(&mut added);
    properties.insert(TASK_CLASS.name.to_owned(), config.class.task_class.to_owned());
    properties
}
