//! Finds the origin and the default of a setting in its levels (Kafka: synonyms), of which the first one applies.

use klamm_client_core::admin::configs::DescribeConfigsResourceResult as Entry;
use klamm_config::definition::{Bounds, Definition, Dynamic, Kind};
use klamm_wire::describe_configs::DescribeConfigsSynonym as Level;

use super::resource::{ALL_BROKERS, ConfigKind};
use super::setting::{ConfigOrigin, ConfigType, Setting};
use super::values;

const LOG_LEVELS: [&str; 6] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"];

pub struct Levels {
    kind: ConfigKind,
    /// The origin of values that are set on the resource itself.
    own: ConfigOrigin,
    /// Settings of a broker. Kafka omits some of them from the levels of a topic, such as `log.retention.hours`.
    of_broker: Vec<Entry>,
}

impl Levels {
    pub fn new(kind: ConfigKind, name: &str, of_broker: Vec<Entry>) -> Levels {
        let own = match kind {
            ConfigKind::Topic => ConfigOrigin::Topic,
            ConfigKind::Group => ConfigOrigin::Group,
            ConfigKind::Logger => ConfigOrigin::Logger,
            ConfigKind::Broker if name == ALL_BROKERS => ConfigOrigin::Cluster,
            ConfigKind::Broker => ConfigOrigin::Broker,
        };
        Levels { kind, own, of_broker }
    }

    /// Converts an entry. The defaults of all brokers take the entry of one broker, and omit what cannot be set for all.
    pub fn setting(&self, mut entry: Entry) -> Option<Setting> {
        let row = self.kind.definition(&entry.name);
        if self.own == ConfigOrigin::Cluster {
            entry = for_all_brokers(entry, row)?;
        }
        let (own, rest) = self.split(&entry, row);
        let applies = own.or(rest.first().copied());
        let value = |text| values::value(self.kind, &entry.name, text);
        let default = if own.is_some() { default(&entry.name, row, &rest) } else { entry.value.clone() };
        Some(Setting {
            value: entry.value.clone().map(value),
            origin: ConfigOrigin::of(applies.map_or(entry.config_source, |level| level.source)),
            inherited_from: applies.map(|level| level.name.clone()).filter(|name| *name != entry.name),
            changed: own.is_some(),
            default: default.filter(|_| self.kind != ConfigKind::Logger).map(value),
            description: entry.documentation.clone().filter(|text| !text.is_empty()),
            kind: ConfigType::of(entry.config_type),
            unit: values::unit(self.kind, &entry.name),
            choices: if self.kind == ConfigKind::Logger { LOG_LEVELS.to_vec() } else { choices(row) },
            read_only: entry.read_only,
            sensitive: entry.is_sensitive,
            name: entry.name.clone(),
        })
    }

    /// The level of the resource itself, and the others.
    fn split<'a>(
        &'a self,
        entry: &'a Entry,
        row: Option<&Definition>,
    ) -> (Option<&'a Level>, Vec<&'a Level>) {
        let is_own = |level: &&Level| level.name == entry.name && ConfigOrigin::of(level.source) == self.own;
        let mut rest: Vec<_> = row
            .iter()
            .flat_map(|row| row.synonyms)
            .flat_map(|synonym| self.levels_of(synonym.name))
            .collect();
        if rest.is_empty() {
            rest.extend(entry.synonyms.iter().filter(|level| !is_own(level)));
        }
        (entry.synonyms.iter().find(is_own), rest)
    }

    /// The levels at which the broker has a setting of exactly this name.
    fn levels_of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Level> {
        let entries = self.of_broker.iter().filter(move |entry| entry.name == name);
        entries.flat_map(|entry| &entry.synonyms).filter(move |level| level.name == name)
    }
}

/// The value of the next level, in the unit of the setting.
fn default(name: &str, row: Option<&Definition>, rest: &[&Level]) -> Option<String> {
    let synonyms = row.map_or(&[][..], |row| row.synonyms);
    let Some(level) = rest.first() else { return row.filter(|_| synonyms.is_empty())?.default_text() };
    let value = level.value.clone()?;
    match synonyms.iter().find(|synonym| synonym.name == level.name) {
        Some(synonym) if synonym.factor > 1 => {
            Some(value.parse::<i64>().ok()?.saturating_mul(synonym.factor).max(-1).to_string())
        }
        Some(_) => Some(value),
        None => (level.name == name).then_some(value),
    }
}

fn for_all_brokers(mut entry: Entry, row: Option<&Definition>) -> Option<Entry> {
    let is = |level: &Level, origin| ConfigOrigin::of(level.source) == origin;
    entry.synonyms.retain(|level| !is(level, ConfigOrigin::Broker));
    let first = entry.synonyms.iter().find(|level| level.name == entry.name);
    let is_set = first.is_some_and(|level| is(level, ConfigOrigin::Cluster));
    (entry.value, entry.config_source) =
        first.map_or((None, -1), |level| (level.value.clone(), level.source));
    (is_set || row.is_some_and(|row| row.dynamic == Dynamic::ClusterWide)).then_some(entry)
}

fn choices(row: Option<&Definition>) -> Vec<&'static str> {
    match row.map(|row| (row.kind, row.bounds)) {
        Some((Kind::Boolean, _)) => vec!["true", "false"],
        Some((
            _,
            Bounds::OneOf(all) | Bounds::OneOfIgnoringCase(all) | Bounds::Elements { allowed: all, .. },
        )) => all.to_vec(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(name: &str, value: &str, levels: &[(&str, &str, i8)]) -> Entry {
        let level = |&(name, value, source): &(&str, &str, i8)| Level {
            name: name.into(),
            value: Some(value.into()),
            source,
        };
        let synonyms = levels.iter().map(level).collect();
        Entry { name: name.into(), value: Some(value.into()), config_source: 5, synonyms, ..Entry::default() }
    }

    #[test]
    fn a_topic_inherits_hours_from_the_file_of_the_broker() {
        let hours = entry(
            "log.retention.hours",
            "24",
            &[("log.retention.hours", "24", 4), ("log.retention.hours", "168", 5)],
        );
        let levels = Levels::new(ConfigKind::Topic, "a", vec![entry("log.retention.ms", "", &[]), hours]);
        let inherited = levels.setting(entry("retention.ms", "86400000", &[])).unwrap();
        assert_eq!((inherited.origin, inherited.changed), (ConfigOrigin::File, false));
        assert_eq!(inherited.inherited_from.as_deref(), Some("log.retention.hours"));

        let set = entry("retention.ms", "5", &[("retention.ms", "5", 1)]);
        let own = levels.setting(set.clone()).unwrap();
        assert_eq!((own.origin, own.changed), (ConfigOrigin::Topic, true));
        assert_eq!(own.default.unwrap().readable.as_deref(), Some("1 day"));
        let without_broker = Levels::new(ConfigKind::Topic, "a", Vec::new());
        assert_eq!(without_broker.setting(set).unwrap().default, None, "Kafka's default would be a guess");
    }

    #[test]
    fn the_defaults_of_all_brokers_ignore_the_values_of_one() {
        let levels = Levels::new(ConfigKind::Broker, ALL_BROKERS, Vec::new());
        let key = "message.max.bytes";
        let setting =
            levels.setting(entry(key, "1", &[(key, "1", 2), (key, "2", 3), (key, "3", 5)])).unwrap();
        assert_eq!(
            (setting.text(), setting.origin, setting.changed),
            (Some("2"), ConfigOrigin::Cluster, true)
        );
        assert_eq!(setting.default.unwrap().text, "3");
        assert!(levels.setting(entry("node.id", "1", &[("node.id", "1", 4)])).is_none());
    }
}
