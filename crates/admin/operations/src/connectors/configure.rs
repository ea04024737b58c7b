//! Creates connectors and changes their settings. A worker validates each configuration first.

use klamm_base::percent::encode_segment;
use klamm_config::Properties;
use klamm_http::Method;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::change::{ChangedConnector, ChangedSetting, ConnectorChange};
use super::client::{Connect, similar};
use super::declared::Declarations;
use super::secrets::{HIDDEN, Secrets};
use super::status::{CLASS, ConnectorState, Status, config, items, text};
use super::{file, plugins};
use crate::words::Word;
use crate::{CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

const NAME: &str = "name";

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateConnector {
    pub name: String,
    pub config: Properties,
    /// Running, paused or stopped. Default: running.
    pub initial_state: Option<ConnectorState>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetConnector {
    pub name: String,
    /// The value `[hidden]` keeps the stored value.
    #[serde(default)]
    pub set: Properties,
    #[serde(default)]
    pub unset: Vec<String>,
    /// Removes all settings that are not in `set`.
    #[serde(default)]
    pub replace: bool,
}

impl CreateConnector {
    /// Reads JSON, with `name` and `config` or with only the settings, a properties file, or Strimzi's YAML.
    /// The name may be empty.
    ///
    /// # Errors
    /// The text is malformed. The message does not quote values.
    pub fn parse(text: &str) -> Result<CreateConnector> {
        let file::Content { name, config, initial_state } = file::parse(text)?;
        Ok(CreateConnector { name, config, initial_state })
    }

    /// Lets a worker validate the settings, whether or not the connector exists. Returns the warnings.
    ///
    /// # Errors
    /// The settings are invalid, or the workers refuse the request or cannot be reached.
    pub fn validate<'a>(&'a self, connect: &'a Connect) -> LocalBoxFuture<'a, Result<Vec<String>>> {
        Box::pin(async move {
            let config = self.checked()?;
            let outcome = validate(connect, self.name.trim(), &Properties::new(), &config).await?;
            Ok(outcome.warnings)
        })
    }

    /// The configuration with the name, which workers trim.
    fn checked(&self) -> Result<Properties> {
        use ConnectorState::{Paused, Running, Stopped};
        let name = self.name.trim();
        if name.is_empty() {
            return Err(Fault::invalid("the connector has no name"));
        }
        if !matches!(self.initial_state, None | Some(Running | Paused | Stopped)) {
            return Err(Fault::invalid("the initial state must be running, paused or stopped"));
        }
        let set = SetConnector { name: name.to_owned(), set: self.config.clone(), ..SetConnector::default() };
        set.applied_to(&Properties::new(), &mut Vec::new())
    }
}

impl ConnectorChange for CreateConnector {
    fn command(&self) -> CommandLine {
        self.command_after(&ChangedConnector::default())
    }

    fn command_after(&self, outcome: &ChangedConnector) -> CommandLine {
        let line = CommandLine::new("connector create").option("name", [&self.name]);
        line.option("set", pairs(&self.config, &outcome.secrets)).option("initial-state", self.initial_state)
    }

    fn run<'a>(&'a self, connect: &'a Connect, mode: Mode) -> LocalBoxFuture<'a, Result<ChangedConnector>> {
        Box::pin(async move {
            let name = self.name.trim();
            let config = self.checked()?;
            if items(&connect.get("/connectors").await?).iter().any(|other| text(other) == name) {
                let fault = Fault::new(FaultKind::Conflict, format_args!("connector {name} already exists"));
                return Err(fault.with_remedy("Change it with `klamm connector set`."));
            }
            // A connector whose path the worker refuses could never be deleted.
            if encode_segment(name) != name
                && let Err(fault) = connect.find(name).await
                && fault.kind != FaultKind::NotFound
            {
                return Err(fault);
            }
            let outcome = validate(connect, name, &Properties::new(), &config).await?;
            if !mode.is_dry_run() {
                let mut body = Map::new();
                body.insert(NAME.to_owned(), name.into());
                body.insert("config".to_owned(), object(&config));
                // Workers before Kafka 3.7 do not know this member.
                if let Some(state) = self.initial_state.filter(|state| *state != ConnectorState::Running) {
                    body.insert("initial_state".to_owned(), state.word().to_uppercase().into());
                }
                let created = connect.change(Method::Post, "/connectors", Some(&Value::Object(body))).await;
                created.map_err(|fault| without(&outcome.secrets, fault))?;
            }
            Ok(outcome)
        })
    }
}

impl SetConnector {
    fn applied_to(&self, old: &Properties, warnings: &mut Vec<String>) -> Result<Properties> {
        let mut new = if self.replace { Properties::new() } else { old.clone() };
        for name in &self.unset {
            if self.set.contains_key(name) {
                return Err(Fault::invalid(format_args!("{name} is both set and removed")));
            }
            if new.remove(name).is_none() && !old.contains_key(name) {
                let meant = similar(name, &Vec::from_iter(old.keys().map(String::as_str)));
                let remedy = meant.map(|meant| format!("Did you mean {meant}?"));
                return Err(Fault { remedy, ..Fault::invalid(format_args!("{name} is not set")) });
            }
        }
        for (name, value) in &self.set {
            let value = match old.get(name) {
                stored if !value.contains(HIDDEN) || stored == Some(value) => value,
                Some(stored) if value.trim() == HIDDEN => {
                    warnings.push(format!("{name} is {HIDDEN}, so it keeps its value"));
                    stored
                }
                _ => {
                    return Err(Fault::invalid(format_args!(
                        "{name} contains {HIDDEN}; give its real value"
                    )));
                }
            };
            // Workers compare the class with that in the path, and a space at the end of a line is invisible.
            new.insert(name.clone(), if name == CLASS { value.trim() } else { value }.to_owned());
        }
        match new.insert(NAME.to_owned(), self.name.clone()) {
            Some(other) if other.trim() != self.name => Err(Fault::invalid(format_args!(
                "the settings are those of connector {other}, not {}",
                self.name
            ))),
            _ => Ok(new),
        }
    }
}

impl ConnectorChange for SetConnector {
    fn command(&self) -> CommandLine {
        self.command_after(&ChangedConnector::default())
    }

    fn command_after(&self, outcome: &ChangedConnector) -> CommandLine {
        let line = CommandLine::new("connector set").operand(&self.name);
        let line = pairs(&self.set, &outcome.secrets).into_iter().fold(line, CommandLine::operand);
        line.option("unset", &self.unset).flag("replace", self.replace)
    }

    fn run<'a>(&'a self, connect: &'a Connect, mode: Mode) -> LocalBoxFuture<'a, Result<ChangedConnector>> {
        Box::pin(async move {
            let (path, info) = connect.find(&self.name).await?;
            let old = config(&info);
            let mut warnings = Vec::new();
            let new = self.applied_to(&old, &mut warnings)?;
            let mut outcome = validate(connect, &self.name, &old, &new).await?;
            let status =
                Status::of(&self.name, &info, &Status::fetch(connect, &path).await?, &outcome.secrets);
            outcome.previous_state = Some(status.summary.state);
            outcome.warnings.extend(warnings);
            if mode.is_dry_run() || outcome.settings.is_empty() {
                return Ok(outcome);
            }
            // A PATCH keeps concurrent changes of other settings. Workers before Kafka 3.8 lack it.
            let path = format!("{path}/config");
            let patch = patch(&old, &new);
            let stored = match connect.change(Method::Patch, &path, Some(&patch)).await {
                Err(fault) if fault.kind == FaultKind::Unsupported => {
                    connect.change(Method::Put, &path, Some(&object(&new))).await
                }
                stored => stored,
            };
            stored.map_err(|fault| without(&outcome.secrets, fault))?;
            Ok(outcome)
        })
    }
}

/// The differences between the configurations, if a worker finds the new one valid.
fn validate<'a>(
    connect: &'a Connect,
    name: &'a str,
    old: &'a Properties,
    new: &'a Properties,
) -> LocalBoxFuture<'a, Result<ChangedConnector>> {
    Box::pin(async move {
        let class = new.get(CLASS).map_or("", String::as_str);
        let path = format!("{}/config/validate?warnings=true", plugins::path(class)?);
        let response = match connect.check(&path, &object(new)).await {
            Ok(response) if response["configs"].is_array() => response,
            Ok(_) => return Err(connect.unexpected()),
            Err(fault) if fault.message.contains("Failed to find any class that implements Connector") => {
                return Err(Fault {
                    kind: FaultKind::Invalid,
                    ..plugins::absent(connect, class, false).await
                });
            }
            Err(fault) => return Err(without(&Secrets::new(Vec::new(), &[new]), fault)),
        };
        let definitions = items(&response["configs"]).iter().map(|row| &row["definition"]);
        let declared =
            definitions.filter(|it| it["type"] == "PASSWORD").map(|it| text(&it["name"]).to_owned());
        let mut declared = Vec::from_iter(declared);
        let mut declarations = Declarations::default();
        // The response lacks the classes that are replaced or removed, and may lack converters.
        for config in [old, new] {
            declared.extend(declarations.passwords(connect, config).await);
        }
        let secrets = Secrets::new(declared, &[old, new]);
        check_errors(name, &response).map_err(|fault| without(&secrets, fault))?;
        let settings = differences(old, new, &secrets);
        let warnings = items(&response["warnings"]).iter().map(|it| secrets.hide(text(it))).collect();
        Ok(ChangedConnector {
            name: name.to_owned(),
            settings,
            warnings,
            secrets,
            ..ChangedConnector::default()
        })
    })
}

/// Fails with one line for each error of a validation.
fn check_errors(connector: &str, response: &Value) -> Result<()> {
    let mut lines = String::new();
    for value in items(&response["configs"]).iter().map(|row| &row["value"]) {
        for error in items(&value["errors"]) {
            lines.extend(["\n  ", text(&value["name"]), ": ", text(error)]);
        }
    }
    if lines.is_empty() && response["error_count"].as_u64().unwrap_or_default() == 0 {
        return Ok(());
    }
    Err(Fault::invalid(format_args!("the configuration of connector {connector} is invalid:{lines}")))
}

fn changed_names<'a>(old: &'a Properties, new: &'a Properties) -> impl Iterator<Item = &'a String> {
    let names = new.keys().chain(old.keys().filter(|name| !new.contains_key(*name)));
    names.filter(|name| *name != NAME && old.get(*name) != new.get(*name))
}

fn differences(old: &Properties, new: &Properties, secrets: &Secrets) -> Vec<ChangedSetting> {
    let changed = changed_names(old, new).map(|name| {
        let shown = |config: &Properties| config.get(name).map(|value| secrets.shown(name, value));
        ChangedSetting { name: secrets.without_salts(name), old: shown(old), new: shown(new) }
    });
    changed.collect()
}

/// Null removes a setting.
fn patch(old: &Properties, new: &Properties) -> Value {
    let mut members = Map::new();
    for name in changed_names(old, new) {
        members.insert(name.clone(), new.get(name).map_or(Value::Null, |value| value.as_str().into()));
    }
    Value::Object(members)
}

fn object(config: &Properties) -> Value {
    let mut members = Map::new();
    for (name, value) in config {
        members.insert(name.clone(), value.as_str().into());
    }
    Value::Object(members)
}

fn pairs(config: &Properties, secrets: &Secrets) -> Vec<String> {
    config
        .iter()
        .map(|(name, value)| format!("{}={}", secrets.without_salts(name), secrets.shown(name, value)))
        .collect()
}

fn without(secrets: &Secrets, fault: Fault) -> Fault {
    Fault { message: secrets.hide(&fault.message), ..fault }
}
