//! The settings of workers and connectors (Kafka: `WorkerConfig`, `ConnectorConfig`).
//!
//! - [`worker_table`], [`worker`]: the worker's settings; [`common`], [`connector`]: those of all connectors
//! - [`providers`]: placeholders; [`secrets`]: what messages must not contain
//! - [`classes`]: plug-ins by their names; [`clients`]: Kafka's clients from properties; [`overrides`]: those of tasks
//! - [`topic_creation`]: the topics that a source creates; [`spelling`]: what a misspelt name means
//! - [`replacements`]: what to take instead of a missing class

pub mod classes;
pub mod clients;
pub mod common;
pub mod connector;
pub mod overrides;
pub mod providers;
pub mod replacements;
pub mod secrets;
pub mod spelling;
pub mod topic_creation;
pub mod worker;
pub mod worker_table;

use klamm_connect_api::{Failure, Problem, Properties, Settings};

/// Properties that can be read with the functions of [`Settings`] before they are validated.
pub fn unchecked(properties: Properties) -> Settings {
    Settings::new(&[], properties).expect("an empty table accepts all properties")
}

/// One fatal failure with the messages of all problems.
pub fn refused(problems: &[Problem]) -> Failure {
    let messages: Vec<&str> = problems.iter().map(|problem| problem.message.as_str()).collect();
    Failure::fatal(messages.join("\n"))
}

/// Inserts these names and values, which replace earlier ones.
pub fn set(properties: &mut Properties, pairs: &[(&str, &str)]) {
    for (name, value) in pairs {
        properties.insert((*name).to_owned(), (*value).to_owned());
    }
}
