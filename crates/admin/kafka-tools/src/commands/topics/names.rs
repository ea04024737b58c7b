//! The topics that match `--topic`, a regular expression.

use klamm_client_core::Cluster;
use klamm_client_core::admin::topics::{TopicListing, list_topics};
use klamm_tool_base::cluster::topic_filter::{TopicFilter, is_internal};
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::exception::Exception;

use super::options::{EXCLUDE_INTERNAL, IF_EXISTS, TOPIC};

/// Names of all topics that `--topic` matches, sorted; of all without it.
pub async fn matching(options: &Options, cluster: &Cluster) -> Result<Vec<String>, Exit> {
    let filter = options.value(&TOPIC)?.map(str::to_owned);
    let names = listed(options, cluster).await?.into_iter().map(|topic| topic.name);
    let filter = match filter {
        Some(pattern) => Some(TopicFilter::new(&pattern)?),
        None => None,
    };
    let without_internal = options.has(&EXCLUDE_INTERNAL);
    let mut wanted = Vec::new();
    for name in names.filter(|name| !(without_internal && is_internal(name))) {
        if filter.as_ref().map_or(Ok(true), |filter| filter.allows(&name))? {
            wanted.push(name);
        }
    }
    Ok(wanted)
}

/// Like [`matching`], but without a match it fails, unless `--if-exists` is given.
pub async fn existing(options: &Options, cluster: &Cluster) -> Result<Vec<String>, Exit> {
    let names = matching(options, cluster).await?;
    let asked = options.value(&TOPIC)?.filter(|topic| !topic.is_empty());
    match asked {
        Some(topic) if names.is_empty() && !options.has(&IF_EXISTS) => {
            Err(Exception::illegal_argument(format!("Topic '{topic}' does not exist as expected")).into())
        }
        _ => Ok(names),
    }
}

/// All topics; with `--exclude-internal` without those that the cluster marks as internal.
pub async fn listed(options: &Options, cluster: &Cluster) -> Result<Vec<TopicListing>, Exit> {
    let mut topics = list_topics(cluster).await.map_err(|fault| Exception::of_fault(fault, "listTopics"))?;
    if options.has(&EXCLUDE_INTERNAL) {
        topics.retain(|topic| !topic.is_internal);
    }
    Ok(topics)
}
