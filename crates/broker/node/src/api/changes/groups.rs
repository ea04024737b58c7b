//! Changes of groups, their offsets and their jobs. Consumers use some of these APIs all the time, which is no change.

use klamm_audit::Outcome;
use klamm_audit::{Activity, Resource};
use klamm_base::Uuid;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{self, Operation};
use klamm_node_host::api::Description;
use klamm_node_host::request::RequestContext;
use klamm_wire::jobs::{action, outcome};
use klamm_wire::{
    AlterShareGroupOffsetsRequest, DeleteGroupsRequest, DeleteShareGroupOffsetsRequest, LeaveGroupRequest,
    OffsetCommitRequest, OffsetDeleteRequest, ShareAcknowledgeRequest, TxnOffsetCommitRequest,
};

use super::{name_of, occur, partition};

/// Maximum number of commits without a membership that are recorded in an hour, for each user, address and group. A reset
/// of offsets is such a commit, but so is each commit of a consumer that assigns its partitions itself.
const COMMITS_MAX: u8 = 200;
/// The same for each client id, so that such a consumer leaves room for a reset from its machine.
const COMMITS_OF_CLIENT_ID_MAX: u8 = 20;
/// Part of the reason that the admin clients of Kafka and Klamm give when they remove members by their ids.
const REASON_OF_ADMIN: &str = "removed by an admin";

pub static DELETE: Description<DeleteGroupsRequest> = Description {
    activity: Activity::Delete,
    resources: |request, _, _, resources| {
        for group in &request.groups_names {
            resources.add(Resource::new("group", group))?;
        }
        Ok(())
    },
    results: |response, resources| {
        for result in &response.results {
            resources.result(&result.group_id, 0, result.error_code);
        }
    },
};

pub static REMOVE_MEMBERS: Description<LeaveGroupRequest> = Description {
    activity: Activity::Update,
    resources: |request, _, _, resources| {
        for member in &request.members {
            if member.member_id.is_empty()
                || member.reason.as_ref().is_some_and(|it| it.contains(REASON_OF_ADMIN))
            {
                let id = member.group_instance_id.as_ref().unwrap_or(&member.member_id);
                resources.add_at(
                    id,
                    0,
                    Resource::new("group", &request.group_id).with("member", id.clone()),
                )?;
            }
        }
        Ok(())
    },
    results: |response, resources| {
        for member in &response.members {
            resources.result(
                member.group_instance_id.as_ref().unwrap_or(&member.member_id),
                0,
                member.error_code,
            );
        }
        resources.other_results(response.error_code);
    },
};

/// OffsetCommit and TxnOffsetCommit have the same fields in different types.
macro_rules! commits {
    (|$request:ident| $is_of_link:expr) => {
        Description {
            activity: Activity::Update,
            resources: |$request, common, context, resources| {
                let is_routine = $request.generation_id_or_member_epoch >= 0 || $is_of_link;
                let left = if is_routine { 0 } else { commits_left(common, context, &$request.group_id) };
                for topic in $request.topics.iter().filter(|_| left > 0) {
                    let is_by_id = topic.topic_id != Uuid::ZERO;
                    let key = if is_by_id { topic.topic_id.to_string() } else { topic.name.clone() };
                    let name = if is_by_id { name_of(common, topic.topic_id) } else { topic.name.clone() };
                    for asked in &topic.partitions {
                        let resource = offset_of(&$request.group_id, &name, asked.partition_index)
                            .with("offset", asked.committed_offset)
                            .with("omits_further", (left == 1).then_some(true));
                        resources.add_at(&key, asked.partition_index, resource)?;
                    }
                }
                Ok(())
            },
            results: |response, resources| {
                for topic in &response.topics {
                    for result in &topic.partitions {
                        resources.result(&topic.name, result.partition_index, result.error_code);
                        resources.result(
                            &topic.topic_id.to_string(),
                            result.partition_index,
                            result.error_code,
                        );
                    }
                }
            },
        }
    };
}

pub static COMMIT_OFFSETS: Description<OffsetCommitRequest> =
    commits!(|request| !request.klamm_link.name.is_empty());
pub static COMMIT_IN_TRANSACTION: Description<TxnOffsetCommitRequest> = commits!(|request| false);

/// Counts a commit without a membership. Returns how many are still recorded in this hour, including this one.
fn commits_left(common: &Common, context: &RequestContext, group: &str) -> u8 {
    // Denied attempts must not use up the events of a later reset.
    if !common.rights_of(&context.connection).allow(Operation::Read, authorizer::Resource::Group(group)) {
        return u8::MAX;
    }
    match COMMITS_OF_CLIENT_ID_MAX.saturating_sub(occur(
        common,
        context,
        ("commit", group, &context.client_id),
    )) {
        0 => 0,
        left => left.min(COMMITS_MAX.saturating_sub(occur(common, context, ("commit", group)))),
    }
}

fn offset_of(group: &str, topic: &str, index: i32) -> Resource {
    partition(topic, index).with("group", group)
}

pub static DELETE_OFFSETS: Description<OffsetDeleteRequest> = Description {
    activity: Activity::Delete,
    resources: |request, _, _, resources| {
        for topic in &request.topics {
            for index in topic.partitions.iter().map(|asked| asked.partition_index) {
                resources.add_at(&topic.name, index, offset_of(&request.group_id, &topic.name, index))?;
            }
        }
        Ok(())
    },
    results: |response, resources| {
        for topic in &response.topics {
            for result in &topic.partitions {
                resources.result(&topic.name, result.partition_index, result.error_code);
            }
        }
        resources.other_results(response.error_code);
    },
};

pub static ALTER_SHARE_OFFSETS: Description<AlterShareGroupOffsetsRequest> = Description {
    activity: Activity::Update,
    resources: |request, _, _, resources| {
        // A link copies the offsets in each of its rounds.
        for topic in request.topics.iter().filter(|_| request.klamm_link.name.is_empty()) {
            for asked in &topic.partitions {
                let resource = offset_of(&request.group_id, &topic.topic_name, asked.partition_index);
                resources.add_at(
                    &topic.topic_name,
                    asked.partition_index,
                    resource.with("offset", asked.start_offset),
                )?;
            }
        }
        Ok(())
    },
    results: |response, resources| {
        for topic in &response.responses {
            for result in &topic.partitions {
                resources.result(&topic.topic_name, result.partition_index, result.error_code);
            }
        }
        resources.other_results(response.error_code);
    },
};

pub static DELETE_SHARE_OFFSETS: Description<DeleteShareGroupOffsetsRequest> = Description {
    activity: Activity::Delete,
    resources: |request, _, _, resources| {
        for topic in &request.topics {
            resources.add(Resource::new("topic", &topic.topic_name).with("group", &*request.group_id))?;
        }
        Ok(())
    },
    results: |response, resources| {
        for topic in &response.responses {
            resources.result(&topic.topic_name, 0, topic.error_code);
        }
        resources.other_results(response.error_code);
    },
};

/// The actions of operators on the jobs of a queue. Those of workers name the holder of a lock.
pub static ACT_ON_JOBS: Description<ShareAcknowledgeRequest> = Description {
    activity: Activity::Update,
    resources: |request, common, _, resources| {
        let group = request.group_id.as_deref().unwrap_or_default();
        let is_of_operator =
            |kind, holder: &str| holder.is_empty() || matches!(kind, action::CANCEL | action::RUN_NOW);
        for topic in &request.topics {
            for asked in &topic.partitions {
                if !asked.klamm_actions.iter().any(|it| is_of_operator(it.kind, &it.holder)) {
                    continue;
                }
                let partition = offset_of(group, &name_of(common, topic.topic_id), asked.partition_index);
                for job in &asked.klamm_actions {
                    let resource =
                        partition.clone().with("offset", job.offset).with("action", job_action(job.kind));
                    resources.add_at(topic.topic_id.to_string(), asked.partition_index, resource)?;
                }
            }
        }
        Ok(())
    },
    results: |response, resources| {
        for topic in &response.responses {
            for result in &topic.partitions {
                let jobs =
                    resources.result(&topic.topic_id.to_string(), result.partition_index, result.error_code);
                for (job, _) in
                    jobs.iter_mut().zip(&result.klamm_outcomes).filter(|(_, it)| **it != outcome::DONE)
                {
                    job.outcome = Outcome::Failed("JOB_UNCHANGED".to_owned());
                }
            }
        }
        resources.other_results(response.error_code);
    },
};

fn job_action(kind: i8) -> &'static str {
    match kind {
        action::CANCEL => "cancel",
        action::RUN_NOW => "run_now",
        action::UNLOCK => "unlock",
        _ => "settle",
    }
}
