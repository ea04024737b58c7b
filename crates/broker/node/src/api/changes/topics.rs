//! Changes of topics and their partitions. CreateTopics is described next to its handler.

use klamm_audit::{Activity, Resource};
use klamm_base::Uuid;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{self, Operation};
use klamm_node_host::api::Description;
use klamm_node_host::request::RequestContext;
use klamm_wire::alter_replica_log_dirs::DELETE_STRAY;
use klamm_wire::{
    AlterReplicaLogDirsRequest, CreatePartitionsRequest, DeleteRecordsRequest, DeleteTopicsRequest,
    ElectLeadersRequest, WriteTxnMarkersRequest,
};

use super::{listed, name_of, occur, partition};

pub static DELETE: Description<DeleteTopicsRequest> = Description {
    activity: Activity::Delete,
    resources: |request, common, _, resources| {
        let named = request.topics.iter().filter_map(|topic| topic.name.as_ref());
        for name in named.chain(&request.topic_names) {
            let id = common.image.get().topics.id(name).map(|id| id.to_string());
            resources.add(Resource { id, ..Resource::new("topic", name) })?;
        }
        for id in request.topics.iter().filter(|topic| topic.name.is_none()).map(|topic| topic.topic_id) {
            let topic = Resource { id: Some(id.to_string()), ..Resource::new("topic", name_of(common, id)) };
            resources.add_at(id.to_string(), BY_ID, topic)?;
        }
        Ok(())
    },
    results: |response, resources| {
        for topic in &response.responses {
            resources.result(topic.name.as_deref().unwrap_or_default(), 0, topic.error_code);
            resources.result(&topic.topic_id.to_string(), BY_ID, topic.error_code);
        }
    },
};

/// Tells the id of a topic from a name with the same text.
const BY_ID: i32 = 1;

pub static CREATE_PARTITIONS: Description<CreatePartitionsRequest> = Description {
    activity: Activity::Update,
    resources: |request, _, _, resources| {
        for topic in request.topics.iter().filter(|_| !request.validate_only) {
            let replicas = listed(topic.assignments.iter().flatten().map(|it| it.broker_ids.clone()));
            resources.add(
                Resource::new("topic", &topic.name)
                    .with("partitions", topic.count)
                    .with("replicas", replicas),
            )?;
        }
        Ok(())
    },
    results: |response, resources| {
        for topic in &response.results {
            resources.result(&topic.name, 0, topic.error_code);
        }
    },
};

pub static DELETE_RECORDS: Description<DeleteRecordsRequest> = Description {
    activity: Activity::Delete,
    resources: |request, common, context, resources| {
        for topic in &request.topics {
            // Kafka Streams purges these topics twice a minute.
            let is_routine = topic.name.ends_with("-repartition") && !common.host.audit.covers(&topic.name);
            if is_routine && occur(common, context, ("purge", &topic.name)) > 0 {
                continue;
            }
            for asked in &topic.partitions {
                let resource = partition(&topic.name, asked.partition_index)
                    .with("offset", asked.offset)
                    .with("omits_further", is_routine.then_some(true));
                resources.add_at(&topic.name, asked.partition_index, resource)?;
            }
        }
        Ok(())
    },
    results: |response, resources| {
        for topic in &response.topics {
            for result in &topic.partitions {
                for resource in resources.result(&topic.name, result.partition_index, result.error_code) {
                    resource.set("start_offset", Some(result.low_watermark).filter(|offset| *offset >= 0));
                }
            }
        }
    },
};

pub static ELECT_LEADERS: Description<ElectLeadersRequest> = Description {
    activity: Activity::Update,
    resources: |request, _, _, resources| {
        let election = if request.election_type == 0 { "preferred" } else { "unclean" };
        if request.topic_partitions.is_none() {
            resources.add_at("", 0, Resource::cluster().with("election", election))?;
        }
        for topic in request.topic_partitions.iter().flatten() {
            for &index in &topic.partitions {
                resources.add_at(
                    &topic.topic,
                    index,
                    partition(&topic.topic, index).with("election", election),
                )?;
            }
        }
        Ok(())
    },
    results: |response, resources| {
        for topic in &response.replica_election_results {
            for result in &topic.partition_result {
                // Only the response names the partitions of a request for all.
                let index = result.partition_id;
                if resources.count(&topic.topic, index) == 0 {
                    resources.add_affected(&topic.topic, index, partition(&topic.topic, index));
                }
                resources.result(&topic.topic, index, result.error_code);
            }
        }
        resources.other_results(response.error_code);
    },
};

pub static ALTER_LOG_DIRS: Description<AlterReplicaLogDirsRequest> = Description {
    activity: Activity::Update,
    resources: |request, common, _, resources| {
        for dir in &request.dirs {
            for topic in &dir.topics {
                for &index in &topic.partitions {
                    resources.add_at(
                        &topic.name,
                        index,
                        partition(&topic.name, index).with("log_dir", &*dir.path),
                    )?;
                }
            }
        }
        let stray = &request.klamm_stray;
        if stray.action != 0 {
            let resource = Resource::new("stray", &stray.name)
                .with("action", if stray.action == DELETE_STRAY { "delete" } else { "restore" })
                .with("log_dir", &*stray.log_dir)
                .with("topic", (stray.topic_id != Uuid::ZERO).then(|| name_of(common, stray.topic_id)));
            resources.add_at("", -1, resource)?;
        }
        Ok(())
    },
    results: |response, resources| {
        for topic in &response.results {
            for result in &topic.partitions {
                resources.result(&topic.topic_name, result.partition_index, result.error_code);
            }
        }
        resources.result("", -1, response.klamm_stray.error_code);
    },
};

/// An operator aborts a hanging transaction with the request with which coordinators end all transactions.
pub static WRITE_MARKERS: Description<WriteTxnMarkersRequest> = Description {
    activity: Activity::Update,
    resources: |request, common, context, resources| {
        if is_of_coordinator(common, context) {
            return Ok(());
        }
        for marker in &request.markers {
            for topic in &marker.topics {
                for &index in &topic.partition_indexes {
                    let resource = partition(&topic.name, index)
                        .with("producer_id", marker.producer_id)
                        .with("marker", if marker.transaction_result { "commit" } else { "abort" });
                    resources.add_at(format!("{} {}", marker.producer_id, topic.name), index, resource)?;
                }
            }
        }
        Ok(())
    },
    results: |response, resources| {
        for marker in &response.markers {
            for topic in &marker.topics {
                let name = format!("{} {}", marker.producer_id, topic.name);
                for result in &topic.partitions {
                    resources.result(&name, result.partition_index, result.error_code);
                }
            }
        }
    },
};

/// Super users have the right of nodes too, so the client id decides: `klamm-1`, or Kafka's `broker-1-txn-marker-sender`.
fn is_of_coordinator(common: &Common, context: &RequestContext) -> bool {
    let id = context.client_id.as_deref().unwrap_or_default();
    let is_of_klamm = id.strip_prefix("klamm-").is_some_and(|node_id| node_id.parse::<i32>().is_ok());
    (is_of_klamm || id.ends_with("-txn-marker-sender"))
        && common
            .rights_of(&context.connection)
            .allow(Operation::ClusterAction, authorizer::Resource::Cluster)
}
