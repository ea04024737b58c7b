//! What a program passes to a worker.

use std::cell::OnceCell;
use std::path::PathBuf;
use std::rc::Rc;

use klamm_audit::Audit;
use klamm_connect_api::{LocalFuture, Plugins, Properties};
pub use klamm_connect_runtime::Target as TargetState;
use klamm_http::{Request, Response};

/// Everything that a worker needs. Several workers may run in one process.
pub struct Options {
    pub mode: Mode,
    /// The worker's file, with unresolved placeholders. Names that begin with `klamm.connect.access.` are
    /// left to the program.
    pub properties: Properties,
    pub plugins: Plugins,
    /// The folders in which connectors may read and write data, unless the properties name others.
    pub file_folders: Vec<PathBuf>,
    pub log_levels: Rc<dyn LogLevels>,
    /// Without it, every client has all rights.
    pub access: Option<Rc<dyn Access>>,
    pub audit: Audit,
    /// Called once, when the listeners are bound and the worker is ready. The URL has no `/` at its end; it
    /// is `None` for a worker without a listener.
    pub on_ready: Box<dyn FnOnce(Option<String>)>,
}

/// Where a worker keeps its connectors.
pub enum Mode {
    /// In memory. The worker creates these connectors at its start. It does not start if one of them is
    /// invalid.
    Standalone(Vec<NewConnector>),
    /// In the topics that it shares with the other workers of its group.
    Distributed,
    /// Like [`Mode::Distributed`], for MirrorMaker: the leader stores each of `connectors` whose
    /// configuration differs from the stored one. There is no listener, so the leader runs all connectors,
    /// and the group shares their tasks.
    Dedicated { connectors: Vec<NewConnector>, api: LocalApi },
}

/// The REST API of a worker without a listener, for its program. The worker fills it when it starts.
pub type LocalApi = Rc<OnceCell<Box<dyn Fn(Request) -> LocalFuture<'static, Response>>>>;

/// A connector to create.
#[derive(Clone, PartialEq, Eq)]
pub struct NewConnector {
    pub name: String,
    pub config: Properties,
    pub initial_state: Option<TargetState>,
}

/// A connector in a config topic.
pub struct StoredConnector {
    pub name: String,
    /// Its placeholders are not resolved.
    pub config: Properties,
    pub target_state: TargetState,
}

/// The level of a logger.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggerLevel {
    pub name: String,
    /// One of `OFF`, `FATAL`, `ERROR`, `WARN`, `INFO`, `DEBUG`, `TRACE` and `ALL`.
    pub level: String,
    /// When it was last set while the worker was running, in milliseconds since 1970.
    pub last_modified: Option<i64>,
}

/// The log levels of the process, for `/admin/loggers`.
pub trait LogLevels {
    /// All loggers, including `root`.
    fn list(&self) -> Vec<LoggerLevel>;

    /// `None` if no logger has this name.
    fn get(&self, name: &str) -> Option<LoggerLevel> {
        self.list().into_iter().find(|logger| logger.name == name)
    }

    /// Sets the level of a logger and of those below it, and returns the names of those that change.
    /// `level` is as in [`LoggerLevel::level`].
    fn set(&self, name: &str, level: &str) -> Vec<String>;
}

/// What the client of a request may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rights {
    Full,
    /// Only GET and HEAD, and passwords are masked.
    ReadOnly,
}

/// A client that has logged in.
pub struct Caller {
    pub user: String,
    /// The error is the response to a user without any right.
    pub rights: Result<Rights, Response>,
}

/// Decides who may use the REST API. It is not asked about `/health`, nor about the requests between workers,
/// which are signed.
pub trait Access {
    /// # Errors
    /// The response that refuses the request.
    fn check<'a>(&'a self, request: &'a Request) -> LocalFuture<'a, Result<Caller, Response>>;
}
