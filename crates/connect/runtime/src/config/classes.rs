//! Finds plug-ins by their names and aliases (Kafka: `Plugins`, `PluginUtils.computeAliases`).

use klamm_connect_api::plugin::erased::{ConnectorFunctions, Direction};
use klamm_connect_api::plugin::{Class, Factory};
use klamm_connect_api::{Plugins, Properties};

use super::common::CONNECTOR_CLASS;
use super::spelling::meant_class;

/// Whether a connector writes to Kafka or reads from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectorType {
    Source,
    Sink,
}

impl ConnectorType {
    /// The name in the REST API.
    pub fn name(self) -> &'static str {
        match self {
            ConnectorType::Source => "source",
            ConnectorType::Sink => "sink",
        }
    }

    pub(crate) fn of(functions: &ConnectorFunctions) -> ConnectorType {
        match functions.direction {
            Direction::Source { .. } => ConnectorType::Source,
            Direction::Sink { .. } => ConnectorType::Sink,
        }
    }
}

/// Finds a plug-in by its whole name, by its simple name, or by that without the suffix `Connector`, `Converter`,
/// `Transformation` or `Predicate`. An alias of several classes finds none.
pub fn find_class<'a>(plugins: &'a Plugins, name: &str) -> Option<&'a Class> {
    let name = name.trim();
    plugins.get(name).or_else(|| {
        let mut found = plugins.classes().iter().filter(|class| has_alias(class, name));
        found.next().filter(|_| found.next().is_none())
    })
}

/// The type of the class in `connector.class`; `None` if the class is unknown.
pub fn connector_type(plugins: &Plugins, config: &Properties) -> Option<ConnectorType> {
    find_connector(plugins, config).ok().map(|(_, functions)| ConnectorType::of(&functions))
}

/// The class in `connector.class`, or Java's message.
pub(crate) fn find_connector(
    plugins: &Plugins,
    config: &Properties,
) -> Result<(Class, ConnectorFunctions), String> {
    let name = config.get(CONNECTOR_CLASS.name).ok_or("Connector config contains no connector type")?;
    if let Some(class @ Class { factory: Factory::Connector(functions), .. }) = find_class(plugins, name) {
        return Ok((*class, *functions));
    }
    let classes = names(plugins, &|factory| matches!(factory, Factory::Connector(_)));
    let all = classes.join(", ");
    let question =
        meant_class(&classes, name).map(|meant| format!(". Did you mean {meant}?")).unwrap_or_default();
    Err(match plugins.classes().iter().filter(|class| has_alias(class, name)).count() {
        0 | 1 => format!(
            "Failed to find any class that implements Connector and which name matches {name}, available \
             connectors are: {all}{question}"
        ),
        _ => format!(
            "More than one connector matches alias {name}. Please use full package and class name instead. \
             Classes found: {all}"
        ),
    })
}

/// Java's message for a converter, a transform or a predicate that is not among `classes`, with the closest of these.
pub(crate) fn not_found(classes: &[String], name: &str) -> String {
    let question = meant_class(classes, name).map(|meant| format!(" Did you mean {meant}?"));
    format!("Class {name} could not be found.{}", question.unwrap_or_default())
}

/// The names of the classes of one kind.
pub(crate) fn names(plugins: &Plugins, is_wanted: &dyn Fn(&Factory) -> bool) -> Vec<String> {
    let classes = plugins.classes().iter().filter(|class| is_wanted(&class.factory));
    classes.map(|class| class.name.to_owned()).collect()
}

fn has_alias(class: &Class, alias: &str) -> bool {
    let simple = class.name.rsplit(['.', '$']).next().unwrap_or_default();
    let suffixes: &[&str] = match class.factory {
        Factory::Connector(_) => &["Connector"],
        Factory::Converter { .. } => &["Converter", "HeaderConverter"],
        Factory::Transform(_) => &["Transformation"],
        Factory::Predicate(_) => &["Predicate"],
    };
    let rest = simple.strip_prefix(alias).filter(|_| !alias.is_empty());
    rest.is_some_and(|rest| rest.is_empty() || suffixes.contains(&rest))
}
