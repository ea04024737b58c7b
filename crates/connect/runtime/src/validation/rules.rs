//! Rules that concern several of the common settings, or the worker's too.

use klamm_connect_api::Pattern;
use klamm_connect_api::plugin::erased::Direction;

use super::checker::{Checker, is_below_alias};
use crate::config::classes::ConnectorType;
use crate::config::clients::{Client, remark};
use crate::config::common::*;
use crate::config::overrides;
use crate::config::topic_creation::{self, TopicCreation};
use crate::config::worker::Mode;
use crate::config::worker_table::TOPIC_CREATION;

/// `is_valid` says whether the connector's functions may read its settings.
pub(super) fn check(checker: &mut Checker<'_>, is_valid: bool) {
    match checker.config.functions.direction {
        Direction::Source { supports_exactly_once, defines_transactions, .. } => {
            // With invalid settings the connector cannot be asked, so it gets no further error.
            let is_supported = !is_valid || supports_exactly_once(&checker.config.settings);
            check_transactions(checker, is_supported, defines_transactions);
            check_topic_creation(checker);
        }
        Direction::Sink { .. } => {
            check_topics(checker);
            check_dead_letters(checker);
            check_group(checker);
        }
    }
    for client in Client::ALL {
        check_overrides(checker, client);
    }
}

fn check_transactions(checker: &mut Checker<'_>, is_supported: bool, defines_transactions: bool) {
    let config = checker.config;
    let is_required = config.settings.is(&EXACTLY_ONCE_SUPPORT, "required");
    if is_required && !config.is_exactly_once() {
        let message = "This worker does not have exactly-once source support enabled.";
        checker.report.add_error(EXACTLY_ONCE_SUPPORT.name, message.to_owned());
    }
    if is_required && !is_supported {
        let message =
            "The connector does not support exactly-once semantics with the provided configuration.";
        checker.report.add_error(EXACTLY_ONCE_SUPPORT.name, message.to_owned());
    }
    if config.settings.is(&BOUNDARY, "connector") && !defines_transactions {
        let message = "The connector does not support connector-defined transaction boundaries with the \
                       given configuration. Please reconfigure it to use a different transaction boundary \
                       definition.";
        checker.report.add_error(BOUNDARY.name, message.to_owned());
    }
    if config.settings.is_set(&BOUNDARY) && !config.is_exactly_once() {
        checker.remark(BOUNDARY.name, "the worker's exactly.once.source.support is not enabled");
    }
    if config.settings.is_set(&OFFSETS_TOPIC) && config.worker.mode() == Mode::Standalone {
        checker.remark(OFFSETS_TOPIC.name, "a standalone worker keeps offsets in its file");
    }
}

fn check_topic_creation(checker: &mut Checker<'_>) {
    let config = checker.config;
    if config.worker.settings.flag(&TOPIC_CREATION) {
        remark_unlisted_groups(checker);
        if let Err(problems) = TopicCreation::new(&config.settings) {
            checker.add_errors(problems);
        }
        return;
    }
    for name in config.raw.keys().filter(|name| name.starts_with(topic_creation::PREFIX)) {
        checker.remark(name, "the worker's topic.creation.enable is false");
    }
}

fn remark_unlisted_groups(checker: &mut Checker<'_>) {
    if checker.lacks_values(CREATION_GROUPS.name) {
        return;
    }
    let settings = &checker.config.settings;
    let prefix = topic_creation::PREFIX;
    let mut groups = settings.list(&CREATION_GROUPS);
    groups.push("default");
    for name in
        settings.with_prefix(prefix).keys().filter(|name| !matches!(name.as_str(), "groups" | "enable"))
    {
        if !name.contains('.') {
            let reason = "it is not a known setting; a connector creates its topics if it has \
                          topic.creation.default.partitions and .replication.factor";
            checker.remark(&format!("{prefix}{name}"), reason);
        } else if !is_below_alias(name, &groups) {
            checker.remark(&format!("{prefix}{name}"), "its group is not listed in topic.creation.groups");
        }
    }
}

fn check_topics(checker: &mut Checker<'_>) {
    let settings = &checker.config.settings;
    let has_topics = !settings.list(&TOPICS).is_empty();
    let has_regex = !settings.text(&TOPICS_REGEX).is_empty();
    let message = if has_topics && has_regex {
        "topics and topics.regex are mutually exclusive options, but both are set."
    } else if !has_topics && !has_regex {
        "Must configure one of topics or topics.regex"
    } else {
        return;
    };
    for name in [TOPICS.name, TOPICS_REGEX.name] {
        checker.report.add_error(name, message.to_owned());
    }
}

/// A sink must not read its own dead letter queue.
fn check_dead_letters(checker: &mut Checker<'_>) {
    let settings = &checker.config.settings;
    let queue = settings.text(&DEAD_LETTER_TOPIC);
    let topics = settings.list(&TOPICS);
    let regex = settings.text(&TOPICS_REGEX);
    if queue.is_empty() {
        return;
    }
    if topics.contains(&queue) {
        let message = format!(
            "The DLQ topic '{queue}' may not be included in the list of topics ('topics=[{}]') consumed by the connector",
            topics.join(", ")
        );
        checker.report.add_error(TOPICS.name, message);
    }
    if Pattern::new(regex).and_then(|pattern| pattern.matches(queue)) == Ok(true) {
        let message = format!(
            "The DLQ topic '{queue}' may not be matched by the regex for the topics ('topics.regex={regex}') consumed \
             by the connector"
        );
        checker.report.add_error(TOPICS_REGEX.name, message);
    }
    if !settings.is(&TOLERANCE, "all") {
        checker.remark(DEAD_LETTER_TOPIC.name, "errors.tolerance is none, so a bad record stops the task");
    }
}

/// The consumer group of a sink must not be the group of the workers.
fn check_group(checker: &mut Checker<'_>) {
    const OVERRIDE: &str = "consumer.override.group.id";
    let config = checker.config;
    let worker_group = checker.config.worker.group_id();
    let (name, group) = match config.settings.properties().get(OVERRIDE) {
        Some(group) if group == worker_group => (OVERRIDE, group.clone()),
        None if worker_group.strip_prefix("connect-") == Some(config.name()) => {
            (NAME.name, format!("for sink connector named {}", config.name()))
        }
        _ => return,
    };
    let message = format!("Consumer group {group} conflicts with Connect worker group {worker_group}");
    checker.report.add_error(name, message);
}

fn check_overrides(checker: &mut Checker<'_>, client: Client) {
    let config = checker.config;
    let prefix = overrides::prefix(client);
    let overrides = config.settings.with_prefix(&prefix);
    if !uses_client(checker, client) {
        for name in overrides.keys() {
            checker.remark(&format!("{prefix}{name}"), "the connector's tasks have no such client");
        }
        return;
    }
    for (name, value) in &overrides {
        // Each override gets a row, even without an error.
        checker.report.row(&format!("{prefix}{name}"));
        checker.report.remarks.extend(remark(client, &prefix, name, value));
    }
    let Some(first) = overrides.keys().next() else { return };
    let Ok(properties) = config.client(client, "validation") else {
        checker.add_errors(config.forbidden_overrides(client));
        return;
    };
    if let Err(failure) = properties.check(client)
        && !checker.lacks_values(&prefix)
    {
        // The error belongs to the override that its message names, or else to the first one.
        let name = overrides.keys().find(|name| failure.message.contains(*name)).unwrap_or(first);
        checker.report.add_error(&format!("{prefix}{name}"), failure.message);
    }
}

/// Whether the connector's tasks have a client of this kind.
fn uses_client(checker: &Checker<'_>, client: Client) -> bool {
    let config = checker.config;
    let settings = &checker.config.settings;
    let may_have_offsets_topic = settings.is_set(&OFFSETS_TOPIC) || config.is_exactly_once();
    match (config.kind(), client) {
        (ConnectorType::Source, Client::Producer)
        | (ConnectorType::Sink, Client::Consumer | Client::Admin) => true,
        (ConnectorType::Source, Client::Consumer) => may_have_offsets_topic,
        (ConnectorType::Source, Client::Admin) => {
            may_have_offsets_topic || !settings.with_prefix(topic_creation::PREFIX).is_empty()
        }
        (ConnectorType::Sink, Client::Producer) => !settings.text(&DEAD_LETTER_TOPIC).is_empty(),
    }
}
