//! What the audit log records of each API that changes something. A description copies the fields that it names and no
//! others, so that a secret can only get into the log by a line in these files.
//!
//! * [`topics`], [`reassignments`] – topics, their partitions, and links
//! * [`settings`] – settings and quotas; [`rights`] – ACLs, users and delegation tokens
//! * [`groups`] – groups, their offsets and jobs; [`nodes`] – features, brokers and voters

pub mod groups;
pub mod nodes;
pub mod reassignments;
pub mod rights;
pub mod settings;
pub mod topics;

use std::hash::Hash;

use klamm_audit::Resource;
use klamm_base::Uuid;
use klamm_node_host::Common;
use klamm_node_host::request::RequestContext;
use serde_json::Value;

fn partition(topic: &str, index: i32) -> Resource {
    Resource::new("topic", topic).with("partition", index)
}

/// The name of a topic, or its id if it has none.
fn name_of(common: &Common, id: Uuid) -> String {
    common.image.get().topics.name(id).map_or_else(|| id.to_string(), ToString::to_string)
}

/// Counts that this user at this address does something, and returns how often they have done it before in this hour.
fn occur(common: &Common, context: &RequestContext, what: impl Hash) -> u8 {
    common.host.audit.occur((context.connection.principal(), context.connection.client_address, what))
}

/// Null for an empty list, which the event then leaves out.
fn listed<T: Into<Value>>(items: impl Iterator<Item = T>) -> Value {
    Some(Vec::from_iter(items)).filter(|items| !items.is_empty()).into()
}
