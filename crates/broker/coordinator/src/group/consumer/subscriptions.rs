//! Numbers of members by topic, regular expression and assignor (Kafka: `SubscriptionCount`).

use std::collections::BTreeMap;

use super::member::non_empty;
use crate::group::records::consumer::ConsumerGroupMemberMetadataValue;

/// Counts by name. Names with a count of zero are left out.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subscriptions {
    pub topics: BTreeMap<String, Readers>,
    /// Number of members by regular expression.
    pub regexes: BTreeMap<String, usize>,
    /// Number of members by assignor.
    assignors: BTreeMap<String, usize>,
    /// Number of members that use the classic protocol.
    pub classic_members: usize,
}

/// The subscribers of a topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Readers {
    /// Members that name the topic.
    members: usize,
    /// Regular expressions that match it.
    regexes: usize,
}

fn change(counts: &mut BTreeMap<String, usize>, name: &str, is_more: bool) {
    match counts.get_mut(name) {
        Some(count) if is_more => *count += 1,
        Some(count) if *count > 1 => *count -= 1,
        Some(_) => drop(counts.remove(name)),
        None if is_more => drop(counts.insert(name.to_owned(), 1)),
        None => {}
    }
}

impl Subscriptions {
    pub fn add_member(&mut self, member: &ConsumerGroupMemberMetadataValue) {
        self.change_member(member, true);
    }

    pub fn remove_member(&mut self, member: &ConsumerGroupMemberMetadataValue) {
        self.change_member(member, false);
    }

    fn change_member(&mut self, member: &ConsumerGroupMemberMetadataValue, is_more: bool) {
        let topics = member.subscribed_topic_names.iter();
        topics.for_each(|topic| self.change_topic(topic, is_more, |readers| &mut readers.members));
        if let Some(regex) = non_empty(member.subscribed_topic_regex.as_deref()) {
            change(&mut self.regexes, regex, is_more);
        }
        if let Some(assignor) = &member.server_assignor {
            change(&mut self.assignors, assignor, is_more);
        }
        match member.classic_member_metadata {
            Some(_) if is_more => self.classic_members += 1,
            Some(_) => self.classic_members -= 1,
            None => {}
        }
    }

    /// The topics that a regular expression matches.
    pub fn add_matches(&mut self, topics: &[String]) {
        topics.iter().for_each(|topic| self.change_topic(topic, true, |readers| &mut readers.regexes));
    }

    pub fn remove_matches(&mut self, topics: &[String]) {
        topics.iter().for_each(|topic| self.change_topic(topic, false, |readers| &mut readers.regexes));
    }

    fn change_topic(&mut self, topic: &str, is_more: bool, which: impl Fn(&mut Readers) -> &mut usize) {
        if !self.topics.contains_key(topic) {
            self.topics.insert(topic.to_owned(), Readers::default());
        }
        let Some(readers) = self.topics.get_mut(topic) else { return };
        let count = which(readers);
        *count = if is_more { *count + 1 } else { count.saturating_sub(1) };
        if *readers == Readers::default() {
            self.topics.remove(topic);
        }
    }

    /// The assignor that most members name.
    pub fn preferred_assignor(&self) -> Option<&str> {
        self.assignors.iter().max_by_key(|(_, count)| **count).map(|(name, _)| name.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_added_and_removed_leaves_nothing() {
        let member = |topics: &[&str], regex: &str, assignor: &str| ConsumerGroupMemberMetadataValue {
            subscribed_topic_names: topics.iter().map(|topic| (*topic).to_owned()).collect(),
            subscribed_topic_regex: Some(regex.to_owned()),
            server_assignor: Some(assignor.to_owned()),
            ..Default::default()
        };
        let members = [member(&["a", "b"], "", "range"), member(&["b"], "x.*", "uniform")];
        let mut subscriptions = Subscriptions::default();
        members.iter().for_each(|member| subscriptions.add_member(member));
        subscriptions.add_matches(&["b".to_owned()]);
        assert_eq!(subscriptions.topics["b"], Readers { members: 2, regexes: 1 });
        assert_eq!(subscriptions.regexes, BTreeMap::from([("x.*".to_owned(), 1)]));
        subscriptions.remove_member(&members[1]);
        assert_eq!(subscriptions.preferred_assignor(), Some("range"));
        subscriptions.remove_member(&members[0]);
        subscriptions.remove_matches(&["b".to_owned()]);
        assert_eq!(subscriptions, Subscriptions::default());
    }
}
