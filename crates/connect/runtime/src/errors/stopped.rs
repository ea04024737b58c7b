//! Keeps a lasting failure of one topic from stopping the other topics of its task.
//!
//! | A session ends | Next |
//! |---|---|
//! | with a failure that was blamed on a running topic | FAILED; a new session at once, without the blamed topics |
//! | otherwise | the attempt ends; the next one tries all topics again |
//!
//! The plug-in is opened again, because its state after a failure is unknown. A stopped topic keeps its offsets.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_connect_api::{Failure, FailureKind};

use crate::event::State;
use crate::instance::Instance;

/// Maximum number of topics in a trace, which must fit into a record of the status topic.
const SHOWN_MAX: usize = 10;

type Causes = BTreeMap<Arc<str>, Failure>;

/// The topics that one attempt of a task has given up.
#[derive(Default)]
pub struct StoppedTopics {
    /// Those that have failed in the current session, with their last failures.
    blamed: RefCell<Causes>,
    stopped: RefCell<Causes>,
}

impl StoppedTopics {
    /// Notes that a failure concerns only this topic. A transient one restarts the whole task instead.
    pub fn blame(&self, topic: &Arc<str>, failure: &Failure) {
        if failure.kind != FailureKind::Transient && !self.contains(topic) {
            self.blamed.borrow_mut().insert(topic.clone(), failure.clone());
        }
    }

    pub fn contains(&self, topic: &str) -> bool {
        self.stopped.borrow().contains_key(topic)
    }

    pub fn names(&self) -> Vec<Arc<str>> {
        self.stopped.borrow().keys().cloned().collect()
    }

    /// Takes the failure that has ended a session. Returns `Ok` if another session follows.
    ///
    /// # Errors
    /// The same failure, if it concerns the whole task.
    pub fn isolate(&self, instance: &Instance, failure: Failure) -> Result<(), Failure> {
        if instance.command().is_stop() || !self.stop_blamed(&failure) {
            return Err(failure);
        }
        self.report_working(instance);
        Ok(())
    }

    /// Reports RUNNING, or FAILED if a topic is stopped. Alerts and `restart?onlyFailed=true` know only that state.
    pub fn report_working(&self, instance: &Instance) {
        match self.trace() {
            Some(trace) => instance.report(State::Failed, Some(&trace)),
            None => instance.report(State::Running, None),
        }
    }

    fn stop_blamed(&self, failure: &Failure) -> bool {
        let mut blamed = self.blamed.take();
        let is_blamed = blamed.values().any(|cause| cause == failure);
        if is_blamed {
            self.stopped.borrow_mut().append(&mut blamed);
        }
        is_blamed
    }

    fn trace(&self) -> Option<String> {
        let stopped = self.stopped.borrow();
        let summary = match stopped.len() {
            0 => return None,
            1 => "This topic waits".to_owned(),
            count => format!("{count} topics wait"),
        };
        let causes: Vec<&str> =
            stopped.values().take(SHOWN_MAX).map(|cause| cause.message.as_str()).collect();
        Some(format!(
            "{}. {summary} for a restart of the task, and its other topics go on",
            causes.join(". Also ")
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_is_stopped_once_and_only_for_its_own_lasting_failure() {
        let topics = StoppedTopics::default();
        let ends_with = |blamed: &Failure, last: &Failure| {
            topics.blame(&Arc::from("t"), blamed);
            topics.stop_blamed(last)
        };
        let (bad, outage) = (Failure::fatal("t is bad"), Failure::transient("down"));
        assert!(!ends_with(&outage, &outage));
        assert!(!ends_with(&bad, &Failure::fatal("another cause")));
        assert_eq!(topics.trace(), None);
        assert!(ends_with(&bad, &bad));
        assert!(topics.trace().unwrap().starts_with("t is bad. This topic waits"));
        assert!(!ends_with(&bad, &bad), "the sessions would never end");
    }
}
