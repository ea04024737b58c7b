//! `--list`: all groups, in the order of a hash map.

use klamm_client_core::admin::group_state::GroupType;
use klamm_client_core::admin::groups::{GroupFilter, GroupListing, list_groups};
use klamm_client_core::{ClientFault, Cluster, Node};
use klamm_java::JavaHashMap;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::exception::{Exception, KAFKA};

use super::{filters, in_runtime, options, tables};

/// Protocols of consumers: theirs, and none for offsets that are committed without members.
pub const PROTOCOLS: [&str; 2] = ["", "consumer"];

/// Prints ids, or a table when states or types are asked for.
pub async fn run(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let with_types = options.has(&options::TYPE);
    let with_states = options.has(&options::STATE);
    if !with_types && !with_states {
        for group_id in all(cluster).await? {
            writeln!(env.out, "{group_id}")?;
        }
        return Ok(());
    }
    let filter = GroupFilter {
        types: filters::types(options.value(&options::TYPE)?.unwrap_or_default())?,
        states: filters::states(options.value(&options::STATE)?.unwrap_or_default())?,
    };
    let groups = listings(cluster, &filter, is_of_consumers).await?;
    let groups: Vec<&GroupListing> = groups.values().collect();
    write!(env.out, "{}", tables::listings(&groups, with_types, with_states))?;
    Ok(())
}

/// The ids of all groups of consumers.
///
/// # Errors
/// What Kafka's tool throws.
pub async fn all(cluster: &Cluster) -> Result<Vec<String>, Exception> {
    let types = vec![GroupType::Classic, GroupType::Consumer];
    let groups = listings(cluster, &GroupFilter { types, ..GroupFilter::default() }, is_of_consumers).await;
    let groups = groups.map_err(in_runtime)?;
    Ok(groups.keys().cloned().collect())
}

fn is_of_consumers(group: &GroupListing) -> bool {
    PROTOCOLS.contains(&group.protocol_type.as_str())
}

/// The groups that the filters allow, by id. The order depends on their number, as in Java.
///
/// # Errors
/// What Kafka's client throws.
pub async fn listings(
    cluster: &Cluster,
    filter: &GroupFilter,
    is_wanted: impl Fn(&GroupListing) -> bool,
) -> Result<JavaHashMap<String, GroupListing>, Exception> {
    let responses = list_groups(cluster, filter)
        .await
        .map_err(|_| Exception::new(KAFKA, "Failed to find brokers to send ListGroups").in_future())?;
    let mut groups = JavaHashMap::default();
    for (node, response) in responses {
        let listed = response.map_err(|fault| refusal(&node, fault).in_future())?;
        let listed = listed.into_iter().filter(&is_wanted);
        listed.for_each(|group| groups.insert(group.group_id.clone(), group));
    }
    Ok(groups)
}

/// The exception of a broker's refusal, with the name of the broker.
fn refusal(node: &Node, fault: ClientFault) -> Exception {
    let Exception { class, message, .. } = Exception::of_fault(fault, "listGroups");
    let Node { id, address, rack, is_fenced } = node;
    let host = &address.host;
    let port = address.port;
    let rack = rack.as_deref().unwrap_or("null");
    let node = format!("{host}:{port} (id: {id} rack: {rack} isFenced: {is_fenced})");
    let message = message.map_or_else(String::new, |message| format!(": {message}"));
    Exception {
        class,
        message: Some(format!("Error listing groups on {node}{message}")),
        cause: None,
        wrapped: None,
    }
}
