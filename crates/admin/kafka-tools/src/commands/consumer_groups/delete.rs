//! `--delete` and `--delete-offsets`: groups, or their offsets of some topics.

use std::collections::BTreeSet;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::admin::groups::{delete_groups, delete_offsets};
use klamm_client_core::{ClientFault, Cluster};
use klamm_java::JavaHashMap;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::exception::{self, Exception};

use super::{chosen_groups, of_group_call, options, print_error, tables, topics};

/// `--delete`
pub async fn groups(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let group_ids = chosen_groups(cluster, options).await?;
    let distinct: BTreeSet<String> = group_ids.into_iter().collect();
    let distinct: Vec<String> = distinct.into_iter().collect();
    let mut deleted = JavaHashMap::default();
    let mut failed = JavaHashMap::default();
    for (group_id, result) in delete_groups(cluster, &distinct).await {
        match result {
            Ok(()) => deleted.insert(group_id, ()),
            Err(fault) => failed.insert(group_id, of_group_call(fault, "deleteConsumerGroups")),
        }
    }
    let names: Vec<String> = deleted.keys().map(|group_id| format!("'{group_id}'")).collect();
    let names = names.join(", ");
    if failed.is_empty() {
        writeln!(env.out, "Deletion of requested consumer groups ({names}) was successful.")?;
        return Ok(());
    }
    print_error("Deletion of some consumer groups failed:", env)?;
    for (group_id, error) in failed.iter() {
        writeln!(env.out, "* Group '{group_id}' could not be deleted due to: {error}")?;
    }
    if !deleted.is_empty() {
        writeln!(env.out, "\nThese consumer groups were deleted successfully: {names}")?;
    }
    Ok(())
}

/// `--delete-offsets`
pub async fn offsets(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let group_id = options.value(&options::GROUP)?.unwrap_or_default();
    let mut results = JavaHashMap::default();
    let partitions = partitions(cluster, &options.values(&options::TOPIC), &mut results).await?;
    delete_partitions(cluster, group_id, &partitions, results, env).await
}

/// Deletes offsets, and prints the result of each partition together with `results`.
pub async fn delete_partitions(
    cluster: &Cluster,
    group_id: &str,
    partitions: &BTreeSet<TopicPartition>,
    mut results: JavaHashMap<TopicPartition, Option<String>>,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let top_level = match delete_offsets(cluster, group_id, partitions).await {
        Ok(codes) => {
            let code = |place: &TopicPartition| codes.get(place).copied().unwrap_or(ErrorCode::None);
            let error = |code| Exception::of_code(code, None).to_string();
            let ordered: JavaHashMap<TopicPartition, ()> =
                partitions.iter().map(|p| (p.clone(), ())).collect();
            let errors = ordered.into_iter().map(|(place, ())| {
                let code = code(&place);
                (place, code)
            });
            let mut first = ErrorCode::None;
            for (place, code) in errors {
                first = if first.is_none() { code } else { first };
                results.insert(place, (!code.is_none()).then(|| error(code)));
            }
            first
        }
        Err(fault) => {
            let code = code_of(&fault);
            let error = of_group_call(fault, "offsetDelete").to_string();
            partitions.iter().for_each(|place| results.insert(place.clone(), Some(error.clone())));
            code
        }
    };
    say_outcome(top_level, group_id, env)?;
    write!(env.out, "{}", tables::deletions(&results))?;
    Ok(())
}

/// The partitions to delete; topics that cannot be described are added to `results`.
pub async fn partitions(
    cluster: &Cluster,
    arguments: &[&str],
    results: &mut JavaHashMap<TopicPartition, Option<String>>,
) -> Result<BTreeSet<TopicPartition>, Exit> {
    let mut partitions = BTreeSet::new();
    let mut whole = BTreeSet::new();
    for &argument in arguments {
        match argument.contains(':') {
            true => partitions.extend(topics::with_partitions(argument)?),
            false => drop(whole.insert(argument.to_owned())),
        }
    }
    for (topic, described) in topics::describe(cluster, &whole).await {
        match described {
            Ok(described) => {
                let places = described.partitions.iter();
                partitions.extend(places.map(|place| TopicPartition::new(topic.as_str(), place.index)));
            }
            Err(thrown) => {
                results.insert(TopicPartition::new(topic.as_str(), -1), Some(thrown.message().to_owned()));
            }
        }
    }
    Ok(partitions)
}

/// Kafka: `Errors.forException`.
fn code_of(fault: &ClientFault) -> ErrorCode {
    match fault {
        fault if fault.authentication().is_some() => ErrorCode::SaslAuthenticationFailed,
        ClientFault::Refused { error, .. } => *error,
        ClientFault::UnsupportedVersion { .. } => ErrorCode::UnsupportedVersion,
        ClientFault::Malformed { .. } => ErrorCode::UnknownServerError,
        ClientFault::Unresolvable { .. }
        | ClientFault::Unreachable { .. }
        | ClientFault::Disconnected { .. }
        | ClientFault::TimedOut { .. }
        | ClientFault::UnknownNode { .. } => ErrorCode::RequestTimedOut,
    }
}

fn say_outcome(outcome: ErrorCode, group_id: &str, env: &mut Environment<'_>) -> Result<(), Exit> {
    match outcome {
        ErrorCode::None => {
            writeln!(env.out, "Request succeeded for deleting offsets from group {group_id}.")?;
        }
        ErrorCode::InvalidGroupId
        | ErrorCode::GroupIdNotFound
        | ErrorCode::GroupAuthorizationFailed
        | ErrorCode::NonEmptyGroup => print_error(exception::default_message(outcome), env)?,
        ErrorCode::GroupSubscribedToTopic
        | ErrorCode::TopicAuthorizationFailed
        | ErrorCode::UnknownTopicOrPartition => {
            print_error("Encountered some partition-level error, see the follow-up details.", env)?;
        }
        other => print_error(&format!("Encountered some unknown error: {}", other.name()), env)?,
    }
    Ok(())
}
