//! The nodes, topics and stores that operators add. Mistakes are collected, and reported when the topology is built.

use std::any::Any;
use std::cell::{RefCell, RefMut};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_streams_task::Plan;
use klamm_streams_task::plan::{
    Expiry, KeyValueLayout, Layout, MarkId, Node, NodeId, NodeKind, StoreId, StoreLog, StorePlan, TopicId,
    TopicKind, TopicPlan, ValueCodec, is_topic_name,
};
use klamm_streams_task::task::Operator;

use super::placement::Placements;
use crate::data::codec::{Codec, Missing};
use crate::data::probe::Probe;
use crate::data::{Data, Formats, Store, Topic};

/// Shared by a builder and its streams and tables.
#[derive(Clone)]
pub struct Graph(Rc<RefCell<Option<Draft>>>);

#[derive(Default)]
pub struct Draft {
    pub plan: Plan,
    pub operators: Vec<Option<Box<dyn Operator>>>,
    pub formats: Formats,
    /// What `Streams::check` does with samples of these topics.
    pub probes: Vec<(TopicId, Probe)>,
    pub problems: Vec<String>,
    /// Pairs of nodes whose inputs must have the same number of partitions.
    pub copartitioned: Vec<(NodeId, NodeId)>,
    pub placements: Placements,
    /// For each repartition topic, whether records with a null key are written to it.
    pub keeps_null_keys: Vec<(TopicId, Arc<AtomicBool>)>,
}

/// A store that an operator adds.
pub struct NewStore {
    pub name: String,
    pub in_memory: bool,
    /// `None`: a changelog of its own.
    pub log: Option<StoreLog>,
    pub layout: Arc<dyn Layout>,
    /// For windows: the time for which entries are kept.
    pub retention_ms: Option<i64>,
    pub is_compacted: bool,
}

impl NewStore {
    pub fn key_value(name: &str, in_memory: bool) -> NewStore {
        let layout = Arc::new(KeyValueLayout);
        NewStore {
            name: name.to_owned(),
            in_memory,
            log: None,
            layout,
            retention_ms: None,
            is_compacted: true,
        }
    }
}

impl Graph {
    pub fn new() -> Graph {
        Graph(Rc::new(RefCell::new(Some(Draft::default()))))
    }

    pub fn draft(&self) -> RefMut<'_, Draft> {
        RefMut::map(self.0.borrow_mut(), |draft| {
            draft.as_mut().expect("operators are added before Builder::build")
        })
    }

    pub fn finish(&self) -> Draft {
        self.0.take().unwrap_or_default()
    }

    pub fn problem(&self, problem: String) {
        self.draft().problems.push(problem);
    }

    /// Operators with two inputs check that both are from the same builder.
    pub fn is_same(&self, other: &Graph) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }

    pub fn codec<T: Data>(&self) -> Codec<T> {
        let codec = self.draft().formats.codec();
        self.checked(codec)
    }

    pub fn codecs_of<K: Data, V: Data>(&self, topic: &Topic<K, V>) -> (Codec<K>, Codec<V>) {
        if let Some(keys) = &topic.keys {
            self.draft().placements.add_own_format(keys);
        }
        let keys = topic.key_codec(&self.draft().formats);
        let values = topic.value_codec(&self.draft().formats);
        (self.checked(keys), self.checked(values))
    }

    fn checked<T>(&self, codec: Result<Codec<T>, String>) -> Codec<T> {
        codec.unwrap_or_else(|problem| {
            self.problem(problem);
            Arc::new(Missing)
        })
    }

    /// An operator drops all records with the key `()`. `what` names it.
    pub fn require_keys<K: Data>(&self, what: &str) {
        let keys = self.codec::<K>();
        if (&() as &dyn Any).downcast_ref().is_some_and(|key| keys.is_null_key(key)) {
            self.problem(format!(
                "{what} would stay empty, because the key () is null; choose a key, which may be a constant"
            ));
        }
    }

    /// The options of a store without windows that does not read a topic directly. Others are refused.
    pub fn plain_store<K, V>(&self, store: &Store<K, V>) -> NewStore {
        if store.retention.is_some() {
            self.problem(format!("store {} has a retention, but no windows", store.name));
        }
        if store.without_changelog {
            self.problem(format!("store {} is not of Builder::table, so it needs a changelog", store.name));
        }
        NewStore::key_value(&store.name, store.in_memory)
    }
}

impl Draft {
    /// `label` is the operator's name, to which the number of the node is appended.
    pub fn add_node(&mut self, label: &str, kind: NodeKind, parents: &[NodeId]) -> NodeId {
        let id = NodeId(self.plan.nodes.len());
        let name = format!("{label}-{}", id.0);
        self.plan.nodes.push(Node {
            name,
            kind,
            successors: Vec::new(),
            stores: Vec::new(),
            marks: Vec::new(),
        });
        self.operators.push(None);
        for parent in parents {
            let successors = &mut self.plan.nodes[parent.0].successors;
            if !successors.contains(&id) {
                successors.push(id);
            }
        }
        id
    }

    pub fn set_operator(&mut self, node: NodeId, operator: Box<dyn Operator>) {
        self.operators[node.0] = Some(operator);
    }

    pub fn add_topic(&mut self, name: &str, kind: TopicKind) -> TopicId {
        let topic = TopicPlan { name: name.to_owned(), kind };
        let is_external = kind == TopicKind::External;
        let same =
            |known: &TopicPlan| known.name == name && (known.kind == TopicKind::External) == is_external;
        if let Some(known) = self.plan.topics.iter().position(same) {
            if let TopicKind::Repartition { .. } = kind {
                self.problems.push(format!("two operators need the internal topic {name}; rename one"));
            }
            return TopicId(known);
        }
        if !is_topic_name(name) {
            let rule = "use 1 to 249 letters, digits, '.', '_' and '-'";
            self.problems.push(format!("{name:?} cannot be the name of a topic; {rule}"));
        }
        self.plan.topics.push(topic);
        TopicId(self.plan.topics.len() - 1)
    }

    /// A time that the tasks of this node commit. Names that Java does not have begin with `klamm.`.
    pub fn add_mark(&mut self, node: NodeId, name: String) -> MarkId {
        self.plan.marks.push(name);
        let mark = MarkId(self.plan.marks.len() - 1);
        self.plan.nodes[node.0].marks.push(mark);
        mark
    }

    /// Adds a store that this node writes.
    pub fn add_store(&mut self, node: NodeId, store: NewStore, values: Arc<dyn ValueCodec>) -> StoreId {
        let NewStore { name, in_memory, log, layout, retention_ms, is_compacted } = store;
        if self.plan.store_named(&name).is_some() {
            self.problems.push(format!("two stores have the name {name}"));
        } else if name.is_empty() {
            self.problems.push("a store has an empty name".to_owned());
        }
        let kind = TopicKind::Changelog { compact: is_compacted, retention_ms };
        let log =
            log.unwrap_or_else(|| StoreLog::Changelog(self.add_topic(&format!("{name}-changelog"), kind)));
        let expiry = retention_ms.map(|retention_ms| Expiry {
            retention_ms,
            latest: self.add_mark(node, format!("klamm.{name}")),
        });
        let name = name.into();
        self.plan.stores.push(StorePlan {
            name,
            log,
            in_memory,
            layout,
            values,
            expiry,
            forwarder: None,
            typed: None,
        });
        let store = StoreId(self.plan.stores.len() - 1);
        self.use_stores(node, &[store]);
        store
    }

    /// Nodes that use the same store are in the same task.
    pub fn use_stores(&mut self, node: NodeId, stores: &[StoreId]) {
        for store in stores {
            let is_global = matches!(self.plan.stores[store.0].log, StoreLog::Global(_));
            let is_used = self.plan.nodes.iter().any(|node| node.stores.contains(store));
            if is_global && is_used {
                continue;
            }
            if !self.plan.nodes[node.0].stores.contains(store) {
                self.plan.nodes[node.0].stores.push(*store);
            }
        }
    }

    /// The topics from which records reach this node in its task.
    pub fn sources_of(&self, node: NodeId) -> Vec<TopicId> {
        let mut reaches = vec![false; node.0 + 1];
        let mut topics = Vec::new();
        for (index, known) in self.plan.nodes[..=node.0].iter().enumerate().rev() {
            reaches[index] =
                index == node.0 || known.successors.iter().any(|next| reaches.get(next.0) == Some(&true));
            if let (true, NodeKind::Source(topic)) = (reaches[index], known.kind) {
                topics.push(topic);
            }
        }
        topics
    }

    /// Records with a null key pass all repartition topics before this node, which is an outer side of a join. Elsewhere they
    /// are dropped (Kafka: `NodesWithRelaxedNullKeyJoinDownstream`).
    pub fn keep_null_keys(&self, node: NodeId) {
        for topic in self.sources_of(node) {
            if let Some((_, keeps)) = self.keeps_null_keys.iter().find(|(known, _)| *known == topic)
                && !keeps.swap(true, Ordering::Relaxed)
                && let Some(sink) =
                    self.plan.nodes.iter().position(|node| node.kind == NodeKind::Sink(Some(topic)))
            {
                self.keep_null_keys(NodeId(sink));
            }
        }
    }
}
