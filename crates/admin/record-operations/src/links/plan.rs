//! Which offsets of which partitions are compared, and by which rules.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use klamm_client_core::admin::records::{IsolationLevel, OffsetSpec};
use klamm_client_core::{Cluster, TopicPartition};
use klamm_link::definition::id_of;
use klamm_link::topic::{ENDED, TopicLink};
use klamm_operations::brokers::layout::{Layout, TopicLayout};
use klamm_operations::brokers::offsets::{self, ByPartition, OffsetRange};
use klamm_operations::brokers::permission;
use klamm_operations::cluster::settings;
use klamm_operations::links::observed::Observed;
use klamm_operations::{Fault, FaultKind, Result};
use klamm_wire::link::{LinkDefinition, LinkedPartitionStatus, LinkedTopicStatus};

use super::compare::Rules;
use super::partition::Task;

const CLEANUP_POLICY: &str = "cleanup.policy";
/// Maximum time for a search by time, which may read remote storage.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(60);

pub struct Plan {
    pub topics: Vec<TopicPlan>,
    pub warnings: Vec<String>,
}

pub struct TopicPlan {
    pub name: String,
    /// For a writable topic: the sum of the offsets at which its copy has ended, or -1 if that is unknown.
    pub copied_end_sum: Option<i64>,
    /// The linked partitions that the link no longer copies.
    pub stopped: Vec<i32>,
    pub tasks: BTreeMap<TopicPartition, Result<Task>>,
}

/// The values of one setting, by topic.
type Values = BTreeMap<String, Result<Option<String>>>;

/// What all topics of a plan share. Each part is read with one request for all of them.
struct Planner<'a> {
    cluster: &'a Cluster,
    observed: &'a Observed,
    layout: Layout,
    ranges: ByPartition<OffsetRange>,
    policies: Values,
    endings: Values,
    since_ms: Option<i64>,
}

impl Plan {
    pub async fn load(
        cluster: &Cluster,
        observed: &Observed,
        names: &BTreeSet<String>,
        since_ms: Option<i64>,
    ) -> Result<Plan> {
        let link = &observed.link;
        let allowed = permission::may_alter_cluster(cluster).await;
        allowed
            .map_err(|fault| permission::refusal(fault, "cannot read the source", "Alter on the cluster"))?;
        let mut warnings = Vec::new();
        let mut topics = observed.named(names)?;
        topics.retain(|topic| {
            let reason = why_skipped(observed, &topic.name);
            warnings.extend(
                reason.map(|reason| format!("Topic {} is not compared, because {reason}.", topic.name)),
            );
            reason.is_none()
        });
        if topics.is_empty() {
            let fault = Fault::invalid(format!("link {} has no topic that can be compared", link.name));
            return Err(Fault { remedy: warnings.pop(), ..fault });
        }
        warnings.extend(observed.without_copy().filter(|_| names.is_empty()));
        let planner = Planner::load(cluster, observed, &topics, since_ms).await?;
        let mut plans = Vec::new();
        for topic in topics {
            plans.push(planner.topic(topic).await?);
        }
        Ok(Plan { topics: plans, warnings })
    }
}

fn why_skipped(observed: &Observed, topic: &str) -> Option<&'static str> {
    let link = &observed.link;
    if link.registry_url.is_some() && link.schemas_topic.as_deref() == Some(topic) {
        return Some("the link fills it from the REST API of a registry");
    }
    observed.is_deleted_at_source(topic).then_some("the source has deleted it")
}

fn value_of(values: &Values, topic: &str) -> Result<Option<String>> {
    let absent = || Err(Fault::new(FaultKind::Unavailable, "the response of the broker lacks them"));
    values.get(topic).cloned().unwrap_or_else(absent).map_err(|fault| {
        permission::refusal(
            fault,
            format!("cannot read the settings of topic {topic}"),
            "DescribeConfigs on the topic",
        )
    })
}

/// Whether the leader of a copy, which asks the source all the time, reports that neither side has ever had a record.
fn is_unused(status: &LinkedPartitionStatus) -> bool {
    status.state == LinkedPartitionStatus::COPYING && status.end == 0 && status.source_end == 0
}

/// Whether the link may have left out the first records. It copies compacted topics in full.
fn begins_late(link: &LinkDefinition, rules: Rules) -> bool {
    link.since_ms >= 0 && !rules.compacts
}

impl<'a> Planner<'a> {
    async fn load(
        cluster: &'a Cluster,
        observed: &'a Observed,
        topics: &[&LinkedTopicStatus],
        since_ms: Option<i64>,
    ) -> Result<Planner<'a>> {
        let names = Vec::from_iter(topics.iter().map(|topic| topic.name.clone()));
        let layout = Layout::of(cluster, &names).await?;
        let ranges = offsets::ranges(cluster, &layout, &Vec::from_iter(layout.partition_ids())).await;
        let policies = settings::of_topics(cluster, names.clone(), CLEANUP_POLICY).await?;
        let endings = settings::of_topics(cluster, names, ENDED).await?;
        Ok(Planner { cluster, observed, layout, ranges, policies, endings, since_ms })
    }

    async fn topic(&self, topic: &LinkedTopicStatus) -> Result<TopicPlan> {
        let layout = self.layout.topic(&topic.name)?;
        let compacts =
            value_of(&self.policies, &topic.name)?.is_some_and(|policy| policy.contains("compact"));
        let ended = value_of(&self.endings, &topic.name)?;
        let ended = ended.and_then(|text| TopicLink::of(&[(ENDED.to_owned(), text)].into())?.ended);
        let is_linked = topic.ended_ms < 0 && ended.is_none();
        let rules = Rules { tag: self.observed.link.tag, compacts };
        let reported = self.observed.partitions_of(topic).filter_map(|(_, status)| status);
        let stopped = reported.filter(|status| is_linked && status.state == LinkedPartitionStatus::STOPPED);
        Ok(TopicPlan {
            name: topic.name.clone(),
            copied_end_sum: (!is_linked).then(|| ended.map_or(-1, |ended| ended.copied_end_sum)),
            stopped: stopped.map(|status| status.index).collect(),
            tasks: self.tasks(layout, rules, is_linked).await,
        })
    }

    async fn tasks(&self, topic: &TopicLayout, rules: Rules, is_linked: bool) -> ByPartition<Task> {
        let ids = Vec::from_iter(topic.partitions.iter().map(|partition| topic.id_of(partition)));
        let mut found = self.search(&ids).await;
        let reported = self.observed.partitions.get(&*topic.name);
        let mut task = |id: &TopicPartition| {
            let copy = self.ranges[id].clone()?;
            let from =
                found.remove(id).transpose()?.map_or(copy.start, |it| if it < 0 { copy.end } else { it });
            Ok(Task {
                link: id_of(&self.observed.link),
                id: id.clone(),
                topic_id: topic.id,
                leader: self.layout.partition(id)?.leader,
                rules,
                copy,
                from: from.clamp(copy.start, copy.end),
                begins_late: begins_late(&self.observed.link, rules),
                is_linked,
                is_unused: copy.end == 0
                    && reported.and_then(|all| all.get(&id.partition)).is_some_and(is_unused),
            })
        };
        ids.iter().map(|id| (id.clone(), task(id))).collect()
    }

    /// The first offsets of the time that the user asks for, if any.
    async fn search(&self, ids: &[TopicPartition]) -> ByPartition<i64> {
        let Some(since_ms) = self.since_ms else { return BTreeMap::new() };
        let spec = OffsetSpec::Timestamp(since_ms);
        let isolation = IsolationLevel::ReadUncommitted;
        offsets::find_within(self.cluster, &self.layout, ids, spec, isolation, SEARCH_TIMEOUT).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_partition_that_is_known_to_be_empty_at_the_source_is_left_out() {
        let unused = |state, end, source_end| {
            is_unused(&LinkedPartitionStatus { state, end, source_end, ..Default::default() })
        };
        let copying = LinkedPartitionStatus::COPYING;
        assert!(unused(copying, 0, 0));
        assert!(!unused(copying, 0, -1) && !unused(copying, 0, 1) && !unused(copying, 1, 0));
        assert!(
            !unused(LinkedPartitionStatus::PAUSED, 0, 0) && !unused(LinkedPartitionStatus::WAITING, 0, 0)
        );
    }

    #[test]
    fn a_time_does_not_excuse_the_first_records_of_a_compacted_topic() {
        let link = LinkDefinition { since_ms: 5, ..Default::default() };
        assert!(begins_late(&link, Rules::default()));
        assert!(!begins_late(&link, Rules { compacts: true, ..Rules::default() }));
    }
}
