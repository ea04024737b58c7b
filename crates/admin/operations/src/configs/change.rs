//! Sets settings, and resets them to their defaults. Kafka applies all keys of a change, or none.

use std::collections::BTreeMap;
use std::time::Duration;

use klamm_client_core::Cluster;
use klamm_client_core::admin::configs::{self, Operation, alter_configs};
use schemars::JsonSchema;
use serde::Deserialize;

use super::describe::{Settings, describe};
use super::outcome::{ChangedSetting, ChangedSettings};
use super::resource::ConfigKind;
use super::{values, warnings};
use crate::brokers::{ask, permission};
use crate::{Change, CommandLine, Fault, LocalBoxFuture, Mode, Result};

/// The name that the command gives to the file with the secrets.
const SECRETS_FILE: &str = "secrets.properties";

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetConfig {
    pub kind: ConfigKind,
    pub name: String,
    /// Durations and sizes may have a unit: `7d`, `512MiB`. Other settings keep their values.
    pub values: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UnsetConfig {
    pub kind: ConfigKind,
    pub name: String,
    pub keys: Vec<String>,
}

impl Change for SetConfig {
    type Outcome = ChangedSettings;

    fn command(&self) -> CommandLine {
        let (secret, public): (Vec<_>, Vec<_>) =
            self.values.iter().partition(|(key, _)| self.kind.is_secret(key.trim()));
        let command = CommandLine::new("config set").operand(self.kind).operand(&self.name);
        let pairs = public.into_iter().map(|(key, value)| format!("{key}={value}"));
        pairs.fold(command, CommandLine::operand).option("file", secret.first().map(|_| SECRETS_FILE))
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<ChangedSettings>> {
        Box::pin(async move {
            let values = values::parse_values(self.kind, &self.values)?.into_iter();
            let values = values.map(|(key, value)| (key, Some(value))).collect();
            Alteration { kind: self.kind, name: &self.name, values }.run(cluster, mode).await
        })
    }
}

impl Change for UnsetConfig {
    type Outcome = ChangedSettings;

    fn command(&self) -> CommandLine {
        let command = CommandLine::new("config unset").operand(self.kind).operand(&self.name);
        self.keys.iter().fold(command, CommandLine::operand)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<ChangedSettings>> {
        Box::pin(async move {
            let values = self.keys.iter().map(|key| (key.trim().to_owned(), None)).collect();
            Alteration { kind: self.kind, name: &self.name, values }.run(cluster, mode).await
        })
    }
}

struct Alteration<'a> {
    kind: ConfigKind,
    name: &'a str,
    /// `None` resets.
    values: BTreeMap<String, Option<String>>,
}

impl Alteration<'_> {
    async fn run(&self, cluster: &Cluster, mode: Mode) -> Result<ChangedSettings> {
        if self.values.is_empty() {
            return Err(Fault::invalid("the change names no setting"));
        }
        let before = describe(cluster, self.kind, self.name).await?;
        let change = |(key, value): (&String, &Option<String>)| {
            ChangedSetting::new(self.kind, key, before.get(key), value.clone())
        };
        let settings: Vec<_> = self.values.iter().map(change).collect();
        let warnings = warnings::of(cluster, self.kind, self.name, &before, &settings).await;
        self.send(cluster, mode).await.map_err(|fault| self.explain(fault))?;
        if mode == Mode::Apply {
            self.wait_until_visible(cluster).await;
        }
        Ok(ChangedSettings { settings, warnings })
    }

    async fn send(&self, cluster: &Cluster, mode: Mode) -> Result<()> {
        let changes = self.values.clone().into_iter().map(|(name, value)| {
            let operation = if value.is_some() { Operation::Set } else { Operation::Delete };
            configs::Change { name, operation, value }
        });
        let changes = BTreeMap::from([(self.kind.resource(self.name)?, changes.collect())]);
        ask::only(alter_configs(cluster, changes, mode.is_dry_run()).await?)
    }

    fn explain(&self, fault: Fault) -> Fault {
        let fault = values::with_suggestion(fault, self.kind, self.values.keys());
        let failure = format!("cannot change the settings of {} {}", self.kind, self.name);
        permission::refusal(fault, failure, &format!("AlterConfigs on {}", self.kind.guard()))
    }

    /// Brokers learn of the change shortly after the controller has confirmed it. They may also rewrite a value, so the
    /// wait is short.
    async fn wait_until_visible(&self, cluster: &Cluster) {
        for pause in [10, 20, 40, 80, 160].map(Duration::from_millis) {
            match describe(cluster, self.kind, self.name).await {
                Ok(settings) if !self.is_visible(&settings) => tokio::time::sleep(pause).await,
                _ => return,
            }
        }
    }

    fn is_visible(&self, settings: &Settings) -> bool {
        self.values.iter().all(|(key, value)| match (settings.get(key), value) {
            (Some(setting), Some(value)) => setting.text().map_or(setting.changed, |text| text == value),
            (setting, None) => !setting.is_some_and(|setting| setting.changed),
            (None, Some(_)) => false,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_has_no_secrets() {
        let keys =
            ["listener.name.a.plain.sasl.jaas.config", "listener.name.a.ssl.key.password", "my.plugin.key"];
        let mut values = BTreeMap::from(keys.map(|key| (key.to_owned(), "hunter2".to_owned())));
        values.insert("log.retention.ms".into(), "7d".into());
        let command = SetConfig { kind: ConfigKind::Broker, name: "1".into(), values }.command();
        assert_eq!(
            command.to_string(),
            "klamm config set broker 1 log.retention.ms=7d --file secrets.properties"
        );
    }
}
