//! Settings that only Klamm has, in a cluster that also has nodes of Kafka.
//!
//! Kafka drops the settings of topics and groups that it does not know. Its brokers do not apply them, and its snapshots of
//! the metadata lack them. A node of Klamm that loads such a snapshot cannot tell that anything is missing, so the operator
//! has to be warned while the settings still exist.

use std::collections::BTreeSet;
use std::fmt;

use klamm_base::Uuid;
use klamm_link::topic::LINKED;

use crate::delta::Published;
use crate::image::{ConfigResource, ConfigResourceType, MetadataImage};
use crate::not_applied::{Counted, counted};

/// The last bytes of the incarnation ids of Klamm's nodes. Every controller stores this id without interpreting it, and no
/// other field of a registration tells the two programs apart. The other bytes remain random.
const MARK: &[u8] = b"Klamm";

/// Settings of topics, each with the value that turns on a protection.
const PROTECTIONS: [(&str, &str); 4] = [
    ("confluent.key.schema.validation", "true"),
    ("confluent.value.schema.validation", "true"),
    ("klamm.durability", "commit"),
    ("klamm.retention.hold", "true"),
];
const GROUP_PREFIX: &str = "klamm.share.";

/// The nodes that would drop settings, and whose settings these are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingsAtRisk {
    nodes: Counted,
    topics: Option<Counted>,
    groups: Option<Counted>,
    /// Only a controller can join while topics are linked, because the quorum admits it without a registration.
    linked_topics: Option<Counted>,
}

/// Makes an incarnation id from a random one, by which other nodes recognise a node of Klamm.
pub fn marked_incarnation_id(mut random: Uuid) -> Uuid {
    let start = random.0.len() - MARK.len();
    random.0[start..].copy_from_slice(MARK);
    random
}

/// Whether an incarnation id is that of a node of Klamm.
pub fn is_marked(incarnation_id: Uuid) -> bool {
    incarnation_id.0.ends_with(MARK)
}

impl SettingsAtRisk {
    /// What the node `own_id` has to warn about. Its own registration may still be that of its predecessor.
    pub fn of(image: &MetadataImage, own_id: i32) -> Option<SettingsAtRisk> {
        let nodes = counted(unmarked_nodes(image, own_id).iter().map(i32::to_string))?;
        let names = |kind| {
            let resources = image.configs.iter().map(|(resource, _)| resource);
            let affected = resources.filter(|it| it.resource_type == kind && has_own_settings(image, it));
            counted(affected.map(|resource| resource.name.clone()))
        };
        let topics = names(ConfigResourceType::Topic);
        let groups = names(ConfigResourceType::Group);
        let linked = image.configs.iter().filter(|(_, settings)| settings.contains_key(LINKED));
        let linked = linked.filter(|(resource, _)| resource.resource_type == ConfigResourceType::Topic);
        let linked_topics = counted(linked.map(|(resource, _)| resource.name.clone()));
        let is_at_risk = topics.is_some() || groups.is_some() || linked_topics.is_some();
        is_at_risk.then_some(SettingsAtRisk { nodes, topics, groups, linked_topics })
    }

    /// Like [`SettingsAtRisk::of`], but only if this step adds such a node or such a topic or group.
    pub fn added_by(step: &Published, own_id: i32) -> Option<SettingsAtRisk> {
        let Published { before, image, changes, .. } = step;
        let changes_nodes = !changes.brokers.is_empty() || !changes.controllers.is_empty();
        let adds_node = changes_nodes && {
            let known = unmarked_nodes(before, own_id);
            unmarked_nodes(image, own_id).iter().any(|id| !known.contains(id))
        };
        let adds_settings =
            changes.configs.iter().any(|it| has_own_settings(image, it) && !has_own_settings(before, it));
        if adds_node || adds_settings { SettingsAtRisk::of(image, own_id) } else { None }
    }
}

/// Fenced brokers count, too: a broker registers as fenced, before it can lead a partition.
fn unmarked_nodes(image: &MetadataImage, own_id: i32) -> BTreeSet<i32> {
    let brokers = image.cluster.brokers().map(|broker| (broker.id, broker.incarnation_id));
    let controllers =
        image.cluster.controllers().map(|controller| (controller.id, controller.incarnation_id));
    let others = brokers.chain(controllers).filter(|(id, _)| *id != own_id);
    others.filter(|(_, incarnation_id)| !is_marked(*incarnation_id)).map(|(id, _)| id).collect()
}

fn has_own_settings(image: &MetadataImage, resource: &ConfigResource) -> bool {
    let settings = image.configs.get(resource);
    let is_set = |(name, value): &(&str, &str)| {
        settings.get(*name).is_some_and(|stored| stored.trim().eq_ignore_ascii_case(value))
    };
    match resource.resource_type {
        ConfigResourceType::Topic => PROTECTIONS.iter().any(is_set),
        ConfigResourceType::Group => settings.keys().any(|name| name.starts_with(GROUP_PREFIX)),
        _ => false,
    }
}

impl fmt::Display for SettingsAtRisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "these nodes have registered as Kafka or an earlier release of Klamm: {}. ", self.nodes)?;
        if let Some(topics) = &self.topics {
            write!(
                f,
                "Kafka ignores schema validation, klamm.durability and klamm.retention.hold of these topics: {topics}. "
            )?;
        }
        if let Some(groups) = &self.groups {
            write!(
                f,
                "Kafka delivers the waiting records of these groups at once and without order: {groups}. "
            )?;
        }
        if let Some(topics) = &self.linked_topics {
            write!(f, "Kafka makes these linked topics writable, so stop it or promote them: {topics}. ")?;
        }
        f.write_str(
            "A node that loads a metadata snapshot of Kafka loses these settings. Save them with kafka-configs \
             --describe, and set them again when all nodes run Klamm",
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MetadataRecord;
    use crate::delta::{ImageHistory, LogBatch};
    use crate::records::{ConfigRecord, RegisterBrokerRecord, RegisterControllerRecord};

    const OWN_ID: i32 = 1;
    const OF_KAFKA: Uuid = Uuid([7; 16]);

    fn broker(broker_id: i32, incarnation_id: Uuid) -> MetadataRecord {
        RegisterBrokerRecord { broker_id, incarnation_id, fenced: true, ..Default::default() }.into()
    }

    fn setting(kind: ConfigResourceType, resource: &str, name: &str, value: &str) -> MetadataRecord {
        let record = ConfigRecord {
            resource_type: kind.id(),
            resource_name: resource.to_owned(),
            name: name.to_owned(),
            value: Some(value.to_owned()),
        };
        record.into()
    }

    fn validation(topic: &str, value: &str) -> MetadataRecord {
        setting(ConfigResourceType::Topic, topic, "confluent.value.schema.validation", value)
    }

    /// The warning after each of the records, or an empty text.
    fn warnings(records: Vec<MetadataRecord>) -> Vec<String> {
        let mut history = ImageHistory::default();
        let apply = |(offset, record): (i64, MetadataRecord)| {
            let records = &[record];
            let batch =
                LogBatch { base_offset: offset, last_offset: offset, epoch: 1, append_time_ms: 1, records };
            history.append(&batch).expect("a valid record");
            let step = history.commit(offset + 1).expect("a step");
            SettingsAtRisk::added_by(&step, OWN_ID).map_or(String::new(), |risk| risk.to_string())
        };
        (0..).zip(records).map(apply).collect()
    }

    #[test]
    fn a_broker_of_kafka_is_reported_once_and_before_it_can_lead() {
        let told = warnings(vec![
            broker(OWN_ID, OF_KAFKA),
            broker(2, marked_incarnation_id(OF_KAFKA)),
            validation("invoices", "true"),
            broker(3, OF_KAFKA),
            broker(3, Uuid([8; 16])),
        ]);
        assert_eq!(told[..3], ["", "", ""]);
        assert!(told[3].contains("Klamm: 3. ") && told[3].contains("topics: invoices. "), "{}", told[3]);
        assert_eq!(told[4], "");
    }

    #[test]
    fn new_settings_are_reported_while_a_controller_is_kafka() {
        let controller =
            RegisterControllerRecord { controller_id: 9, incarnation_id: OF_KAFKA, ..Default::default() };
        let told = warnings(vec![
            controller.into(),
            validation("plain", "false"),
            setting(ConfigResourceType::Group, "plain", "share.auto.offset.reset", "earliest"),
            setting(ConfigResourceType::Group, "workers", "klamm.share.order", "key"),
            setting(ConfigResourceType::Topic, "ledger", "klamm.durability", "commit"),
        ]);
        assert_eq!(told[..3], ["", "", ""]);
        assert!(told[3].contains("Klamm: 9. ") && told[3].contains("order: workers. "), "{}", told[3]);
        assert!(told[4].contains("topics: ledger. "), "{}", told[4]);
    }
}
