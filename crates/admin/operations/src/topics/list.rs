//! The list of topics. Offsets and sizes are read only for the topics of the page, unless they determine the order.

use std::cmp::Ordering;

use klamm_client_core::{Cluster, TopicPartition};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::hosts::TopicBrokers;
use super::summary::{TopicHealth, TopicSummary, Usage};
use crate::Result;
use crate::brokers::ask::Missing;
use crate::brokers::layout::Layout;
use crate::brokers::moving;
use crate::page::{Search, natural};

crate::list_query! {
    pub struct TopicQuery sorted by TopicSort {
        /// Includes internal topics.
        pub internal: bool,
        /// Only topics with partitions that are offline or under-replicated.
        pub unhealthy: bool,
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TopicSort {
    #[default]
    Name,
    Partitions,
    Replication,
    Size,
    Records,
    Health,
}

impl TopicSort {
    pub fn needs_usage(self) -> bool {
        matches!(self, TopicSort::Size | TopicSort::Records)
    }

    /// `a` and `b` have their places in the order of names.
    fn compare(self, (place_a, a): &(usize, TopicSummary), (place_b, b): &(usize, TopicSummary)) -> Ordering {
        match self {
            TopicSort::Name => place_a.cmp(place_b),
            TopicSort::Partitions => a.partitions.cmp(&b.partitions),
            TopicSort::Replication => a.replication_factor.cmp(&b.replication_factor),
            TopicSort::Size => a.size_bytes.cmp(&b.size_bytes),
            TopicSort::Records => a.records.cmp(&b.records),
            TopicSort::Health => a.health.cmp(&b.health),
        }
    }
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct TopicList {
    /// Number of topics that match, on all pages.
    pub total: usize,
    /// Number of their partitions.
    pub total_partitions: usize,
    /// Number of internal topics that match too, and are left out.
    pub hidden: usize,
    pub items: Vec<TopicSummary>,
    pub missing: Vec<Missing>,
}

/// # Errors
/// No broker responds.
pub async fn list(cluster: &Cluster, query: &TopicQuery) -> Result<TopicList> {
    let catalog = Catalog::load(cluster).await?;
    Ok(match query.sort.needs_usage() {
        true => catalog.list_with(query, &catalog.usage(cluster).await),
        false => catalog.list(cluster, query).await,
    })
}

/// All topics without offsets and sizes, for callers that keep them between queries.
pub struct Catalog {
    layout: Layout,
    /// The topics, sorted by name.
    topics: Vec<TopicSummary>,
}

impl Catalog {
    /// # Errors
    /// No broker responds.
    pub async fn load(cluster: &Cluster) -> Result<Catalog> {
        let layout = Layout::all(cluster).await?;
        let moving = moving::behind(cluster, &layout).await;
        let mut topics: Vec<_> =
            layout.topics.values().map(|topic| TopicSummary::of(topic, &moving)).collect();
        topics.sort_by(|a, b| natural(&a.name, &b.name));
        Ok(Catalog { layout, topics })
    }

    pub fn partition_count(&self) -> usize {
        self.topics.iter().map(|topic| topic.partitions).sum()
    }

    pub fn brokers(&self) -> TopicBrokers {
        TopicBrokers::of(&self.layout)
    }

    /// Offsets and sizes of all topics.
    pub async fn usage(&self, cluster: &Cluster) -> Usage {
        Usage::load(cluster, &self.layout, &self.layout.partition_ids().collect::<Vec<_>>()).await
    }

    /// Lists the topics in an order that [needs usage](TopicSort::needs_usage).
    pub fn list_with(&self, query: &TopicQuery, usage: &Usage) -> TopicList {
        TopicList { missing: usage.missing(), ..self.page(query, |summary| self.fill(summary, usage)) }
    }

    /// Lists the topics in an order that needs no usage, and loads the usage of the page.
    pub async fn list(&self, cluster: &Cluster, query: &TopicQuery) -> TopicList {
        let mut list = self.page(query, |_| {});
        let topics = list.items.iter().filter_map(|summary| self.layout.topics.get(summary.name.as_str()));
        let ids: Vec<TopicPartition> = topics
            .flat_map(|topic| topic.partitions.iter().map(|partition| topic.id_of(partition)))
            .collect();
        let usage = Usage::load(cluster, &self.layout, &ids).await;
        list.items.iter_mut().for_each(|summary| self.fill(summary, &usage));
        TopicList { missing: usage.missing(), ..list }
    }

    fn fill(&self, summary: &mut TopicSummary, usage: &Usage) {
        if let Some(topic) = self.layout.topics.get(summary.name.as_str()) {
            usage.fill(summary, topic);
        }
    }

    fn page(&self, query: &TopicQuery, fill: impl Fn(&mut TopicSummary)) -> TopicList {
        let search = Search::new(&query.search);
        let matching = self.topics.iter().filter(|topic| {
            (!query.unhealthy || topic.health >= TopicHealth::UnderReplicated)
                && search.matches(&[&topic.name])
        });
        let (mut shown, hidden): (Vec<_>, Vec<_>) =
            matching.cloned().partition(|topic| query.internal || !topic.internal);
        shown.iter_mut().for_each(fill);
        let total_partitions = shown.iter().map(|topic| topic.partitions).sum();
        let page = query.window().page(shown.into_iter().enumerate(), |a, b| query.sort.compare(a, b));
        let page = page.map(|(_, topic)| topic);
        TopicList {
            total: page.total,
            total_partitions,
            hidden: hidden.len(),
            items: page.items,
            missing: Vec::new(),
        }
    }
}
