//! The classes that the workers have, and their settings.

use klamm_base::percent::encode_segment;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use super::client::{Connect, similar};
use super::status::{items, text};
use crate::{Fault, FaultKind, LocalBoxFuture, Result};

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Plugin {
    pub class: String,
    /// `source`, `sink`, `converter`, `transformation`, ...
    #[serde(rename = "type")]
    pub kind: String,
    pub version: Option<String>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PluginSetting {
    pub name: String,
    /// `string`, `int`, `password`, ...
    #[serde(rename = "type")]
    pub kind: String,
    pub required: bool,
    pub default: Option<String>,
    pub description: String,
}

/// The classes of connectors on the worker that responds; with `all_types` also converters, transforms and predicates.
///
/// # Errors
/// The workers refuse the request or cannot be reached.
pub fn plugins(connect: &Connect, all_types: bool) -> LocalBoxFuture<'_, Result<Vec<Plugin>>> {
    Box::pin(async move {
        let path = if all_types { "/connector-plugins?connectorsOnly=false" } else { "/connector-plugins" };
        let plugin = |it: &Value| Plugin {
            class: text(&it["class"]).to_owned(),
            kind: text(&it["type"]).to_owned(),
            version: it["version"].as_str().map(str::to_owned),
        };
        let response = connect.get(path).await?;
        let mut all =
            Vec::from_iter(response.as_array().ok_or_else(|| connect.unexpected())?.iter().map(plugin));
        all.sort_by(|a, b| a.kind.cmp(&b.kind).then_with(|| a.class.cmp(&b.class)));
        Ok(all)
    })
}

/// # Errors
/// The worker lacks the class, refuses the request or cannot be reached.
pub fn plugin_settings<'a>(
    connect: &'a Connect,
    class: &'a str,
) -> LocalBoxFuture<'a, Result<Vec<PluginSetting>>> {
    Box::pin(async move {
        match connect.get(&format!("{}/config", path(class)?)).await {
            Ok(response) => Ok(items(&response).iter().map(setting).collect()),
            Err(fault) if fault.kind == FaultKind::NotFound => Err(absent(connect, class, true).await),
            Err(fault) => Err(fault),
        }
    })
}

pub fn path(class: &str) -> Result<String> {
    match class.trim() {
        "" => Err(Fault::invalid("connector.class is not set")
            .with_remedy("`klamm connector plugins` shows the classes.")),
        class => Ok(format!("/connector-plugins/{}", encode_segment(class))),
    }
}

fn setting(definition: &Value) -> PluginSetting {
    PluginSetting {
        name: text(&definition["name"]).to_owned(),
        kind: text(&definition["type"]).to_ascii_lowercase(),
        required: definition["required"].as_bool().unwrap_or_default(),
        default: definition["default_value"].as_str().map(str::to_owned),
        description: text(&definition["documentation"]).to_owned(),
    }
}

/// The fault for a class that the worker lacks, with the name of a similar one.
pub fn absent<'a>(connect: &'a Connect, class: &'a str, all_types: bool) -> LocalBoxFuture<'a, Fault> {
    Box::pin(async move {
        let known = plugins(connect, all_types).await.unwrap_or_default();
        let mut names = Vec::new();
        for plugin in &known {
            let simple = plugin.class.rsplit('.').next().unwrap_or_default();
            names.extend([plugin.class.as_str(), simple, simple.trim_end_matches("Connector")]);
        }
        // A class can have moved to another package.
        let simple = class.trim().rsplit_once('.').map(|(_, simple)| format!(".{simple}"));
        let moved = simple.and_then(|simple| names.iter().copied().find(|name| name.ends_with(&simple)));
        let remedy =
            match moved.filter(|moved| *moved != class.trim()).or_else(|| similar(class.trim(), &names)) {
                Some(meant) => format!("Did you mean {meant}?"),
                None => "`klamm connector plugins` shows the classes.".to_owned(),
            };
        Fault::not_found(format_args!("the worker has no class {class}")).with_remedy(remedy)
    })
}
