//! What the worker tells a connector or a task, and what these report.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use klamm_base::lock::Mutex;
use klamm_connect_api::plugin::Messages;
use klamm_connect_api::{Failure, Properties, Warnings};
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::watch;
use tokio::time::Instant;

use super::counters::Counters;
use crate::config::classes::ConnectorType;
use crate::config::secrets::Secrets;
use crate::event::{Event, State, Target, TaskId};
use crate::warnings::{shown, shown_progress};

/// The last part of a lease, in which tasks commit often. An idle sink needs a second to notice it.
const LEASE_END: Duration = Duration::from_secs(2);
const LEASE_END_COMMIT_INTERVAL: Duration = Duration::from_millis(100);
/// Time between two checks whether a lease was renewed.
const RENEWAL_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// What an instance has to do. It never goes back from stopping to running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Command {
    Run(Target),
    /// The instance finishes its work and ends. At `overdue_at` it gives up the work, so that time is left
    /// for closing the plug-in.
    Stop {
        overdue_at: Instant,
    },
    /// The instance ends at once, and must not write or commit any more.
    Abandon,
}

impl Command {
    pub const STARTED: Command = Command::Run(Target::Started);

    /// Whether the instance has to end, by stopping or by being abandoned.
    pub fn is_stop(self) -> bool {
        !matches!(self, Command::Run(_))
    }
}

/// The time until which no other worker can get the jobs of this one; `None` is no limit.
pub type Lease = Arc<Mutex<Option<Instant>>>;

/// A connector or a task. The worker sets its command, and its thread reports its state.
pub struct Instance {
    pub connector: String,
    pub task: Option<u32>,
    /// `None` if the class is unknown.
    pub kind: Option<ConnectorType>,
    pub counters: Counters,
    pub lease: Lease,
    /// Its messages are shown in the status, and are kept after a transient failure.
    pub progress: Messages,
    warnings: Warnings,
    command: watch::Sender<Command>,
    has_ended: watch::Sender<bool>,
    reports: Arc<Mutex<Reports>>,
}

struct Reports {
    /// `None` after the last event, so that nothing more is sent.
    events: Option<UnboundedSender<Event>>,
    state: State,
    trace: Option<String>,
    /// The topics that the task has already reported.
    topics: BTreeSet<String>,
    secrets: Arc<Secrets>,
}

impl Instance {
    pub fn new(
        connector: &str,
        task: Option<u32>,
        kind: Option<ConnectorType>,
        target: Target,
        events: UnboundedSender<Event>,
    ) -> Instance {
        let reports = Arc::new(Mutex::new(Reports {
            events: Some(events),
            state: State::Unassigned,
            trace: None,
            topics: BTreeSet::default(),
            secrets: Arc::default(),
        }));
        Instance {
            connector: connector.to_owned(),
            task,
            kind,
            counters: Counters::default(),
            lease: Lease::default(),
            progress: reported_progress(connector.to_owned(), task, reports.clone()),
            command: watch::Sender::new(Command::Run(target)),
            has_ended: watch::Sender::new(false),
            warnings: reported_warnings(connector.to_owned(), task, reports.clone()),
            reports,
        }
    }

    pub fn id(&self) -> Option<TaskId> {
        self.task.map(|task| TaskId { connector: self.connector.clone(), task })
    }

    pub fn command(&self) -> Command {
        *self.command.borrow()
    }

    pub fn set_target(&self, target: Target) {
        self.command_unless_stopping(Command::Run(target));
    }

    /// Tells the instance to end within `grace`. The last fifth of that time is for closing the plug-in.
    pub fn stop(&self, grace: Duration) {
        self.command_unless_stopping(Command::Stop { overdue_at: Instant::now() + grace.mul_f64(0.8) });
    }

    fn command_unless_stopping(&self, next: Command) {
        self.command.send_modify(|command| {
            if !command.is_stop() {
                *command = next;
            }
        });
    }

    /// Forbids all further writes of the instance, and ends its events.
    pub fn abandon(&self) {
        self.command.send_replace(Command::Abandon);
        self.reports.lock().events = None;
    }

    /// A task calls this before each write that another thread performs: after the process was frozen, the
    /// task may run before the herder has abandoned it.
    ///
    /// # Errors
    /// The instance is abandoned, or the worker's lease is over.
    pub fn check_not_abandoned(&self) -> Result<(), Failure> {
        match self.command() {
            Command::Abandon => Err(Failure::fatal("the task was abandoned")),
            _ if self.lease.lock().is_some_and(|end| end <= Instant::now()) => Err(Failure::transient(
                "the worker's session has run out, so another worker may have the task",
            )),
            _ => Ok(()),
        }
    }

    /// Never returns if the instance is abandoned, so that its thread drops its work without another call of
    /// the plug-in. After the end of the lease, it waits until the herder has abandoned the instance or
    /// renewed the lease.
    pub async fn halt_if_abandoned(&self) {
        while self.check_not_abandoned().is_err() {
            tokio::time::sleep(RENEWAL_CHECK_INTERVAL).await;
        }
    }

    /// Shortens the time between commits near the end of the lease, because an abandoned task cannot commit.
    pub fn commit_interval(&self, configured: Duration) -> Duration {
        let is_ending = self.lease.lock().is_some_and(|end| end <= Instant::now() + LEASE_END);
        if is_ending { configured.min(LEASE_END_COMMIT_INTERVAL) } else { configured }
    }

    /// Waits until the command meets a condition, and returns it. The current command counts too.
    pub async fn until(&self, is_wanted: impl Fn(Command) -> bool) -> Command {
        let mut commands = self.command.subscribe();
        match commands.wait_for(|command| is_wanted(*command)).await {
            Ok(command) => *command,
            Err(_) => Command::Abandon,
        }
    }

    /// Waits until the instance should have stopped, and returns the failure that ends its work then.
    pub async fn overdue(&self) -> Failure {
        if let Command::Stop { overdue_at } = self.until(Command::is_stop).await {
            tokio::time::sleep_until(overdue_at).await;
        }
        Failure::fatal("it has not finished its work within task.shutdown.graceful.timeout.ms")
    }

    /// Reports the state of a pause, and waits for its end. Returns false if the instance has to end instead.
    pub async fn wait_until_started(&self) -> bool {
        loop {
            let command = self.command();
            match command {
                Command::Run(Target::Started) => return true,
                Command::Run(Target::Stopped) if self.task.is_none() => self.report(State::Stopped, None),
                Command::Run(_) => self.report(State::Paused, None),
                Command::Stop { .. } | Command::Abandon => return false,
            }
            self.until(|next| next != command).await;
        }
    }

    pub fn note_end(&self) {
        self.has_ended.send_replace(true);
    }

    /// Waits for the end of its thread.
    pub async fn ended(&self) {
        // The sender is a field, so the channel stays open.
        let _ = self.has_ended.subscribe().wait_for(|has_ended| *has_ended).await;
    }

    pub fn set_secrets(&self, secrets: Arc<Secrets>) {
        self.reports.lock().secrets = secrets;
    }

    pub fn hide(&self, message: &str) -> String {
        let secrets = self.reports.lock().secrets.clone();
        secrets.hide(message)
    }

    pub fn warn(&self, message: &str) {
        tracing::warn!("{self}: {}", self.hide(message));
    }

    /// Its warnings are logged and shown in the status, and are kept after a transient failure.
    pub fn warnings(&self) -> Warnings {
        self.warnings.clone()
    }

    pub fn state(&self) -> State {
        self.reports.lock().state
    }

    /// Logs and sends a state, unless it repeats the previous one. [`State::Unassigned`] is the last event.
    pub fn report(&self, state: State, trace: Option<&str>) {
        let trace = trace.map(|trace| self.hide(trace));
        let reports = &mut *self.reports.lock();
        let has_changed = state != reports.state || trace != reports.trace;
        let is_last = state == State::Unassigned;
        if !has_changed && !is_last {
            return;
        }
        let Some(events) = &reports.events else { return };
        match (state, &trace) {
            (State::Failed, Some(trace)) => tracing::error!("{self} has failed: {trace}"),
            (_, Some(trace)) => tracing::warn!("{self} restarts after a pause: {trace}"),
            (_, None) => tracing::info!("{self} is {}", state.name()),
        }
        reports.state = state;
        reports.trace = trace.clone();
        let event = match self.id() {
            Some(id) => Event::Task { id, state, trace },
            None => Event::Connector { name: self.connector.clone(), state, trace },
        };
        // Without a receiver, the worker is ending.
        let _ = events.send(event);
        if is_last {
            reports.events = None;
        }
    }

    pub fn report_tasks(&self, configs: Vec<Properties>) {
        if let Some(events) = &self.reports.lock().events {
            let _ = events.send(Event::TaskConfigs { connector: self.connector.clone(), configs });
        }
    }

    /// Reports a topic that the task uses, unless it has done so before.
    pub fn report_topic(&self, topic: &str) {
        let reports = &mut *self.reports.lock();
        if reports.topics.contains(topic) {
            return;
        }
        let Some(events) = &reports.events else { return };
        let Some(id) = self.id() else { return };
        reports.topics.insert(topic.to_owned());
        let _ = events.send(Event::TopicUsed { id, topic: topic.to_owned() });
    }

    pub fn forget_topics(&self) {
        self.reports.lock().topics = BTreeSet::default();
    }
}

impl fmt::Display for Instance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&label(&self.connector, self.task))
    }
}

fn label(connector: &str, task: Option<u32>) -> String {
    match task {
        Some(task) => format!("task {connector}-{task}"),
        None => format!("connector {connector}"),
    }
}

/// Warnings that are logged when they are new.
fn reported_warnings(connector: String, task: Option<u32>, reports: Arc<Mutex<Reports>>) -> Warnings {
    reported(reports, move |all, new, secrets| {
        if let Some(message) = new {
            tracing::warn!("{}: {}", label(&connector, task), secrets.hide(message));
        }
        Event::Warnings { connector: connector.clone(), task, warnings: shown(all, secrets) }
    })
}

fn reported_progress(connector: String, task: Option<u32>, reports: Arc<Mutex<Reports>>) -> Messages {
    reported(reports, move |all, _, secrets| Event::Progress {
        connector: connector.clone(),
        task,
        progress: shown_progress(all, secrets),
    })
}

/// Messages that are sent as an event after each change. `to_event` gets all of them, and the one whose key is new.
fn reported(
    reports: Arc<Mutex<Reports>>,
    to_event: impl Fn(&[String], Option<&str>, &Secrets) -> Event + Send + Sync + 'static,
) -> Messages {
    let unreported = Messages::default();
    let current = unreported.clone();
    unreported.with_listener(move |new| {
        // The messages are read under this lock, so that the last event has the latest ones.
        let reports = reports.lock();
        let event = to_event(&current.all(), new, &reports.secrets);
        if let Some(events) = &reports.events {
            let _ = events.send(event);
        }
    })
}
