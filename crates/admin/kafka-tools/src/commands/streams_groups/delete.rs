//! `--delete` and `--delete-offsets`

use klamm_client_core::Cluster;
use klamm_java::JavaHashMap;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::exception::Exception;

use super::group::{GROUPS, input_partitions};
use super::internal_topics;
use super::options::{ALL_INPUT_TOPICS, DELETE_ALL_TOPICS, INPUT_TOPIC};
use crate::commands::consumer_groups::delete::{delete_partitions, partitions};
use crate::commands::consumer_groups::options::GROUP;

pub async fn groups(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let unknown = |id: &str| {
        Exception::illegal_argument(format!("Group '{id}' does not exist or is not a streams group."))
    };
    let (empty, refused) = GROUPS.deletable(cluster, options, unknown).await?;
    let mut topics = JavaHashMap::default();
    for id in empty.iter().filter(|_| options.has(&DELETE_ALL_TOPICS)) {
        topics.insert(id.clone(), internal_topics::of_group(cluster, id, env).await?);
    }
    let deletions = GROUPS.delete(cluster, &empty, refused).await;
    let mut with_topics = Vec::new();
    let mut failures = JavaHashMap::default();
    for id in deletions.0.keys() {
        let Some(topics) = topics.get(id).filter(|topics| !topics.is_empty()) else { continue };
        with_topics.push(id.as_str());
        for (topic, exception) in internal_topics::delete(cluster, topics).await {
            writeln!(env.out, "Failed to delete internal topic: {topic}")?;
            failures.insert(id.clone(), exception);
        }
    }
    GROUPS.print_deletions(&deletions, env)?;
    if !failures.is_empty() {
        writeln!(env.out, "Deletion of some associated internal topics failed:")?;
    } else if !with_topics.is_empty() {
        let names = with_topics.join("', '");
        writeln!(
            env.out,
            "Deletion of associated internal topics of the streams groups ('{names}') was successful."
        )?;
    }
    for (id, error) in failures {
        writeln!(
            env.out,
            "* Internal topics of the streams group '{id}' could not be deleted due to: {error}"
        )?;
    }
    Ok(())
}

pub async fn offsets(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let id = options.value(&GROUP)?.unwrap_or_default();
    let mut results = JavaHashMap::default();
    let partitions = match options.has(&ALL_INPUT_TOPICS) {
        true => input_partitions(cluster, id).await?.into_iter().collect(),
        false => partitions(cluster, &options.values(&INPUT_TOPIC), &mut results).await?,
    };
    delete_partitions(cluster, id, &partitions, results, env).await
}
