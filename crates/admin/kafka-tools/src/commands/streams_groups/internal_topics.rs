//! The changelogs and repartition topics of a group.

use klamm_client_core::Cluster;
use klamm_client_core::admin::streams_groups::{is_internal_topic, subtopologies};
use klamm_client_core::admin::topics::delete_topics;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::exception::Exception;

use super::group::describe;
use crate::commands::consumer_groups::print_error;

/// The internal topics of a group's topology. Prints why others are left out.
pub async fn of_group(cluster: &Cluster, id: &str, env: &mut Environment<'_>) -> Result<Vec<String>, Exit> {
    let group = match describe(cluster, id, false).await {
        Ok(group) => group,
        Err(exception) => {
            print_error(&format!("Retrieving internal topics failed due to {}", exception.message()), env)?;
            return Ok(Vec::new());
        }
    };
    let all = subtopologies(&group);
    let mut topics = Vec::new();
    for topic in
        all.iter().flat_map(|it| it.repartition_source_topics.iter().chain(&it.state_changelog_topics))
    {
        let name = &topic.name;
        // An input topic can be the changelog of a table.
        if topics.contains(name) || all.iter().any(|it| it.source_topics.contains(name)) {
            continue;
        }
        match is_internal_topic(name, id) {
            true => topics.push(name.clone()),
            false => print_error(
                &format!(
                    "The internal topic '{name}' is not inferred as internal and thus will not be deleted with the group '{id}'."
                ),
                env,
            )?,
        }
    }
    Ok(topics)
}

/// Deletes topics, and returns those that have failed.
pub async fn delete(cluster: &Cluster, topics: &[String]) -> Vec<(String, Exception)> {
    let thrown = |fault| Exception::of_fault(fault, "deleteTopics");
    if topics.is_empty() {
        return Vec::new();
    }
    match delete_topics(cluster, topics).await {
        Ok(results) => {
            results.into_iter().filter_map(|(name, result)| Some((name, thrown(result.err()?)))).collect()
        }
        Err(fault) => topics.iter().map(|name| (name.clone(), thrown(fault.clone()))).collect(),
    }
}
