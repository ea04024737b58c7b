//! The names of copies and of internal topics (Kafka: `DefaultReplicationPolicy`,
//! `IdentityReplicationPolicy`).

use std::iter::successors;

use klamm_connect_api::Settings;

use crate::settings::{
    IDENTITY_POLICY, POLICY, SEPARATES_INTERNAL_TOPICS, SEPARATOR, SOURCE_ALIAS, STRIMZI_IDENTITY_POLICY,
    TARGET_ALIAS,
};

/// The topic of heartbeats.
pub const HEARTBEATS: &str = "heartbeats";

/// The replication policy of one flow.
pub struct Policy {
    pub source: String,
    pub target: String,
    /// True for `IdentityReplicationPolicy`, with which only the copies of heartbeats get a prefix.
    keeps_names: bool,
    separator: String,
    internal_separator: String,
}

impl Policy {
    pub fn new(settings: &Settings) -> Policy {
        let separator = settings.text(&SEPARATOR);
        let internal_separator = if settings.flag(&SEPARATES_INTERNAL_TOPICS) { separator } else { "." };
        Policy {
            source: settings.text(&SOURCE_ALIAS).to_owned(),
            target: settings.text(&TARGET_ALIAS).to_owned(),
            keeps_names: settings.is(&POLICY, IDENTITY_POLICY)
                || settings.is(&POLICY, STRIMZI_IDENTITY_POLICY),
            separator: separator.to_owned(),
            internal_separator: internal_separator.to_owned(),
        }
    }

    /// The name of a topic's copy in the target cluster.
    pub fn remote_topic(&self, topic: &str) -> String {
        if self.has_prefixes(topic) {
            format!("{}{}{topic}", self.source, self.separator)
        } else {
            topic.to_owned()
        }
    }

    /// The topic of offset syncs, which is named after the cluster that it is not in.
    pub fn syncs_topic(&self, other_alias: &str) -> String {
        ["mm2-offset-syncs", other_alias, "internal"].join(&self.internal_separator)
    }

    pub fn checkpoints_topic(&self) -> String {
        [&self.source, "checkpoints", "internal"].join(&self.internal_separator)
    }

    /// Whether the topic has heartbeats, or a copy of them.
    pub fn is_heartbeats(&self, topic: &str) -> bool {
        let first_name = self.origins(topic).last().map_or(topic, |(_, original)| original);
        first_name == HEARTBEATS
    }

    /// Whether the topic belongs to Kafka or to MirrorMaker.
    pub fn is_internal(&self, topic: &str) -> bool {
        let ends_with = |words: &[&str]| topic.ends_with(&words.join(&self.internal_separator));
        topic.starts_with("__")
            || topic.starts_with('.')
            || (topic.starts_with("mm2") && ends_with(&["", "internal"]))
            || ends_with(&["", "checkpoints", "internal"])
    }

    /// Whether the name shows that the topic's records have been in one of the two clusters before.
    pub fn is_cycle(&self, topic: &str) -> bool {
        if !self.has_prefixes(topic) {
            return self.source == self.target;
        }
        let comes_from_target = self.has_been_in(topic, &self.target);
        let has_returned_to_source = !self.keeps_names && self.has_been_in(topic, &self.source);
        comes_from_target || has_returned_to_source
    }

    /// Whether the alias is one of the prefixes of the name.
    fn has_been_in(&self, topic: &str, alias: &str) -> bool {
        if self.separator.is_empty() || !alias.contains(&self.separator) {
            return self.origins(topic).any(|(origin, _)| origin == alias);
        }
        // The alias contains the separator, so splitting the name would divide it too. Instead, it is
        // compared with the beginning of each name that the topic has had.
        let mut names = self.origins(topic).map(|(_, upstream)| upstream).chain([topic]);
        names.any(|name| name.strip_prefix(alias).is_some_and(|rest| rest.starts_with(&self.separator)))
    }

    /// Whether a copy of this topic gets the alias of its source as a prefix.
    fn has_prefixes(&self, topic: &str) -> bool {
        !self.keeps_names || topic.ends_with(HEARTBEATS)
    }

    /// Each cluster that the topic was copied from, with its name there, from the last to the first. For
    /// `B.A.t`, these are `("B", "A.t")` and `("A", "t")`.
    fn origins<'a>(&'a self, topic: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        successors(self.split(topic), |&(_, upstream)| self.split(upstream))
    }

    /// Splits a name into its first alias and the rest. As in Java's `split`, empty parts at the end do not
    /// count, and an empty separator is between all characters.
    fn split<'a>(&self, topic: &'a str) -> Option<(&'a str, &'a str)> {
        if !self.has_prefixes(topic) {
            return None;
        }
        let (alias, rest) = match self.separator.as_str() {
            "" => topic.split_at_checked(1)?,
            separator => topic.split_once(separator)?,
        };
        let has_name = rest.split(self.separator.as_str()).any(|part| !part.is_empty());
        if has_name { Some((alias, rest)) } else { None }
    }
}
