//! The settings that the classes of a connector declare as passwords.

use std::collections::HashMap;

use klamm_config::Properties;

use super::client::Connect;
use super::plugins;
use super::status::{CLASS, items, text};
use crate::{Fault, FaultKind, LocalBoxFuture};

/// Settings that Connect itself defines, so that no class can declare them.
const PUBLIC: [&str; 5] = ["name", CLASS, "tasks.max", "topics", "topics.regex"];

/// Asks about each class once.
#[derive(Default)]
pub struct Declarations {
    by_class: HashMap<String, Vec<String>>,
    /// After a failure, no more requests are sent, because each may wait for its timeout.
    has_failed: bool,
    /// Why a declaration is lacking.
    pub fault: Option<Fault>,
}

impl Declarations {
    /// The names of the passwords in a configuration. If the worker may have a declaration but does not send it, these
    /// are all settings of that class, so that an outage reveals nothing.
    pub fn passwords<'a>(
        &'a mut self,
        connect: &'a Connect,
        config: &'a Properties,
    ) -> LocalBoxFuture<'a, Vec<String>> {
        Box::pin(async move {
            let mut passwords = Vec::new();
            for (setting, class) in config {
                let Some(prefix) = prefix(setting) else { continue };
                if !self.has_failed && !self.by_class.contains_key(class) {
                    self.ask(connect, class).await;
                }
                let is_own = |name: &&String| name.starts_with(&prefix) && !PUBLIC.contains(&name.as_str());
                match self.by_class.get(class) {
                    Some(names) => passwords.extend(names.iter().map(|name| format!("{prefix}{name}"))),
                    None => passwords.extend(config.keys().filter(is_own).cloned()),
                }
            }
            passwords
        })
    }

    async fn ask(&mut self, connect: &Connect, class: &str) {
        let mut names = Vec::new();
        if let Ok(path) = plugins::path(class) {
            match connect.get(&format!("{path}/config")).await {
                Ok(rows) => {
                    let passwords = items(&rows).iter().filter(|row| row["type"] == "PASSWORD");
                    names.extend(passwords.map(|row| text(&row["name"]).to_owned()));
                }
                Err(fault) => {
                    // The worker lacks the class, or is older than Kafka 3.2.
                    let has_none = [FaultKind::NotFound, FaultKind::Invalid, FaultKind::Unsupported];
                    self.has_failed = !has_none.contains(&fault.kind);
                    self.fault = Some(fault);
                }
            }
        }
        if !self.has_failed {
            self.by_class.insert(class.to_owned(), names);
        }
    }
}

/// If the value of this setting is a class: what the names of the settings of that class begin with.
fn prefix(setting: &str) -> Option<String> {
    match setting {
        CLASS => Some(String::new()),
        "key.converter" | "value.converter" | "header.converter" => Some(format!("{setting}.")),
        _ => {
            let (list, rest) = setting.split_once('.')?;
            let alias = rest.strip_suffix(".type").filter(|alias| !alias.contains('.'))?;
            matches!(list, "transforms" | "predicates").then(|| format!("{list}.{alias}."))
        }
    }
}
