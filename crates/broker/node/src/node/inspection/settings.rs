//! Settings that do not have the effect for which an operator has set them, or that must not be forgotten.

use std::collections::BTreeMap;

use klamm_metadata::image::TopicImage;
use klamm_metadata::{Counted, NotApplied, not_applied};
use klamm_node_host::Common;
use klamm_node_host::health::{Failure, Level, sentence};
use klamm_settings::{InternalTopic, Settings, SettingsFault, table};

const MINIMUM: &str = "min.insync.replicas";
const HOLD: &str = "klamm.retention.hold";
/// Maximum number of topics that a failure names.
const NAMED_MAX: usize = 5;

pub fn failures(common: &Common) -> Vec<Failure> {
    let settings = common.settings();
    let image = common.image.get();
    let mut failures = of_node(&settings);
    failures.extend(held_retention(common));
    for found in &not_applied(&image, &settings) {
        let level = if matches!(found, NotApplied::Acls { .. }) { Level::Warning } else { Level::Notice };
        failures.push(Failure::new(found.subject(), found, sentence(&found.advice())).at_level(level));
    }
    failures
}

fn of_node(settings: &Settings) -> Vec<Failure> {
    let mut failures = Vec::new();
    for hidden in settings.hidden() {
        let level = if hidden.endangers_records() { Level::Warning } else { Level::Notice };
        failures.push(Failure::new(&hidden.name, &hidden, hidden.remedy()).at_level(level));
    }
    if !settings.left_out.is_empty() {
        let faults: Vec<_> = settings.left_out.iter().map(without_value).collect();
        let cause = format!("ignored a stored setting: {}", faults.join("; "));
        let remedy =
            "Change or remove it with `klamm config`, or correct the node's file and restart the node.";
        failures.push(Failure::new("the stored settings", cause, remedy).already_logged());
    }
    let (dynamic_only, unknown): (Vec<_>, Vec<_>) = settings
        .unknown
        .iter()
        .cloned()
        .partition(|name| table::broker_dynamic_only().contains_key(name.as_str()));
    for name in dynamic_only {
        let cause =
            format!("{name} has no effect in the node's file, because it works only as a stored setting");
        let remedy = format!(
            "Remove the line, and run `klamm config set broker {} {name}=VALUE`.",
            settings.identity.node_id
        );
        failures.push(Failure::new(name, cause, remedy));
    }
    for (kind, names) in
        [("unknown settings", &unknown), ("settings that have no effect yet", &settings.without_effect)]
    {
        if !names.is_empty() {
            let remedy = "Correct or remove these lines. `klamm config check FILE` explains each.";
            let names: Vec<_> =
                names.iter().map(|name| if is_name(name) { name } else { "(a malformed line)" }).collect();
            let failure = Failure::new(kind, format!("{kind}: {}", names.join(", ")), remedy);
            failures.push(failure.at_level(Level::Notice).already_logged());
        }
    }
    failures
}

/// The report needs only the right Describe, so it must not show values.
fn without_value(fault: &SettingsFault) -> String {
    match fault {
        SettingsFault::Conflicting { name, .. } => format!("{name} conflicts with other settings"),
        SettingsFault::NotDynamic { .. } | SettingsFault::Unresolved { .. } => fault.to_string(),
        _ => "an invalid value, which the node's log names".to_owned(),
    }
}

/// If a secret of several lines lacks its backslashes, its lines are read as names.
fn is_name(text: &str) -> bool {
    text.contains('.')
        && text.bytes().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit() || b"._-".contains(&it))
}

pub fn of_topics(common: &Common) -> Vec<Failure> {
    let mut failures = of_replicas(common);
    failures.extend(losing_catalogue(common));
    failures
}

/// Only the leader of its first partition reports a topic.
fn is_reported(topic: &TopicImage, common: &Common) -> bool {
    topic.partition(0).is_some_and(|it| it.leader == common.node_id)
}

fn counted(names: &[&str]) -> Counted {
    Counted {
        count: names.len(),
        first: names.iter().take(NAMED_MAX).map(|name| (*name).to_owned()).collect(),
    }
}

fn held_retention(common: &Common) -> Option<Failure> {
    if common.settings().topic_defaults.is_retention_held {
        let cause = format!("retention deletes nothing, because the broker has {HOLD}=true");
        return Some(
            Failure::new(HOLD, cause, "Remove this setting once old records may expire.")
                .at_level(Level::Notice),
        );
    }
    let image = common.image.get();
    // The hold of a link's copy ends with that of its source.
    let is_held = |topic: &TopicImage| {
        let own = image.configs.topic(&topic.name);
        own.get(HOLD).is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
            && !own.contains_key("klamm.link")
    };
    let topics = image.topics.iter().filter(|topic| is_reported(topic, common) && is_held(topic));
    let names = Vec::from_iter(topics.map(|topic| &*topic.name));
    (!names.is_empty()).then(|| {
        let cause = format!("{HOLD} keeps retention from deleting records of {}", counted(&names));
        let remedy = "Run `klamm backup release` once the restored records may expire.";
        Failure::new(HOLD, cause, remedy).at_level(Level::Notice)
    })
}

/// Remote segments are known only from the records of one topic.
fn losing_catalogue(common: &Common) -> Option<Failure> {
    let settings = common.settings();
    let image = common.image.get();
    let name = settings.internal_topics.remote_log_metadata.name;
    image.topic(name).filter(|topic| is_reported(topic, common))?;
    let config = common.topic_config(&image, name);
    let is_limited = |limit: i64| config.cleanup_delete && (0..i64::MAX).contains(&limit);
    let rules = [
        (is_limited(config.retention_ms), "retention.ms=-1"),
        (is_limited(config.retention_bytes), "retention.bytes=-1"),
        (config.cleanup_compact, "cleanup.policy=delete"),
        (config.unclean_leader_election_enable, "unclean.leader.election.enable=false"),
    ];
    let changes =
        Vec::from_iter(rules.into_iter().filter(|(is_needed, _)| *is_needed).map(|(_, change)| change));
    (!changes.is_empty()).then(|| {
        let cause = format!("the settings of {name} let it lose or refuse records, without which remote segments cannot be read");
        let remedy = format!("Run `klamm config set topic {name} {}`.", changes.join(" "));
        Failure::new(format!("the settings of {name}"), cause, remedy)
    })
}

fn of_replicas(common: &Common) -> Vec<Failure> {
    let settings = common.settings();
    let image = common.image.get();
    // With one broker, no topic can have more replicas.
    let brokers = image.cluster.brokers().count();
    if brokers < 2 {
        return Vec::new();
    }
    let topics = image.topics.iter().filter(|topic| is_reported(topic, common));
    let schemas = schemas_topic(&settings);
    let mut failures = Vec::new();
    let mut below_minimum: BTreeMap<Level, Vec<&str>> = BTreeMap::new();
    for topic in topics {
        let name = &*topic.name;
        let replicas = topic.partitions().map(|(_, it)| it.replicas.len()).min().unwrap_or(0) as i32;
        let overrides = image.configs.topic(name);
        let minimum = settings.min_insync_replicas(overrides);
        let internal = settings
            .internal_topics
            .by_name(name)
            .or(schemas.as_ref().filter(|_| name == settings.registry.topic));
        if let Some(failure) =
            internal.and_then(|wanted| created_earlier(name, wanted, replicas, minimum, brokers))
        {
            failures.push(failure);
        } else if replicas < minimum {
            // A topic that only inherits the minimum may have few replicas on purpose.
            let is_meant = internal.is_some() || overrides.contains_key(MINIMUM);
            below_minimum
                .entry(if is_meant { Level::Warning } else { Level::Notice })
                .or_default()
                .push(name);
        }
    }
    failures.extend(below_minimum.into_iter().map(|(level, names)| too_few_replicas(level, &names)));
    failures
}

fn too_few_replicas(level: Level, names: &[&str]) -> Failure {
    let topics = counted(names);
    let subject =
        format!("the {} {MINIMUM} of topics", if level == Level::Notice { "inherited" } else { "own" });
    let cause = format!(
        "{MINIMUM} is above the replication factor of {topics}, so fewer replicas acknowledge the records"
    );
    let remedy = format!(
        "Add replicas with `klamm reassignment start TOPIC --replication-factor COUNT`, or lower the topic's {MINIMUM}."
    );
    Failure::new(subject, cause, remedy).at_level(level)
}

/// What this node's registry asks for, if it has one.
fn schemas_topic(settings: &Settings) -> Option<InternalTopic> {
    (!settings.registry.listeners.is_empty()).then(|| InternalTopic {
        name: "_schemas",
        num_partitions: 1,
        replication_factor: settings.registry.replication_factor,
        replication_factor_setting: "klamm.schema.registry.topic.replication.factor",
        configs: Vec::new(),
    })
}

/// The settings for an internal topic count only when it is created.
fn created_earlier(
    name: &str,
    wanted: &InternalTopic,
    replicas: i32,
    minimum: i32,
    brokers: usize,
) -> Option<Failure> {
    let InternalTopic { replication_factor_setting: setting, replication_factor: factor, .. } = wanted;
    let subject = format!("topic {name}");
    let possible = i32::from(*factor).min(brokers as i32);
    if replicas < possible {
        let cause = format!(
            "{setting}={factor} has no effect, because {name} exists already, with replication factor {replicas}"
        );
        return Some(Failure::new(
            subject,
            cause,
            format!("Run `klamm reassignment start {name} --replication-factor {possible}`."),
        ));
    }
    let wanted_minimum: i32 = wanted.configs.iter().find(|(name, _)| *name == MINIMUM)?.1.parse().ok()?;
    (minimum < wanted_minimum && wanted_minimum < replicas).then(|| {
        let setting = setting.replace("replication.factor", "min.isr");
        let cause = format!("{setting}={wanted_minimum} has no effect, because {name} exists already, with {MINIMUM}={minimum}");
        Failure::new(subject, cause, format!("Run `klamm config set topic {name} {MINIMUM}={wanted_minimum}`."))
    })
}
