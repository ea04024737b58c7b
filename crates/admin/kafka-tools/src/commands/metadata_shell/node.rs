//! The tree that the shell shows: the parts of an image as directories and files (Kafka:
//! `org.apache.kafka.image.node`, `RootShellNode`).

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_java::JavaDouble;
use klamm_metadata::MetadataImage;
use klamm_metadata::image::{ConfigMap, ConfigResource, ConfigResourceType, QuotaEntity, TopicImage};
use klamm_security::sasl::scram::Hash as Mechanism;
use klamm_tool_base::command_line::exit::KAFKA_VERSION;

use super::text;

/// A place in the tree.
pub enum Node<'a> {
    File(String),
    /// The children by name, in the order in which they are shown.
    Directory(BTreeMap<String, Child<'a>>),
}

/// Makes a child when it is visited: an image may have a million partitions.
pub type Child<'a> = Box<dyn Fn() -> Node<'a> + 'a>;

impl<'a> Node<'a> {
    fn directory<const N: usize>(children: [(&str, Child<'a>); N]) -> Node<'a> {
        Node::Directory(children.into_iter().map(|(name, child)| (name.to_owned(), child)).collect())
    }

    pub fn is_directory(&self) -> bool {
        matches!(self, Node::Directory(_))
    }

    pub fn child(&self, name: &str) -> Option<Node<'a>> {
        match self {
            Node::File(_) => None,
            Node::Directory(children) => children.get(name).map(|child| child()),
        }
    }

    /// The names of the children; none for a file.
    pub fn names(&self) -> Vec<&str> {
        match self {
            Node::File(_) => Vec::new(),
            Node::Directory(children) => children.keys().map(String::as_str).collect(),
        }
    }
}

/// A directory of entries that are listed by name.
fn listed<'a, T: 'a>(
    entries: impl Iterator<Item = (String, T)>,
    node: impl Fn(&T) -> Node<'a> + Copy + 'a,
) -> Node<'a> {
    let child = |(name, entry): (String, T)| (name, Box::new(move || node(&entry)) as Child<'a>);
    Node::Directory(entries.map(child).collect())
}

fn file<'a>(text: impl ToString) -> Child<'a> {
    let text = text.to_string();
    Box::new(move || Node::File(text.clone()))
}

/// The root of the tree.
pub fn root(image: &MetadataImage) -> Node<'_> {
    Node::directory([("image", Box::new(|| image_node(image))), ("local", Box::new(local_node))])
}

/// Version and commit of the program. Klamm has no commit of Kafka.
fn local_node<'a>() -> Node<'a> {
    Node::directory([("version", file(KAFKA_VERSION)), ("commitId", file("unknown"))])
}

fn image_node(image: &MetadataImage) -> Node<'_> {
    Node::directory([
        ("provenance", Box::new(|| Node::File(text::provenance(&image.provenance)))),
        ("features", Box::new(|| features_node(image))),
        ("cluster", Box::new(|| cluster_node(image))),
        ("topics", Box::new(|| topics_node(image))),
        ("configs", Box::new(|| configs_node(image))),
        ("clientQuotas", Box::new(|| quotas_node(image))),
        ("producerIds", Box::new(|| producer_ids_node(image))),
        ("acls", Box::new(|| acls_node(image))),
        ("scram", Box::new(|| scram_node(image))),
        ("delegationToken", Box::new(|| tokens_node(image))),
    ])
}

fn features_node(image: &MetadataImage) -> Node<'_> {
    let version = image.features.metadata_version();
    let version =
        version.map_or_else(|| "Optional.empty".to_owned(), |version| format!("Optional[{version}]"));
    let finalized = image.features.finalized().into_iter();
    let others = finalized.filter(|(name, _)| *name != klamm_metadata::MetadataVersion::FEATURE_NAME);
    let mut children: BTreeMap<String, Child<'_>> =
        others.map(|(name, level)| (format!("finalized_{name}"), file(level))).collect();
    children.insert("metadataVersion".to_owned(), file(version));
    Node::Directory(children)
}

fn cluster_node(image: &MetadataImage) -> Node<'_> {
    let brokers = || {
        let brokers = image.cluster.brokers().map(|broker| (broker.id.to_string(), broker));
        listed(brokers, |broker| Node::File(text::broker(broker)))
    };
    let controllers = || {
        let controllers =
            image.cluster.controllers().map(|controller| (controller.id.to_string(), controller));
        listed(controllers, |controller| Node::File(text::controller(controller)))
    };
    Node::directory([("brokers", Box::new(brokers)), ("controllers", Box::new(controllers))])
}

fn topics_node(image: &MetadataImage) -> Node<'_> {
    let by_name = || {
        let topics = image.topics.iter().map(|topic| (topic.name.to_string(), topic));
        listed(topics, |topic| topic_node(topic))
    };
    let by_id = || {
        let topics = image.topics.iter().map(|topic| (topic.id.to_string(), topic));
        listed(topics, |topic| topic_node(topic))
    };
    Node::directory([("byName", Box::new(by_name)), ("byId", Box::new(by_id))])
}

fn topic_node(topic: &Arc<TopicImage>) -> Node<'_> {
    let mut children = BTreeMap::new();
    for (index, partition) in topic.partitions() {
        let child: Child<'_> = Box::new(|| Node::File(text::partition(partition)));
        children.insert(index.to_string(), child);
    }
    children.insert("name".to_owned(), file(&topic.name));
    children.insert("id".to_owned(), file(topic.id));
    Node::Directory(children)
}

fn configs_node(image: &MetadataImage) -> Node<'_> {
    let resources = image.configs.iter().map(|(resource, configs)| (resource_name(resource), configs));
    listed(resources, |configs: &&Arc<ConfigMap>| {
        listed(configs.iter().map(|(name, value)| (name.clone(), value)), |value| {
            Node::File(value.to_string())
        })
    })
}

fn resource_name(resource: &ConfigResource) -> String {
    let kind = match resource.resource_type {
        ConfigResourceType::Topic => "TOPIC",
        ConfigResourceType::Broker => "BROKER",
        ConfigResourceType::BrokerLogger => "BROKER_LOGGER",
        ConfigResourceType::ClientMetrics => "CLIENT_METRICS",
        ConfigResourceType::Group => "GROUP",
        ConfigResourceType::Other(_) => "UNKNOWN",
    };
    if resource.name.is_empty() { kind.to_owned() } else { format!("{kind}:{}", resource.name) }
}

fn quotas_node(image: &MetadataImage) -> Node<'_> {
    let entities = image.client_quotas.iter().map(|(entity, quotas)| (entity_name(entity), quotas));
    listed(entities, |quotas| {
        let quotas = quotas.iter().map(|(key, value)| (key.clone(), *value));
        listed(quotas, |value| Node::File(JavaDouble(*value).to_string()))
    })
}

/// `clientId(app)_user(alice)`. The default of a type has the name `<default>`.
fn entity_name(entity: &QuotaEntity) -> String {
    let part = |(title, kind): (&str, &str)| {
        let name = entity.get(kind)?.as_deref().unwrap_or("<default>");
        let name = name.replace('\\', r"\\").replace('(', r"\(").replace(')', r"\)");
        Some(format!("{title}({name})"))
    };
    let parts = [("clientId", "client-id"), ("ip", "ip"), ("user", "user")].into_iter().filter_map(part);
    parts.collect::<Vec<_>>().join("_")
}

fn producer_ids_node(image: &MetadataImage) -> Node<'_> {
    let next = match image.producer_ids == Default::default() {
        true => -1,
        false => image.producer_ids.next_producer_id(),
    };
    Node::directory([("nextProducerId", file(next))])
}

fn acls_node(image: &MetadataImage) -> Node<'_> {
    let by_id = || {
        let entries = image.acls.iter().map(|entry| (entry.id.to_string(), entry));
        listed(entries, |entry| Node::File(text::access_control_entry(entry)))
    };
    Node::directory([("byId", Box::new(by_id))])
}

fn scram_node(image: &MetadataImage) -> Node<'_> {
    let mechanism = |mechanism: Mechanism| -> Child<'_> {
        Box::new(move || {
            let all = image.scram.iter().filter(move |data| data.mechanism == mechanism as i8);
            listed(all.map(|data| (data.name.clone(), data)), |data| Node::File(text::scram(data)))
        })
    };
    Node::directory([
        ("SCRAM-SHA-256", mechanism(Mechanism::Sha256)),
        ("SCRAM-SHA-512", mechanism(Mechanism::Sha512)),
    ])
}

fn tokens_node(image: &MetadataImage) -> Node<'_> {
    let tokens = image.delegation_tokens.iter().map(|token| (token.token_id.clone(), token));
    listed(tokens, |token| Node::File(text::delegation_token(token)))
}
