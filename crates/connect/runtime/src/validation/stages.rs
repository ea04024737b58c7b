//! The rows of transforms, predicates and converters (Kafka: `ConnectorConfig.enrich`).

use klamm_base::sorting::sort_by_key;
use klamm_connect_api::plugin::{Class, Factory};
use klamm_connect_api::settings::check;
use klamm_connect_api::{Importance, Problem, Properties, Role, Setting};

use super::checker::Checker;
use super::definitions::listed;
use super::report::Definition;
use crate::config::classes::{find_class, names, not_found};
use crate::config::common::{NEGATE, PREDICATE, PREDICATES, TRANSFORMS, TYPE, version};
use crate::config::connector::{ConverterChoice, Placeholders};
use crate::config::topic_creation::prefixed;
use crate::config::unchecked;
use crate::stages::find_converter;

const VERSION: Setting = version("plugin.version").importance(Importance::High);

/// What differs between transforms and predicates.
struct Family {
    list: Setting,
    group: &'static str,
    interface: &'static str,
    /// The settings below an alias that the worker reads.
    own: &'static [Setting],
    contains: fn(&Factory) -> bool,
}

const FAMILIES: [Family; 2] = [
    Family {
        list: TRANSFORMS,
        group: "Transforms",
        interface: "Transformation",
        own: &[PREDICATE, NEGATE],
        contains: |factory| matches!(factory, Factory::Transform(_)),
    },
    Family {
        list: PREDICATES,
        group: "Predicates",
        interface: "Predicate",
        own: &[],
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
            // The rows of an alias that the configuration does not spell out would show the value of the placeholder.
            if config.has_placeholder(list) && !config.raw.contains_key(&format!("{prefix}{}", TYPE.name)) {
                checker
                    .report
                    .add_error(list, format!("{list} resolves to an alias without {list}.ALIAS.type"));
            } else if let Some(class) = add_type(checker, family, alias, &prefix, &group) {
                add_settings(checker, family, &class, &prefix, &group);
            }
        }
        for name in settings.with_prefix(&format!("{list}.")).keys() {
            if !aliases.iter().any(|alias| name.strip_prefix(alias).is_some_and(|rest| rest.starts_with('.')))
            {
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
        checker.define(
            prefix,
            Definition { group, order, width: "LONG", display_name, ..Definition::plain(&setting) },
        );
    }
    let config = checker.config;
    let name = format!("{prefix}{}", TYPE.name);
    let Some(written) = config.settings.properties().get(&name) else {
        checker.add_errors(
            check(&[TYPE], &Properties::new()).into_iter().map(|it| prefixed(prefix, it)).collect(),
        );
        return None;
    };
    let class = find_class(config.plugins, written).filter(|class| (family.contains)(&class.factory));
    let row = checker.report.row(&name);
    row.recommended = names(config.plugins, &family.contains);
    row.value = class.map(|class| class.name.to_owned());
    if class.is_none() {
        let reason = not_found(&row.recommended, written);
        row.errors.push(format!("Invalid value {written} for configuration {name}: {reason}"));
    }
    class.copied()
}

fn add_settings(checker: &mut Checker<'_>, family: &Family, class: &Class, prefix: &str, group: &str) {
    let table = [family.own, class.settings].concat();
    let mut definitions = listed(&table);
    sort_by_key(&mut definitions, |it| {
        (!it.setting.is_required, it.setting.importance as u8, it.setting.name)
    });
    for (order, definition) in (2..).zip(definitions) {
        checker.define(prefix, Definition { group: Some(group.to_owned()), order, ..definition });
    }
    let settings = unchecked(checker.config.settings.with_prefix(prefix));
    checker.add_unused(prefix, &[&table[..], &[TYPE, VERSION]].concat(), settings.properties());
    let mut problems = check(&table, settings.properties());
    if problems.is_empty() && !checker.lacks_values(prefix) {
        let made = match class.factory {
            Factory::Transform(make) => make(&settings).map(drop),
            Factory::Predicate(make) => make(&settings).map(drop),
            Factory::Connector(_) | Factory::Converter { .. } => Ok(()),
        };
        problems.extend(made.err().map(|failure| Problem::new(&TYPE, format!("{prefix}*: {failure}"))));
    }
    match settings.optional(&PREDICATE) {
        _ if family.own.is_empty() => {}
        None if settings.is_set(&NEGATE) => problems.push(Problem::new(
            &TYPE,
            format!(
                "Config '{prefix}negate' was provided but there is no config '{prefix}predicate' defining a predicate \
                 to be negated."
            ),
        )),
        Some(alias) if !checker.config.settings.list(&PREDICATES).contains(&alias) => {
            problems.push(Problem::invalid(&PREDICATE, alias, "the alias is not listed in predicates"));
        }
        _ => {}
    }
    checker.add_errors(problems.into_iter().map(|problem| prefixed(prefix, problem)).collect());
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
            definition.default =
                Some(config.worker.hide(&ConverterChoice::of_worker(config.worker, role).class));
        }
        let prefix = format!("{}.", choice.setting);
        let is_complete = match class {
            Some(class) if !choice.is_default => {
                add_converter_settings(checker, class, &prefix, &choice.properties)
            }
            _ => true,
        };
        if choice.is_default {
            for name in config.settings.with_prefix(&prefix).keys().filter(|name| *name != VERSION.name) {
                checker.remark(
                    &format!("{prefix}{name}"),
                    &format!("the connector does not set {}", choice.setting),
                );
            }
        }
        let made =
            find_converter(config.plugins, &choice, role).and_then(|found| match config.placeholders {
                Placeholders::Resolve => found.make().map(drop),
                // A converter may read its key stores.
                Placeholders::Keep => Ok(()),
            });
        if let (true, Err(failure)) = (is_complete, made) {
            checker.report.add_error(choice.setting, failure.message);
        }
    }
}

/// Returns whether the settings are valid.
fn add_converter_settings(
    checker: &mut Checker<'_>,
    class: &Class,
    prefix: &str,
    properties: &Properties,
) -> bool {
    listed(class.settings).into_iter().for_each(|definition| checker.define(prefix, definition));
    checker.add_unused(prefix, class.settings, properties);
    let problems = check(class.settings, properties);
    // Java's messages lack the prefix here.
    for Problem { name, message } in &problems {
        checker.report.add_error(&format!("{prefix}{name}"), message.clone());
    }
    problems.is_empty()
}
