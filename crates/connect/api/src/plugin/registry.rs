//! The classes that a worker knows (Kafka: `Plugins`).

use std::collections::BTreeMap;

use super::erased::{Act, ConnectorExtensions, ConnectorFunctions};
use super::sink::Sink;
use super::source::Source;
use super::stages::{Converter, Predicate, Role, Transform};
use crate::failure::Failure;
use crate::settings::{Setting, Settings};

type MakeConverter = fn(&Settings, Role) -> Result<Box<dyn Converter>, Failure>;
type FindWarnings = fn(&Settings) -> Vec<String>;
type ConverterDefaults = fn(&Settings) -> &'static [(&'static str, &'static str)];
type Make<T> = fn(&Settings) -> Result<Box<T>, Failure>;

/// Makes the instances of a class. Validation also calls the factories of converters, transforms and
/// predicates, so these do no I/O except reading files.
#[derive(Clone, Copy)]
pub enum Factory {
    Connector(ConnectorFunctions),
    /// `roles` are the parts of a record that it can convert.
    Converter {
        make: MakeConverter,
        roles: &'static [Role],
    },
    Transform(Make<dyn Transform>),
    Predicate(Make<dyn Predicate>),
}

/// A plug-in under the name that configurations use.
#[derive(Clone, Copy)]
pub struct Class {
    pub name: &'static str,
    /// For a connector: `task.class` in the configurations of its tasks, from which a Java worker starts them.
    pub task_class: &'static str,
    pub settings: &'static [Setting],
    pub factory: Factory,
}

/// The plug-ins of a worker. A class replaces an earlier one with its name.
#[derive(Clone, Default)]
pub struct Plugins {
    classes: Vec<Class>,
    extensions: BTreeMap<&'static str, ConnectorExtensions>,
    value_warnings: BTreeMap<&'static str, FindWarnings>,
    converter_defaults: BTreeMap<&'static str, ConverterDefaults>,
}

impl Plugins {
    pub fn source<T: Source>(mut self, class: &'static str) -> Plugins {
        self.extensions.insert(class, ConnectorExtensions::of::<T>());
        self.with(class, T::SETTINGS, Factory::Connector(ConnectorFunctions::of_source::<T>()))
    }

    pub fn sink<T: Sink>(mut self, class: &'static str) -> Plugins {
        self.extensions.insert(class, ConnectorExtensions::of_sink::<T>());
        self.with(class, T::SETTINGS, Factory::Connector(ConnectorFunctions::of_sink::<T>()))
    }

    /// Sets [`Class::task_class`] of the connector that was added last: the class of the Java tasks that it
    /// replaces. By default it is the connector's name.
    pub fn with_task_class(mut self, task_class: &'static str) -> Plugins {
        if let Some(last) = self.classes.last_mut() {
            last.task_class = task_class;
        }
        self
    }

    /// Replaces the `act` of a connector that was added before, for actions that need other crates than its own.
    pub fn with_actions(mut self, class: &str, act: Act) -> Plugins {
        if let Some(extensions) = self.extensions.get_mut(class) {
            extensions.act = act;
        }
        self
    }

    pub fn converter(
        self,
        class: &'static str,
        settings: &'static [Setting],
        roles: &'static [Role],
        make: MakeConverter,
    ) -> Plugins {
        self.with(class, settings, Factory::Converter { make, roles })
    }

    /// Lets validation warn of what a converter loses when it writes the values of a source. `find` gets the
    /// converter's settings.
    pub fn with_value_warnings(mut self, class: &'static str, find: FindWarnings) -> Plugins {
        self.value_warnings.insert(class, find);
        self
    }

    /// See [`Plugins::with_value_warnings`].
    pub fn value_warnings(&self, class: &str, settings: &Settings) -> Vec<String> {
        self.value_warnings.get(class).map(|find| find(settings)).unwrap_or_default()
    }

    /// Lets a connector choose defaults for its converters, such as one that keeps more of a type. `find` gets the connector's
    /// settings. A converter that lacks such a setting ignores it.
    pub fn with_converter_defaults(mut self, class: &'static str, find: ConverterDefaults) -> Plugins {
        self.converter_defaults.insert(class, find);
        self
    }

    /// See [`Plugins::with_converter_defaults`].
    pub fn converter_defaults(
        &self,
        class: &str,
        settings: &Settings,
    ) -> &'static [(&'static str, &'static str)] {
        self.converter_defaults.get(class).map_or(&[], |find| find(settings))
    }

    pub fn transform(
        self,
        class: &'static str,
        settings: &'static [Setting],
        make: Make<dyn Transform>,
    ) -> Plugins {
        self.with(class, settings, Factory::Transform(make))
    }

    pub fn predicate(
        self,
        class: &'static str,
        settings: &'static [Setting],
        make: Make<dyn Predicate>,
    ) -> Plugins {
        self.with(class, settings, Factory::Predicate(make))
    }

    /// All classes, in the order in which they were added.
    pub fn classes(&self) -> &[Class] {
        &self.classes
    }

    /// The class with this whole name.
    pub fn get(&self, name: &str) -> Option<&Class> {
        self.classes.iter().find(|class| class.name == name)
    }

    /// The further functions of the connector with this whole name.
    pub fn extensions(&self, name: &str) -> Option<ConnectorExtensions> {
        self.extensions.get(name).copied()
    }

    fn with(mut self, name: &'static str, settings: &'static [Setting], factory: Factory) -> Plugins {
        self.value_warnings.remove(name);
        self.converter_defaults.remove(name);
        self.classes.retain(|class| class.name != name);
        self.classes.push(Class { name, task_class: name, settings, factory });
        self
    }
}
