//! Internal topics of an earlier topology.

use klamm_client_core::Cluster;
use klamm_client_core::admin::{groups, topics};
use klamm_streams_task::Application;

use super::topics::failure;
use crate::error::Result;

/// The ends of the names of internal topics. The last two belong to foreign-key joins.
const SUFFIXES: [&str; 4] =
    ["-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"];

/// The topics whose names are those of internal topics of this application, and which its topology does not
/// use.
pub async fn find(cluster: &Cluster, application: &Application) -> Result<Vec<String>> {
    let listed = topics::list_topics(cluster).await.map_err(|fault| failure("list the topics", &fault))?;
    let mut names: Vec<String> = listed.into_iter().map(|topic| topic.name).collect();
    names.retain(|name| {
        let is_used = application.topics.iter().any(|used| **used == **name);
        is_internal_of(name, &application.id) && !is_used
    });
    if names.is_empty() {
        return Ok(names);
    }
    // `shop-eu-counts-changelog` may belong to `shop` or to `shop-eu`. If a group has the longer id, the
    // topic counts as that group's.
    let listed = groups::list_groups(cluster, &groups::GroupFilter::default()).await;
    for (node, groups) in listed.map_err(|fault| failure("list the groups", &fault))? {
        let groups = groups.unwrap_or_else(|fault| {
            tracing::warn!("Broker {} has not listed its groups: {fault}", node.id);
            Vec::new()
        });
        for other in groups.iter().filter(|other| other.group_id.len() > application.id.len()) {
            names.retain(|name| !is_internal_of(name, &other.group_id));
        }
    }
    Ok(names)
}

fn is_internal_of(topic: &str, application_id: &str) -> bool {
    let rest = topic.strip_prefix(application_id).and_then(|rest| rest.strip_prefix('-'));
    rest.is_some_and(|rest| SUFFIXES.iter().any(|suffix| rest.ends_with(suffix)))
}
