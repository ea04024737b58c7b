//! The list of groups: search, filters and order.

use std::cmp::Ordering;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::group::{Group, GroupKind, GroupTopic};
use super::trend::Trend;
use crate::brokers::ask::Missing;
use crate::page::{Page, Search, natural};

crate::list_query! {
    /// The search covers the ids of groups and the names of their topics.
    pub struct GroupQuery sorted by GroupSort {
        /// Only the groups of this topic, with their lag in it.
        pub topic: Option<String>,
        pub kind: Option<GroupKind>,
        pub state: Option<StateFilter>,
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum GroupSort {
    #[default]
    Id,
    Kind,
    State,
    Members,
    Topics,
    Lag,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StateFilter {
    Stable,
    /// Neither stable nor empty.
    Rebalancing,
    Empty,
}

/// A group in a list.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct GroupSummary {
    pub id: String,
    pub kind: GroupKind,
    pub protocol_type: String,
    pub state: String,
    /// Number of members; null if unknown.
    pub members: Option<usize>,
    pub topics: Vec<TopicLag>,
    /// The sum over `topics`.
    pub lag: Option<i64>,
    /// The lag is a lower bound: it lacks partitions without a commit, or those that `missing` names.
    pub is_lag_partial: bool,
    /// Only in the console, once it has two samples.
    pub trend: Option<Trend>,
    pub missing: Vec<Missing>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TopicLag {
    pub name: String,
    pub lag: Option<i64>,
    /// Number of partitions whose committed offset is not in the log.
    pub outside: usize,
    /// Number of partitions of a share group in which a limit delays later records.
    pub blocked: usize,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct GroupList {
    #[serde(flatten)]
    pub page: Page<GroupSummary>,
    pub missing: Vec<Missing>,
}

/// All groups without their members and partitions, small enough to be kept for several queries.
pub struct Summaries {
    groups: Vec<GroupSummary>,
    missing: Vec<Missing>,
}

impl Summaries {
    /// Takes the result of [`read::all`](super::read::all).
    pub fn new(groups: Vec<Group>, missing: Vec<Missing>) -> Summaries {
        Summaries { groups: groups.into_iter().map(GroupSummary::from).collect(), missing }
    }

    pub fn list(&self, query: &GroupQuery) -> GroupList {
        let search = Search::new(&query.search);
        let topic = query.topic.as_deref();
        let groups = self.groups.iter().filter(|group| group.passes(query) && group.matches(&search));
        let page = query.window().page(groups, |a, b| a.compare(b, query.sort, topic));
        GroupList { page: page.map(|group| group.limited_to(topic)), missing: self.missing.clone() }
    }
}

impl From<Group> for GroupSummary {
    fn from(group: Group) -> GroupSummary {
        let topic = |topic: GroupTopic| TopicLag {
            outside: topic.partitions.iter().filter(|partition| partition.outside.is_some()).count(),
            blocked: topic.partitions.iter().filter(|partition| partition.blocked.is_some()).count(),
            name: topic.name,
            lag: topic.lag,
        };
        GroupSummary {
            id: group.id,
            kind: group.kind,
            protocol_type: group.protocol_type,
            state: group.state,
            members: group.members.map(|members| members.len()),
            topics: group.topics.into_iter().map(topic).collect(),
            lag: group.lag,
            is_lag_partial: group.is_lag_partial,
            trend: None,
            missing: group.missing,
        }
    }
}

impl GroupSummary {
    fn passes(&self, query: &GroupQuery) -> bool {
        let state = match self.state.as_str() {
            "Stable" => StateFilter::Stable,
            "Empty" | "Dead" => StateFilter::Empty,
            _ => StateFilter::Rebalancing,
        };
        query.state.is_none_or(|wanted| wanted == state)
            && query.kind.is_none_or(|wanted| wanted == self.kind)
            && query.topic.as_ref().is_none_or(|wanted| self.topics.iter().any(|topic| topic.name == *wanted))
    }

    fn matches(&self, search: &Search) -> bool {
        let topics = self.topics.iter().map(|topic| topic.name.as_str());
        search.matches(&Vec::from_iter(topics.chain([self.id.as_str()])))
    }

    fn lag_in(&self, name: Option<&str>) -> Option<i64> {
        name.map_or(self.lag, |name| self.topics.iter().find(|topic| topic.name == name)?.lag)
    }

    fn compare(&self, other: &GroupSummary, sort: GroupSort, topic: Option<&str>) -> Ordering {
        match sort {
            GroupSort::Id => natural(&self.id, &other.id),
            GroupSort::Kind => (self.kind, &self.protocol_type).cmp(&(other.kind, &other.protocol_type)),
            GroupSort::State => self.state.cmp(&other.state),
            GroupSort::Members => self.members.cmp(&other.members),
            GroupSort::Topics => self.topics.len().cmp(&other.topics.len()),
            GroupSort::Lag => self.lag_in(topic).cmp(&other.lag_in(topic)),
        }
    }

    fn limited_to(&self, name: Option<&str>) -> GroupSummary {
        let mut group = GroupSummary { lag: self.lag_in(name), ..self.clone() };
        group.topics.retain(|topic| name.is_none_or(|name| topic.name == name));
        group
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(id: &str, state: &str, lags: &[(&str, i64)]) -> Group {
        let topic = |(name, lag): &(&str, i64)| GroupTopic {
            uncommitted: 0,
            name: name.to_string(),
            lag: Some(*lag),
            partitions: vec![],
        };
        let (topics, lag) =
            (lags.iter().map(topic).collect(), lags.iter().map(|(_, lag)| *lag).reduce(|a, b| a + b));
        Group { id: id.to_owned(), state: state.to_owned(), topics, lag, ..Group::default() }
    }

    #[test]
    fn a_topic_limits_the_groups_and_their_lag() {
        let groups = vec![
            group("a", "Stable", &[("orders", 1), ("refunds", 90)]),
            group("b", "Reconciling", &[("orders", 5)]),
            group("c", "Empty", &[]),
        ];
        let all = Summaries::new(groups, Vec::new());
        let list = |query| all.list(&query).page.map(|group| format!("{} {:?}", group.id, group.lag)).items;
        let by_lag = || GroupQuery { sort: GroupSort::Lag, descending: true, ..GroupQuery::default() };
        assert_eq!(list(by_lag()), ["a Some(91)", "b Some(5)", "c None"]);
        assert_eq!(
            list(GroupQuery { topic: Some("orders".to_owned()), ..by_lag() }),
            ["b Some(5)", "a Some(1)"]
        );
        assert_eq!(list(GroupQuery { search: "REFUND".to_owned(), ..by_lag() }), ["a Some(91)"]);
        assert_eq!(list(GroupQuery { state: Some(StateFilter::Rebalancing), ..by_lag() }), ["b Some(5)"]);
    }
}
