//! A complete topology.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use klamm_streams_task::application::Handler;
use klamm_streams_task::plan::{NodeKind, TopicId, TopicKind};
use klamm_streams_task::task::Operators;
use klamm_streams_task::{BadRecord, Plan, Reaction};

use super::assemble;
use super::draft::Draft;
use crate::data::Formats;
use crate::data::probe::Probe;
use crate::error::{Error, ErrorKind, Result};

/// The result of [`Builder::build`](crate::Builder::build). `Display` lists its subtopologies with their nodes.
///
/// ```
/// # use klamm_streams::{Builder, Topic};
/// const CLICKS: Topic<String, ()> = Topic::new("clicks");
///
/// let app = Builder::new();
/// app.stream(&CLICKS).count("counts");
/// let topology = app.build()?;
/// assert!(topology.to_string().contains("reads clicks"));
/// # Ok::<(), klamm_streams::Error>(())
/// ```
#[derive(Clone)]
pub struct Topology {
    pub(crate) plan: Arc<Plan>,
    pub(crate) operators: Operators,
    pub(crate) formats: Arc<Formats>,
    pub(crate) probes: Arc<[(TopicId, Probe)]>,
    pub(crate) handler: Option<Handler>,
    pub(crate) idle_after: Option<Duration>,
}

impl Topology {
    /// Checks the draft and completes its plan. The error lists all problems, each of them once.
    pub(crate) fn from_draft(mut draft: Draft) -> Result<Topology> {
        if draft.plan.nodes.is_empty() {
            draft.problems.push("it reads no topic".to_owned());
        }
        for &(one, other) in &draft.copartitioned {
            let sources = [draft.sources_of(one), draft.sources_of(other)].concat();
            if let Some(problem) = draft.placements.problem_of_join(&draft.plan, &sources) {
                draft.problems.push(problem);
            }
        }
        if !draft.problems.is_empty() {
            let mut seen = BTreeSet::new();
            draft.problems.retain(|problem| seen.insert(problem.clone()));
            let message = format!("invalid topology: {}", draft.problems.join("; "));
            return Err(Error::new(ErrorKind::Topology, message));
        }
        draft.plan.subtopologies = assemble::subtopologies(&draft);
        let plan = Arc::new(draft.plan);
        let formats = Arc::new(draft.formats);
        let operators = Operators(draft.operators.into());
        Ok(Topology {
            plan,
            operators,
            formats,
            probes: draft.probes.into(),
            handler: None,
            idle_after: None,
        })
    }

    /// Decides about each bad record. Without a handler, a bad record goes to the topic in
    /// `errors.dead.letter.queue.topic.name`, or stops the application if that is not set. A panic always stops it.
    ///
    /// ```
    /// # fn example(topology: klamm_streams::Topology) -> klamm_streams::Topology {
    /// use klamm_streams::{Reaction, Stage};
    ///
    /// topology.on_bad_record(|record| match record.stage() {
    ///     Stage::Deserialization => Reaction::DeadLetter,
    ///     _ => Reaction::Stop,
    /// })
    /// # }
    /// ```
    #[must_use]
    pub fn on_bad_record(self, handler: impl Fn(&BadRecord) -> Reaction + Send + Sync + 'static) -> Topology {
        Topology { handler: Some(Arc::new(handler)), ..self }
    }

    /// Lets stream time follow the clock once all inputs of the application, on all instances, have had no lag and no new
    /// records for this time. Without it, the last windows stay open until later records arrive.
    ///
    /// Stream time then is the latest time of the inputs plus the time for which they have been idle, and never ahead of the
    /// clock. Records that arrive afterwards with earlier times can be late, so results depend on when records arrive.
    ///
    /// If only some partitions are silent for this time, the operators that read them directly follow the other partitions.
    /// See [the guide](crate::guide::time).
    #[must_use]
    pub fn close_when_idle(self, after: Duration) -> Topology {
        Topology { idle_after: Some(after), ..self }
    }

    fn topic_name(&self, topic: TopicId) -> String {
        let topic = &self.plan.topics[topic.0];
        let prefix = if topic.kind == TopicKind::External { "" } else { "<application.id>-" };
        format!("{prefix}{}", topic.name)
    }
}

impl fmt::Display for Topology {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plan = &self.plan;
        for (number, subtopology) in plan.subtopologies.iter().enumerate() {
            let note = if subtopology.is_global { " (global)" } else { "" };
            writeln!(formatter, "Subtopology {number}{note}")?;
            for node in subtopology.nodes.iter().map(|node| &plan.nodes[node.0]) {
                write!(formatter, "  {}", node.name)?;
                match node.kind {
                    NodeKind::Source(topic) => write!(formatter, " reads {}", self.topic_name(topic))?,
                    NodeKind::Sink(Some(topic)) => write!(formatter, " writes {}", self.topic_name(topic))?,
                    NodeKind::Sink(None) | NodeKind::Operator => {}
                }
                for store in &node.stores {
                    write!(formatter, " [{}]", plan.stores[store.0].name)?;
                }
                for (index, next) in node.successors.iter().enumerate() {
                    let separator = if index == 0 { " ->" } else { "," };
                    write!(formatter, "{separator} {}", plan.nodes[next.0].name)?;
                }
                writeln!(formatter)?;
            }
        }
        Ok(())
    }
}

impl fmt::Debug for Topology {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}
