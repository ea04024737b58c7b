//! AlterPartitionReassignments, which moves replicas or changes a link.

use klamm_audit::HIDDEN;
use klamm_audit::{Activity, Resource};
use klamm_metadata::image::ConfigResourceType;
use klamm_node_host::api::Description;
use klamm_node_host::audit::change::{Resources, TooLarge, settings};
use klamm_wire::AlterPartitionReassignmentsRequest;
use klamm_wire::link::{LinkCommand, LinkDefinition, LinkProperty};
use serde_json::Value;

use super::rights::acl;
use super::{listed, partition};

/// The topics and groups of a link have this number in place of a partition.
const OF_LINK: i32 = -1;

pub static ALTER: Description<AlterPartitionReassignmentsRequest> = Description {
    activity: Activity::Update,
    resources: |request, _, _, resources| {
        if request.klamm_link.action != LinkCommand::NONE {
            return link(&request.klamm_link, resources);
        }
        for topic in &request.topics {
            for asked in &topic.partitions {
                let resource = partition(&topic.name, asked.partition_index)
                    .with("action", if asked.replicas.is_some() { "move" } else { "cancel" })
                    .with("replicas", asked.replicas.clone());
                resources.add_at(&topic.name, asked.partition_index, resource)?;
            }
        }
        Ok(())
    },
    results: |response, resources| {
        for topic in &response.responses {
            for result in &topic.partitions {
                resources.result(&topic.name, result.partition_index, result.error_code);
            }
        }
        for refused in &response.klamm_link.refused {
            resources.result(&refused.name, OF_LINK, refused.error_code);
        }
        resources.other_results(response.error_code);
    },
};

fn link(command: &LinkCommand, resources: &mut Resources) -> Result<(), TooLarge> {
    if command.validate_only {
        return Ok(());
    }
    let action = action(command.action);
    let mut link = Resource::new("link", &command.link.name).with("action", action);
    if matches!(command.action, LinkCommand::CREATE | LinkCommand::SET) {
        link = with_definition(link, &command.definition);
    }
    resources.add_at("", i32::MIN, link)?;
    let of_link = |resource: Resource| resource.with("link", &*command.link.name).with("action", action);
    for topic in &command.topics {
        let resource = Resource::new("topic", &topic.name)
            .with("settings", shown(ConfigResourceType::Topic, &topic.configs))
            .with("end_offsets", listed(topic.cut_ends.iter().copied()));
        resources.add_at(&topic.name, OF_LINK, of_link(resource))?;
    }
    for group in &command.groups {
        let resource = Resource::new("group", &group.name)
            .with("settings", shown(ConfigResourceType::Group, &group.configs))
            .with("removed", listed(group.removed_configs.iter().cloned()));
        resources.add_at(&group.name, OF_LINK, of_link(resource))?;
    }
    for it in &command.acls {
        let codes = [it.resource_type, it.pattern_type, it.operation, it.permission_type];
        resources.add_at("", 0, of_link(acl("acl", &it.resource_name, &it.principal, &it.host, codes)))?;
    }
    Ok(())
}

fn shown(of: ConfigResourceType, properties: &[LinkProperty]) -> Value {
    settings(of, properties.iter().map(|it| (&*it.name, Some(&*it.value))))
}

fn with_definition(link: Resource, definition: &LinkDefinition) -> Resource {
    let texts = |texts: &[String]| listed(texts.iter().cloned());
    let without_login =
        |address: &String| if address.contains('@') { HIDDEN.to_owned() } else { address.clone() };
    link.with("bootstrap_servers", listed(definition.bootstrap_servers.iter().map(without_login)))
        .with("client_settings", listed(definition.client.iter().map(|it| it.name.clone())))
        .with("topics", texts(&definition.topics))
        .with("excluded_topics", texts(&definition.excluded_topics))
        .with("groups", texts(&definition.groups))
        .with("topic_settings", shown(ConfigResourceType::Topic, &definition.topic_configs))
        .with("rate_bytes", definition.rate_bytes)
        .with("since_ms", definition.since_ms)
        .with("copies_acls", definition.copies_acls)
        .with("replaces_acls", definition.replaces_acls)
        .with("schemas_topic", definition.schemas_topic.clone())
        .with("registry_url", definition.registry_url.as_ref().map(without_login))
}

fn action(action: i8) -> &'static str {
    match action {
        LinkCommand::CREATE => "create",
        LinkCommand::SET => "set",
        LinkCommand::PAUSE => "pause",
        LinkCommand::RESUME => "resume",
        LinkCommand::PROMOTE => "promote",
        LinkCommand::FAILOVER | LinkCommand::CUT => "failover",
        LinkCommand::RESYNC => "resync",
        LinkCommand::DELETE => "delete",
        LinkCommand::REPLACE_SCHEMAS => "replace_schemas",
        LinkCommand::LINK_TOPICS => "link_topics",
        LinkCommand::STOP_PARTITIONS => "stop_partitions",
        LinkCommand::SET_ACLS => "set_acls",
        LinkCommand::LEAVE_OUT => "leave_out",
        LinkCommand::TAKE_BACK => "take_back",
        LinkCommand::NOTE_GAPS => "note_gaps",
        LinkCommand::SET_GROUPS => "set_groups",
        _ => "unknown",
    }
}
