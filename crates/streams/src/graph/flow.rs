//! Typed connections between nodes. A node calls its successors directly, in the order in which they were added.

use std::sync::{Arc, OnceLock};

use klamm_streams_task::plan::{NodeId, NodeKind};
use klamm_streams_task::{Context, Fault};

use super::draft::Graph;
use crate::data::Record;

/// What a successor does with a record.
type Step<K, V> = Box<dyn Fn(&mut Context, Record<K, V>) -> Result<(), Fault> + Send + Sync>;

/// An element of the linked list in an [`Output`].
struct Link<K, V> {
    step: Step<K, V>,
    next: OnceLock<Box<Link<K, V>>>,
}

/// The successors of a node. Clones share the list.
///
/// An operator holds its output before its successors are added, and all threads read it for each record. A
/// linked list of `OnceLock`s can grow through a shared reference, and is read without a lock.
pub struct Output<K, V>(Arc<OnceLock<Box<Link<K, V>>>>);

impl<K, V> Clone for Output<K, V> {
    fn clone(&self) -> Output<K, V> {
        Output(self.0.clone())
    }
}

impl<K: Clone, V: Clone> Output<K, V> {
    /// An output without successors.
    pub fn unconnected() -> Output<K, V> {
        Output(Arc::default())
    }

    /// Passes a record to each successor. The last one gets the record itself, so a single successor needs no
    /// copy.
    pub fn forward(&self, context: &mut Context, record: Record<K, V>) -> Result<(), Fault> {
        let Some(mut link) = self.0.get() else { return Ok(()) };
        while let Some(next) = link.next.get() {
            (link.step)(context, record.clone())?;
            link = next;
        }
        (link.step)(context, record)
    }

    /// Whether any node receives the records.
    pub fn is_used(&self) -> bool {
        self.0.get().is_some()
    }

    fn append(&self, step: Step<K, V>) {
        let mut last = &*self.0;
        while let Some(link) = last.get() {
            last = &link.next;
        }
        last.get_or_init(|| Box::new(Link { step, next: OnceLock::new() }));
    }
}

/// The records that a node emits.
pub struct Flow<K, V> {
    pub graph: Graph,
    pub node: NodeId,
    pub output: Output<K, V>,
    /// Keys may have changed since the last topic, so a record may be in another task than the state of its key.
    pub is_rekeyed: bool,
    /// Maximum time for which earlier operators hold back a record until a window closes. When inputs are idle, a node's time
    /// stays behind theirs by this much, so that such records are not late.
    pub delay_ms: i64,
}

impl<K, V> Clone for Flow<K, V> {
    fn clone(&self) -> Flow<K, V> {
        Flow { graph: self.graph.clone(), output: self.output.clone(), ..*self }
    }
}

impl<K: Clone + 'static, V: Clone + 'static> Flow<K, V> {
    pub fn new(graph: &Graph, node: NodeId) -> Flow<K, V> {
        Flow { graph: graph.clone(), node, output: Output::unconnected(), is_rekeyed: false, delay_ms: 0 }
    }

    /// Adds a node after this one. [`Flow::feed`] must then say what it does.
    pub fn successor<L: Clone + 'static, W: Clone + 'static>(&self, label: &str) -> Flow<L, W> {
        let node = self.graph.draft().add_node(label, NodeKind::Operator, &[self.node]);
        Flow { is_rekeyed: self.is_rekeyed, delay_ms: self.delay_ms, ..Flow::new(&self.graph, node) }
    }

    /// Adds a node after this one and another.
    pub fn successor_with<A, B, L: Clone + 'static, W: Clone + 'static>(
        &self,
        other: &Flow<A, B>,
        label: &str,
    ) -> Flow<L, W> {
        assert!(self.graph.is_same(&other.graph), "the inputs of {label} are from different builders");
        let node = self.graph.draft().add_node(label, NodeKind::Operator, &[self.node, other.node]);
        let is_rekeyed = self.is_rekeyed || other.is_rekeyed;
        let delay_ms = self.delay_ms.max(other.delay_ms);
        Flow { is_rekeyed, delay_ms, ..Flow::new(&self.graph, node) }
    }

    /// Registers `step`, the work of a successor, to be called for each record of this flow.
    pub fn feed(
        &self,
        step: impl Fn(&mut Context, Record<K, V>) -> Result<(), Fault> + Send + Sync + 'static,
    ) {
        self.output.append(Box::new(step));
    }

    /// Combines [`Flow::successor`] and [`Flow::feed`], for a step that needs nothing of its node but the
    /// output.
    pub fn then<L: Clone + 'static, W: Clone + 'static>(
        &self,
        label: &str,
        step: impl Fn(&mut Context, Record<K, V>, &Output<L, W>) -> Result<(), Fault> + Send + Sync + 'static,
    ) -> Flow<L, W> {
        let next = self.successor(label);
        let output = next.output.clone();
        self.feed(move |context, record| step(context, record, &output));
        next
    }

    pub fn rekeyed(self) -> Flow<K, V> {
        Flow { is_rekeyed: true, ..self }
    }
}
