//! What sources and sinks have in common (Kafka: `Connector`, `Task`).

use super::action::Action;
use super::context::Context;
use crate::failure::Failure;
use crate::offsets::SourceOffset;
use crate::settings::{Problem, Properties, Setting, Settings};

/// A connector. A value of the type is one of its tasks.
///
/// Each task has a thread of its own with a tokio runtime and a `LocalSet`. So its futures need not be `Send`, and a panic or a
/// blocking call affects no other task. A future may be dropped at any `await` when its task stops or fails; then only
/// [`Connector::close`] follows.
#[expect(async_fn_in_trait, reason = "the futures stay on one thread")]
pub trait Connector: Sized + 'static {
    /// The settings of this connector. The worker defines those that all connectors have, such as
    /// `transforms`, and `topics` for sinks.
    const SETTINGS: &'static [Setting];

    /// Checks rules that concern several settings, without I/O.
    fn check(_settings: &Settings) -> Vec<Problem> {
        Vec::new()
    }

    /// What users must know about settings that have passed [`Connector::check`], without I/O. Validation and the
    /// connector's status show it.
    fn warnings(_settings: &Settings) -> Vec<Problem> {
        Vec::new()
    }

    /// Checks the settings against the other system, for instance by logging in, before a configuration is stored.
    async fn probe(_settings: &Settings, _context: &Context) -> Vec<Problem> {
        Vec::new()
    }

    /// Called before a user's changes of the offsets are stored, while the connector is stopped. A sink's partitions have the
    /// fields `kafka_topic` and `kafka_partition`, and its offsets `kafka_offset`.
    ///
    /// Returns whether the connector has checked them, and changed any offsets that it keeps elsewhere.
    async fn alter_offsets(
        _settings: &Settings,
        _context: &Context,
        _changes: &[SourceOffset],
    ) -> Result<bool, Failure> {
        Ok(false)
    }

    /// Does what a user has asked for, and returns the result. It runs on a thread of its own on any worker, while
    /// the tasks run. It has no time limit, and is dropped when no client waits for its result any more.
    async fn act(
        action: &Action,
        _settings: &Settings,
        _context: &Context,
    ) -> Result<serde_json::Value, Failure> {
        Err(action.unknown())
    }

    /// Starts a task. The settings are those of the connector, with the additions of [`Tasks::set`].
    async fn open(settings: &Settings, context: &Context) -> Result<Self, Failure>;

    /// Ends a task, also after a failure. Offsets are committed before this call.
    async fn close(self) {}
}

/// Receives the tasks that a connector wants.
pub struct Tasks {
    max: usize,
    receiver: Box<dyn Fn(Vec<Properties>)>,
}

impl Tasks {
    pub fn new(max: usize, receiver: Box<dyn Fn(Vec<Properties>)>) -> Tasks {
        Tasks { max, receiver }
    }

    /// The value of `tasks.max`.
    pub fn max(&self) -> usize {
        self.max
    }

    /// Sets the tasks, each with the properties that it has in addition to the connector's. These are stored in a topic, so they
    /// must not contain secrets. Tasks are restarted only if something has changed.
    pub fn set(&self, additions: Vec<Properties>) {
        (self.receiver)(additions);
    }
}
