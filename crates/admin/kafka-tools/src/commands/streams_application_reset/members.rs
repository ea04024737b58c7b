//! Checks that the application has stopped, or removes its members.

use klamm_base::ErrorCode;
use klamm_client_core::Cluster;
use klamm_client_core::admin::groups::remove_member;
use klamm_client_core::admin::streams_groups::describe_streams_group;
use klamm_java::java_list;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::exception::Exception;

use super::options::{DRY_RUN, FORCE};
use crate::commands::consumer_groups::describe::answers;
use crate::commands::consumer_groups::of_group_call;
use crate::commands::consumer_groups::resetter::is_not_found;

pub async fn check_or_remove(
    cluster: &Cluster,
    id: &str,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let members = match answers(cluster, &[id.to_owned()]).await.into_iter().next() {
        Some((_, Ok(group))) => group.members,
        Some((_, Err(thrown))) if !is_not_found(&thrown) => return Err(thrown.into()),
        _ => return Ok(check_streams_group(cluster, id).await?),
    };
    if members.is_empty() {
        return Ok(());
    }
    if !options.has(&FORCE) {
        let named = members
            .iter()
            .map(|it| format!("(memberId={}, clientId={}, host={})", it.member_id, it.client_id, it.host));
        let remedy = "You can use option '--force' to remove active members from the group.";
        return Err(still_active("Consumer", id, &java_list(named), remedy).into());
    }
    writeln!(env.out, "Force deleting all active members in the group: {id}")?;
    for member in members.iter().filter(|_| !options.has(&DRY_RUN)) {
        let instance_id = member.group_instance_id.as_deref();
        let member_id = if instance_id.is_some() { "" } else { &member.member_id };
        match remove_member(cluster, id, member_id, instance_id).await {
            Err(fault) if fault.error_code() != Some(ErrorCode::UnknownMemberId) => {
                return Err(of_group_call(fault, "leaveGroup").in_future().into());
            }
            _ => {}
        }
    }
    Ok(())
}

/// No request removes the members of a streams group.
async fn check_streams_group(cluster: &Cluster, id: &str) -> Result<(), Exception> {
    match describe_streams_group(cluster, id, false).await {
        Ok(group) if !group.members.is_empty() => {
            let named = group.members.iter().map(|it| {
                format!("(memberId={}, clientId={}, host={})", it.member_id, it.client_id, it.client_host)
            });
            Err(still_active(
                "Streams",
                id,
                &java_list(named),
                "Members that have stopped leave when their sessions expire.",
            ))
        }
        Err(fault) if fault.is_retriable() => Err(of_group_call(fault, "describeStreamsGroups").in_future()),
        // The group does not exist, or the cluster has no streams groups.
        _ => Ok(()),
    }
}

fn still_active(kind: &str, id: &str, members: &str, remedy: &str) -> Exception {
    let message = format!(
        "{kind} group '{id}' is still active and has following members: {members}. Make sure to stop all running application \
         instances before running the reset tool. {remedy}"
    );
    Exception::new("java.lang.IllegalStateException", message)
}
