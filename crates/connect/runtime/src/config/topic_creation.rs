//! The settings of the topics that a source creates (Kafka: `TopicCreationConfig`, `TopicCreationGroup`).

use klamm_connect_api::settings::{Rule, check};
use klamm_connect_api::{Failure, Pattern, Problem, Properties, Setting, Settings};

use super::common::CREATION_GROUPS;
use super::unchecked;
use super::worker_table::{partitions, replicas};

/// The beginning of these settings.
pub const PREFIX: &str = "topic.creation.";

const INCLUDE: Setting = Setting::list("include").rule(Rule::Pattern);
const EXCLUDE: Setting = Setting::list("exclude").rule(Rule::Pattern);
const PARTITIONS: Setting = partitions("partitions");
const REPLICAS: Setting = replicas("replication.factor");

/// The settings of a group that the worker reads. All others are settings of the new topic.
const GROUP_SETTINGS: &[Setting] = &[INCLUDE, EXCLUDE, REPLICAS, PARTITIONS];

/// A topic to be created.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewTopic {
    pub name: String,
    /// -1 is the broker's default.
    pub partitions: i64,
    /// -1 is the broker's default.
    pub replicas: i64,
    /// The setting of `replicas`, for messages.
    pub replicas_setting: String,
    pub configs: Properties,
}

/// The groups of topics. The first one that matches counts.
pub struct TopicCreation {
    /// The alias and the settings of each group except the default one.
    groups: Vec<(String, Settings)>,
    default: Settings,
}

impl TopicCreation {
    /// `None` if the connector has none of these settings.
    ///
    /// # Errors
    /// The settings that are missing or invalid.
    pub fn new(settings: &Settings) -> Result<Option<TopicCreation>, Vec<Problem>> {
        // Connectors often repeat the worker's `topic.creation.enable`, which describes no topic.
        if settings.with_prefix(PREFIX).keys().all(|name| matches!(name.as_str(), "enable" | "enabled")) {
            return Ok(None);
        }
        let mut problems = Vec::new();
        let default_table = [REPLICAS.required(), PARTITIONS.required()];
        let default = read_group(settings, "default", &default_table, &mut problems);
        let mut groups = Vec::new();
        for alias in settings.list(&CREATION_GROUPS) {
            if alias != "default" {
                groups.push((alias.to_owned(), read_group(settings, alias, GROUP_SETTINGS, &mut problems)));
            }
        }
        if problems.is_empty() { Ok(Some(TopicCreation { groups, default })) } else { Err(problems) }
    }

    /// The settings of a new topic. Its group inherits only the numbers of partitions and replicas from the
    /// default group.
    ///
    /// # Errors
    /// A regular expression needs too many steps for this name.
    pub fn topic(&self, name: &str) -> Result<NewTopic, Failure> {
        let mut alias = "default";
        let mut group = &self.default;
        for (other, settings) in &self.groups {
            if matches(settings, &INCLUDE, name)? && !matches(settings, &EXCLUDE, name)? {
                alias = other;
                group = settings;
                break;
            }
        }
        let number = |setting: &Setting| {
            group.optional_number(setting).unwrap_or_else(|| self.default.number(setting))
        };
        let mut configs = group.properties().clone();
        configs.retain(|name, _| Setting::find(GROUP_SETTINGS, name).is_none());
        Ok(NewTopic {
            name: name.to_owned(),
            partitions: number(&PARTITIONS),
            replicas: number(&REPLICAS),
            replicas_setting: format!("{PREFIX}{alias}.{}", REPLICAS.name),
            configs,
        })
    }
}

/// Returns the settings of the group with this alias, and adds what is wrong with them to `problems`.
fn read_group(settings: &Settings, alias: &str, table: &[Setting], problems: &mut Vec<Problem>) -> Settings {
    let prefix = format!("{PREFIX}{alias}.");
    let properties = settings.with_prefix(&prefix);
    for problem in check(table, &properties) {
        problems.push(prefixed(&prefix, problem));
    }
    unchecked(properties)
}

/// A problem of a setting below `prefix`, with the whole name also in its message.
pub fn prefixed(prefix: &str, problem: Problem) -> Problem {
    let Problem { name, mut message } = problem;
    if let Some(start) = find_name(&message, &name) {
        message.insert_str(start, prefix);
    }
    Problem { name: format!("{prefix}{name}"), message }
}

/// Where a message names its setting: after the word "configuration" as in Kafka's messages, or as its first
/// word.
fn find_name(message: &str, name: &str) -> Option<usize> {
    for phrase in [format!("configuration {name}:"), format!("configuration \"{name}\"")] {
        if let Some(phrase_start) = message.find(phrase.as_str())
            && let Some(start_in_phrase) = phrase.rfind(name)
        {
            return Some(phrase_start + start_in_phrase);
        }
    }
    if message.starts_with(&format!("{name} ")) { Some(0) } else { None }
}

/// Whether one of the regular expressions in a list of the group matches the topic.
fn matches(group: &Settings, list: &Setting, topic: &str) -> Result<bool, Failure> {
    for pattern in group.list(list) {
        if Pattern::new(pattern)?.matches(topic)? {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn creation(pairs: &[(&str, &str)]) -> Result<Option<TopicCreation>, Vec<Problem>> {
        let prefixed = pairs.iter().map(|(name, value)| (format!("{PREFIX}{name}"), (*value).to_owned()));
        TopicCreation::new(&unchecked(prefixed.collect()))
    }

    #[test]
    fn the_first_matching_group_counts_and_inherits_only_the_numbers() {
        let creation = creation(&[
            ("groups", "a,b"),
            ("default.partitions", "2"),
            ("default.replication.factor", "-1"),
            ("default.retention.ms", "5"),
            ("a.include", "x.*, y"),
            ("a.exclude", "x2"),
            ("a.partitions", "7"),
            ("a.cleanup.policy", "compact"),
            ("b.include", "x."),
        ]);
        let creation = creation.ok().flatten().unwrap();
        let shown = |name| {
            let topic = creation.topic(name).unwrap();
            format!("{} {} {:?}", topic.partitions, topic.replicas, topic.configs)
        };
        assert_eq!(shown("x1"), r#"7 -1 {"cleanup.policy": "compact"}"#);
        assert_eq!(shown("x2"), "2 -1 {}");
        assert_eq!(shown("yy"), r#"2 -1 {"retention.ms": "5"}"#);
    }

    #[test]
    fn the_default_group_needs_both_numbers() {
        assert!(matches!(creation(&[]), Ok(None)));
        let problems = creation(&[("default.partitions", "0")]).err().unwrap();
        assert_eq!(
            problems.iter().map(|problem| &problem.message).collect::<Vec<_>>(),
            [
                "Missing required configuration \"topic.creation.default.replication.factor\" which has no default value.",
                "Invalid value 0 for configuration topic.creation.default.partitions: Number of partitions must be \
                 positive, or -1 to use the broker's default",
            ]
        );
    }
}
