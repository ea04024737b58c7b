//! Finds plug-ins by their names and aliases (Kafka: `Plugins`, `PluginUtils.computeAliases`).

use klamm_connect_api::plugin::erased::{ConnectorFunctions, Direction};
use klamm_connect_api::plugin::{Class, Factory};
use klamm_connect_api::{Plugins, Properties};

use super::common::CONNECTOR_CLASS;
use super::replacements::replacement_advice;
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
/// `Transformation` or `Predicate`. An alias of several classes finds none, unless they are one connector.
pub fn find_class<'a>(plugins: &'a Plugins, name: &str) -> Option<&'a Class> {
    let name = name.trim();
    if let Some(class) = plugins.get(name) {
        return Some(class);
    }
    let mut with_alias = plugins.classes().iter().filter(|class| has_alias(class, name));
    let first = with_alias.next()?;
    let is_ambiguous = with_alias.any(|other| !is_same_connector(first, other));
    if is_ambiguous { None } else { Some(first) }
}

/// Whether one connector has both names, as the JDBC source has Confluent's and Aiven's.
fn is_same_connector(one: &Class, other: &Class) -> bool {
    use Direction::{Sink, Source};
    let (Factory::Connector(one), Factory::Connector(other)) = (one.factory, other.factory) else {
        return false;
    };
    match (one.direction, other.direction) {
        (Source { open: one, .. }, Source { open: other, .. }) => std::ptr::fn_addr_eq(one, other),
        (Sink { open: one, .. }, Sink { open: other, .. }) => std::ptr::fn_addr_eq(one, other),
        _ => false,
    }
}

/// The type of the class in `connector.class`; `None` if the class is unknown.
pub fn connector_type(plugins: &Plugins, config: &Properties) -> Option<ConnectorType> {
    let (_, functions) = find_connector(plugins, config).ok()?;
    Some(ConnectorType::of(&functions))
}

/// The class in `connector.class`, or Java's message.
pub(crate) fn find_connector(
    plugins: &Plugins,
    config: &Properties,
) -> Result<(Class, ConnectorFunctions), String> {
    let name = config.get(CONNECTOR_CLASS.name).ok_or("Connector config contains no connector type")?;
    if let Some(class) = find_class(plugins, name)
        && let Factory::Connector(functions) = class.factory
    {
        return Ok((*class, functions));
    }
    let classes = names(plugins, &|factory| matches!(factory, Factory::Connector(_)));
    let all = classes.join(", ");
    let with_alias = plugins.classes().iter().filter(|class| has_alias(class, name)).count();
    if with_alias > 1 {
        return Err(format!(
            "More than one connector matches alias {name}. Please use full package and class name instead. \
             Classes found: {all}"
        ));
    }
    let advice = advice(plugins, &classes, name).map(|advice| format!(". {advice}")).unwrap_or_default();
    Err(format!(
        "Failed to find any class that implements Connector and which name matches {name}, available \
         connectors are: {all}{advice}"
    ))
}

/// Java's message for a converter, a transform or a predicate that is not among `classes`, with advice.
pub(crate) fn not_found(plugins: &Plugins, classes: &[String], name: &str) -> String {
    let advice = advice(plugins, classes, name).map(|advice| format!(" {advice}")).unwrap_or_default();
    format!("Class {name} could not be found. Klamm cannot load Java plug-ins.{advice}")
}

/// A sentence about the replacement of an unknown class, or else with the closest of `classes`.
fn advice(plugins: &Plugins, classes: &[String], name: &str) -> Option<String> {
    let question = || meant_class(classes, name).map(|meant| format!("Did you mean {meant}?"));
    replacement_advice(plugins, name).or_else(question)
}

/// The names of the classes of one kind.
pub(crate) fn names(plugins: &Plugins, is_wanted: &dyn Fn(&Factory) -> bool) -> Vec<String> {
    let classes = plugins.classes().iter().filter(|class| is_wanted(&class.factory));
    classes.map(|class| class.name.to_owned()).collect()
}

/// Whether `alias` is the simple name of a class, with or without the suffix of its kind.
fn has_alias(class: &Class, alias: &str) -> bool {
    if alias.is_empty() {
        return false;
    }
    let simple = class.name.rsplit(['.', '$']).next().unwrap_or_default();
    let suffixes: &[&str] = match class.factory {
        Factory::Connector(_) => &["Connector"],
        Factory::Converter { .. } => &["Converter", "HeaderConverter"],
        Factory::Transform(_) => &["Transformation"],
        Factory::Predicate(_) => &["Predicate"],
    };
    let Some(rest) = simple.strip_prefix(alias) else { return false };
    rest.is_empty() || suffixes.contains(&rest)
}
