//! The state that the parts of a herder share, and how its leader writes. No borrow or lock lasts across an
//! `await`.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use klamm_base::Mono;
use klamm_base::percent::encode_segment;
use klamm_connect_api::{Properties, Settings};
use klamm_connect_runtime::{ConnectorType, Mode, Worker, connector_type};
use klamm_http::{Method, Status};
use klamm_transport::TlsConnector;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::action_runs::Actions;
use super::roster::Roster;
use crate::changes::Changes;
use crate::configs::{ConfigRecord, ConfigState, ConfigStore};
use crate::group::{Assignor, Leader, Membership};
use crate::options::LogLevels;
use crate::peers::{self, Call};
use crate::refusal::Refusal;
use crate::settings::{CLIENT_ID, HEARTBEAT_INTERVAL, SESSION_TIMEOUT, SIGNATURE_ALGORITHM};
use crate::signature::{ALGORITHM_FIELD, Algorithm, SIGNATURE_FIELD};
use crate::statuses::StatusStore;

/// The version of Kafka Connect that the worker and its plug-ins report.
pub const VERSION: &str = "4.4.0";

/// Returns the records of a change, from the current state of the config topic.
pub type Decision<'a> = &'a dyn Fn(&ConfigState) -> Result<Vec<ConfigRecord>, Refusal>;

/// What a herder gets at the worker's start. [`Herder`] dereferences to it, so these fields are used like its
/// own.
pub struct Parts {
    pub settings: Settings,
    pub worker: Worker,
    pub configs: ConfigStore,
    pub statuses: StatusStore,
    pub changes: Changes,
    pub log_levels: Rc<dyn LogLevels>,
    /// `host:port`, as statuses show it.
    pub worker_id: String,
    /// The advertised URL, with a `/` at its end as in Java. `None` without a listener.
    pub url: Option<String>,
    /// For requests to other workers.
    pub tls: Option<TlsConnector>,
}

pub struct Herder {
    parts: Parts,
    started: Instant,
    pub membership: RefCell<Membership>,
    pub(super) assignor: RefCell<Assignor>,
    pub(super) roster: RefCell<Roster>,
    pub(super) actions: Actions,
    pub(super) is_stopping: Cell<bool>,
    /// Held from a decision until its records are read back, so that the next decision sees them.
    pub(super) writing: Mutex<()>,
    /// A lock for each connector whose producers are being fenced.
    pub(super) fencings: RefCell<BTreeMap<String, Rc<Mutex<()>>>>,
}

impl std::ops::Deref for Herder {
    type Target = Parts;

    fn deref(&self) -> &Parts {
        &self.parts
    }
}

impl Herder {
    pub fn new(parts: Parts) -> Herder {
        Herder {
            membership: RefCell::new(Membership::new(
                parts.settings.number(&SESSION_TIMEOUT),
                parts.settings.number(&HEARTBEAT_INTERVAL),
            )),
            parts,
            started: Instant::now(),
            assignor: RefCell::default(),
            roster: RefCell::default(),
            actions: Actions::default(),
            is_stopping: Cell::default(),
            writing: Mutex::default(),
            fencings: RefCell::default(),
        }
    }

    pub fn is_standalone(&self) -> bool {
        matches!(self.worker.config().mode(), Mode::Standalone)
    }

    pub fn leader(&self) -> Leader {
        self.membership.borrow().leader()
    }

    /// Whether this worker knows of no reason for a rebalance.
    pub fn is_stable(&self) -> bool {
        self.membership.borrow().is_stable(&self.configs.state(), self.now())
    }

    /// The configuration of a connector, with its placeholders.
    pub fn config_of(&self, name: &str) -> Result<Properties, Refusal> {
        let config = self.configs.state().connectors.get(name).map(|connector| connector.config.clone());
        config.ok_or_else(|| Refusal::no_connector(name))
    }

    pub(super) fn is_source(&self, config: &Properties) -> bool {
        matches!(connector_type(self.worker.plugins(), config), Some(ConnectorType::Source))
    }

    pub(super) fn now(&self) -> Mono {
        Mono(self.started.elapsed().as_micros() as u64)
    }

    pub(super) fn client_id(&self) -> String {
        match self.settings.text(&CLIENT_ID) {
            "" => format!("connect-{}", self.worker_id),
            client_id => client_id.to_owned(),
        }
    }

    /// See [`Roster::has_nothing_to_stop`].
    pub(super) fn has_nothing_to_stop(&self) -> bool {
        let roster = self.roster.borrow();
        let configs = self.configs.state();
        let membership = self.membership.borrow();
        roster.has_nothing_to_stop(&configs, membership.assignment.as_ref())
    }

    /// Waits until the group is stable, and the jobs here that must stop have stopped.
    pub(super) async fn wait_until_settled(&self) {
        self.changes.until(&|| self.is_stable() && self.has_nothing_to_stop()).await;
    }

    /// Waits until the leader is known, and refuses if it is another worker.
    pub(super) async fn ensure_leader(&self) -> Result<(), Refusal> {
        self.changes.until(&|| self.leader() != Leader::Unknown).await;
        match self.leader() {
            Leader::Remote(url) => Err(Refusal::Elsewhere(url)),
            Leader::Local | Leader::Unknown => Ok(()),
        }
    }

    /// Runs `work`, but cancels it as soon as the leader is another one than `leader`, or is unknown.
    pub(super) async fn while_led_by<T>(
        &self,
        leader: Leader,
        work: impl Future<Output = T>,
    ) -> Result<T, Refusal> {
        let has_changed = || self.leader() != leader;
        tokio::select! {
            biased;
            () = self.changes.until(&has_changed) => Err(Refusal::conflict("Cannot complete request because the leader has changed")),
            result = work => Ok(result),
        }
    }

    /// Changes the config topic as the leader: reads it to its end, lets `decision` choose the records,
    /// writes them, and reads them back.
    pub(super) async fn decide(&self, decision: Decision<'_>) -> Result<(), Refusal> {
        let _writing = self.writing.lock().await;
        self.ensure_leader().await?;
        self.configs.claim(self.worker.config(), &self.client_id()).await?;
        self.configs.refresh().await?;
        // The group may have rebalanced while the steps above have waited.
        if self.leader() != Leader::Local {
            return Err(Refusal::conflict(
                "Cannot complete request because this worker is no longer the leader",
            ));
        }
        let records = decision(&self.configs.state())?;
        if !records.is_empty() {
            self.configs.write_as_leader(records).await?;
        }
        Ok(())
    }

    /// Sends a signed request for `/connectors/{connector}/{resource}` to the leader, and reads what it has
    /// written.
    pub(super) async fn ask_leader(
        &self,
        leader: &str,
        method: Method,
        connector: &str,
        resource: &str,
        body: String,
    ) -> Result<(), Refusal> {
        let target = format!("connectors/{}/{resource}", encode_segment(connector));
        match self.send_signed(leader, method, target.clone(), body.clone()).await {
            // The leader may just have written another key.
            Err(Refusal::Error(Status::Forbidden, _)) => {
                self.configs.refresh().await?;
                self.send_signed(leader, method, target, body).await
            }
            result => result,
        }
    }

    async fn send_signed(
        &self,
        leader: &str,
        method: Method,
        target: String,
        body: String,
    ) -> Result<(), Refusal> {
        let algorithm = Algorithm::named(self.settings.text(&SIGNATURE_ALGORITHM));
        let session = self.configs.state().session_key.clone();
        let (Some(algorithm), Some(session)) = (algorithm, session) else {
            return Err(Refusal::failed("the leader has not written a session key yet"));
        };
        let fields = vec![
            (SIGNATURE_FIELD, algorithm.sign(&session.key, body.as_bytes())),
            (ALGORITHM_FIELD, algorithm.name().to_owned()),
        ];
        let call = Call { method, target, fields, body: body.into() };
        // A frozen leader never responds. So the request ends with its term, and can be repeated with its
        // successor.
        let request = peers::call(leader, call, self.tls.as_ref());
        let outcome = self.while_led_by(Leader::Remote(leader.to_owned()), request).await?;
        let response = outcome.map_err(|unanswered| unanswered.refusal)?;
        if response.status.code() >= 300 {
            let error: serde_json::Value = serde_json::from_slice(&response.body).unwrap_or_default();
            let message = error["message"].as_str().unwrap_or(response.status.line());
            return Err(Refusal::Error(
                response.status,
                format!("the leader {leader} has refused: {message}"),
            ));
        }
        Ok(self.configs.refresh().await?)
    }
}
