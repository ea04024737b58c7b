//! The rows of transforms, predicates and converters (Kafka: `ConnectorConfig.enrich`).

use klamm_connect_api::plugin::{Class, Factory};
use klamm_connect_api::settings::check;
use klamm_connect_api::{Importance, Problem, Properties, Role, Setting, Settings};

use super::checker::{Checker, is_below_alias};
use super::definitions::listed;
use super::report::Definition;
use crate::config::classes::{ConnectorType, find_class, names, not_found};
use crate::config::common::{NEGATE, PREDICATE, PREDICATES, TRANSFORMS, TYPE, version};
use crate::config::connector::{ConnectorConfig, ConverterChoice, Placeholders};
use crate::config::topic_creation::prefixed;
use crate::config::unchecked;
use crate::stages::find_converter;

const VERSION: Setting = version("plugin.version").importance(Importance::High);

/// What differs between transforms and predicates.
struct Family {
    /// The setting that lists the aliases.
    list: Setting,
    /// The beginning of the names of the groups of rows.
    group: &'static str,
    /// The name of Java's interface, which the labels of rows show.
    interface: &'static str,
    /// The settings below an alias that the worker reads.
    worker_settings: &'static [Setting],
    /// Whether a class belongs to the family.
    contains: fn(&Factory) -> bool,
}

const FAMILIES: [Family; 2] = [
    Family {
        list: TRANSFORMS,
        group: "Transforms",
        interface: "Transformation",
        worker_settings: &[PREDICATE, NEGATE],
        contains: |factory| matches!(factory, Factory::Transform(_)),
    },
    Family {
        list: PREDICATES,
        group: "Predicates",
        interface: "Predicate",
        worker_settings: &[],
        contains: |factory| matches!(factory, Factory::Predicate(_)),
    },
];

pub(super) fn add_transforms_and_predicates(checker: &mut Checker<'_>) {
    let config = checker.config;
    let settings = &checker.config.settings;
    for family in &FAMILIES {
        if config.placeholders == Placeholders::Keep && config.has_placeholder(family.list.name) {
            continue;
        }
        let list = family.list.name;
        let aliases = settings.list(&family.list);
        for alias in &aliases {
            let prefix = format!("{list}.{alias}.");
            let group = format!("{}: {alias}", family.group);
            // The rows of an alias that the configuration does not spell out would show the value of the
            // placeholder.
            let has_type = config.raw.contains_key(&format!("{prefix}{}", TYPE.name));
            if config.has_placeholder(list) && !has_type {
                let message = format!("{list} resolves to an alias without {list}.ALIAS.type");
                checker.report.add_error(list, message);
            } else if let Some(class) = add_type(checker, family, alias, &prefix, &group) {
                add_settings(checker, family, &class, &prefix, &group);
            }
        }
        for name in settings.with_prefix(&format!("{list}.")).keys() {
            if !is_below_alias(name, &aliases) {
                checker.remark(&format!("{list}.{name}"), &format!("its alias is not listed in {list}"));
            }
        }
    }
}

/// Adds the rows of class and version, and returns the class if it is known.
fn add_type(
    checker: &mut Checker<'_>,
    family: &Family,
    alias: &str,
    prefix: &str,
    group: &str,
) -> Option<Class> {
    for (order, setting, what) in [(0, TYPE, "type"), (1, VERSION, "version")] {
        let group = Some(group.to_owned());
        let display_name = format!("{} {what} for {alias}", family.interface);
        let definition =
            Definition { group, order, width: "LONG", display_name, ..Definition::plain(&setting) };
        checker.define(prefix, definition);
    }
    let config = checker.config;
    let name = format!("{prefix}{}", TYPE.name);
    let Some(written) = config.settings.properties().get(&name) else {
        // Checking no properties gives Kafka's message for the missing type.
        let problems = check(&[TYPE], &Properties::new());
        checker.add_errors(problems.into_iter().map(|problem| prefixed(prefix, problem)).collect());
        return None;
    };
    let class = find_class(config.plugins, written).filter(|class| (family.contains)(&class.factory));
    let row = checker.report.row(&name);
    row.recommended = names(config.plugins, &family.contains);
    row.value = class.map(|class| class.name.to_owned());
    if class.is_none() {
        let reason = not_found(config.plugins, &row.recommended, written);
        row.errors.push(format!("Invalid value {written} for configuration {name}: {reason}"));
    }
    class.copied()
}

/// Adds and checks the settings of one transform or predicate.
fn add_settings(checker: &mut Checker<'_>, family: &Family, class: &Class, prefix: &str, group: &str) {
    let table = [family.worker_settings, class.settings].concat();
    let mut definitions = listed(&table);
    // The required settings come first, then the important ones. The places 0 and 1 are those of `add_type`.
    definitions.sort_by_key(|definition| {
        let setting = &definition.setting;
        (!setting.is_required, setting.importance as u8, setting.name)
    });
    for (order, definition) in (2..).zip(definitions) {
        checker.define(prefix, Definition { group: Some(group.to_owned()), order, ..definition });
    }
    let settings = unchecked(checker.config.settings.with_prefix(prefix));
    let known = [&table[..], &[TYPE, VERSION]].concat();
    checker.add_unused(prefix, &known, settings.properties());
    let mut problems = check(&table, settings.properties());
    if problems.is_empty() && !checker.lacks_values(prefix) {
        let made = match class.factory {
            Factory::Transform(make) => make(&settings).map(drop),
            Factory::Predicate(make) => make(&settings).map(drop),
            Factory::Connector(_) | Factory::Converter { .. } => Ok(()),
        };
        if let Err(failure) = made {
            problems.push(Problem::new(&TYPE, format!("{prefix}*: {failure}")));
        }
    }
    let may_have_predicate = !family.worker_settings.is_empty();
    if may_have_predicate {
        problems.extend(check_predicate(&checker.config.settings, &settings, prefix));
    }
    checker.add_errors(problems.into_iter().map(|problem| prefixed(prefix, problem)).collect());
}

/// Checks `predicate` and `negate` in the settings of a transform, which are below `prefix`.
fn check_predicate(connector: &Settings, transform: &Settings, prefix: &str) -> Option<Problem> {
    match transform.optional(&PREDICATE) {
        None if transform.is_set(&NEGATE) => {
            let message = format!(
                "Config '{prefix}negate' was provided but there is no config '{prefix}predicate' defining a \
                 predicate to be negated."
            );
            Some(Problem::new(&TYPE, message))
        }
        Some(alias) if !connector.list(&PREDICATES).contains(&alias) => {
            Some(Problem::invalid(&PREDICATE, alias, "the alias is not listed in predicates"))
        }
        _ => None,
    }
}

pub(super) fn add_converters(checker: &mut Checker<'_>) {
    for role in [Role::Header, Role::Key, Role::Value] {
        let config = checker.config;
        let choice = checker.config.converter(role);
        let has_role =
            |factory: &Factory| matches!(factory, Factory::Converter { roles, .. } if roles.contains(&role));
        let class = find_class(config.plugins, &choice.class).filter(|class| has_role(&class.factory));
        let row = checker.report.row(choice.setting);
        row.recommended = names(config.plugins, &has_role);
        row.value = class.map(|class| class.name.to_owned());
        if let Some(definition) = &mut row.definition {
            let of_worker = ConverterChoice::of_worker(config.worker, role);
            definition.default = Some(config.worker.hide(&of_worker.class));
        }
        let prefix = format!("{}.", choice.setting);
        let mut has_valid_settings = true;
        if choice.is_default {
            let reason = format!("it needs {} in the connector too", choice.setting);
            for name in config.settings.with_prefix(&prefix).keys().filter(|name| *name != VERSION.name) {
                checker.remark(&format!("{prefix}{name}"), &reason);
            }
        } else if let Some(class) = class {
            has_valid_settings = add_converter_settings(checker, class, &prefix, &choice.properties);
        }
        let made =
            find_converter(config.plugins, &choice, role).and_then(|found| match config.placeholders {
                Placeholders::Resolve => found.make().map(drop),
                // This validation does no I/O, and making a converter may read its key stores.
                Placeholders::Keep => Ok(()),
            });
        // Invalid settings already have their errors, which this one would repeat.
        if has_valid_settings && let Err(failure) = made {
            checker.report.add_error(choice.setting, failure.message);
        }
    }
}

/// What the value converter of a source loses with its settings.
pub(super) fn converter_warnings(config: &ConnectorConfig<'_>) -> Vec<String> {
    let is_source = matches!(config.kind(), ConnectorType::Source);
    match find_converter(config.plugins, &config.converter(Role::Value), Role::Value) {
        Ok(found) if is_source => config.plugins.value_warnings(found.class, &found.settings),
        _ => Vec::new(),
    }
}

/// Adds and checks the settings of a converter. Returns whether they are valid.
fn add_converter_settings(
    checker: &mut Checker<'_>,
    class: &Class,
    prefix: &str,
    properties: &Properties,
) -> bool {
    for definition in listed(class.settings) {
        checker.define(prefix, definition);
    }
    checker.add_unused(prefix, class.settings, properties);
    let problems = check(class.settings, properties);
    // Java's messages lack the prefix here.
    for Problem { name, message } in &problems {
        checker.report.add_error(&format!("{prefix}{name}"), message.clone());
    }
    problems.is_empty()
}
