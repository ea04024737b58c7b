//! What a leader does without being asked: it fences its predecessor, renews the session key, and
//! stores MirrorMaker's connectors.

use std::convert::Infallible;
use std::time::Duration;

use klamm_base::rng::Rng;
use klamm_client_core::runtime::{RepeatedFaultLog, now_ms};
use klamm_client_core::security::OsRng;
use klamm_connect_runtime::ExactlyOnce;
use tokio::time::{sleep, timeout};

use super::shared::Herder;
use crate::configs::{ConfigRecord, ConfigState, SessionKey};
use crate::group::Leader;
use crate::options::NewConnector;
use crate::refusal::Refusal;
use crate::settings::{KEY_ALGORITHM, KEY_BITS, KEY_LIFETIME};
use crate::signature::Algorithm;

const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// Maximum time between two checks of the session key's age. It is measured with the wall clock, which may
/// jump.
const WAIT_MAX_MS: i64 = 600_000;

impl Herder {
    pub(super) async fn lead_when_elected(&self, dedicated: &[NewConnector]) -> Infallible {
        let is_leader = || self.leader() == Leader::Local;
        let is_no_leader = || self.leader() != Leader::Local;
        loop {
            self.changes.until(&is_leader).await;
            tokio::select! {
                never = self.serve_term(dedicated) => match never {},
                () = self.changes.until(&is_no_leader) => self.configs.release(),
            }
        }
    }

    /// Runs while this worker leads. It repeats its duties when the session key expires, or a source needs
    /// fencing.
    async fn serve_term(&self, mut dedicated: &[NewConnector]) -> Infallible {
        let mut fault_log = RepeatedFaultLog::default();
        loop {
            if let Err(refusal) = self.do_duties(&mut dedicated).await {
                let is_permanent = false;
                fault_log
                    .report(format!("cannot act as the leader: {}", refusal.into_message()), is_permanent);
                sleep(RETRY_PAUSE).await;
                continue;
            }
            fault_log.end();
            let key_time_left_ms = self.key_time_left_ms(&self.configs.state());
            let wait = Duration::from_millis(key_time_left_ms.clamp(0, WAIT_MAX_MS).unsigned_abs());
            let _ = timeout(wait, self.changes.until(&|| !self.unfenced_sources().is_empty())).await;
        }
    }

    /// `dedicated` becomes empty when its connectors are stored, so that this happens only once in a term.
    async fn do_duties(&self, dedicated: &mut &[NewConnector]) -> Result<(), Refusal> {
        let connectors: &[NewConnector] = dedicated;
        // With exactly-once support, `decide` fences the previous leader even if there are no records.
        self.decide(&|configs| Ok(self.due_records(configs, connectors))).await?;
        *dedicated = &[];
        // A failure does not keep the other sources from being fenced. The first one is returned.
        let mut result = Ok(());
        for name in self.unfenced_sources() {
            let fenced = self.fence(&name).await;
            result = result.and(fenced);
        }
        result
    }

    /// A new session key if one is due, and the connectors whose configuration differs from the stored one.
    fn due_records(&self, configs: &ConfigState, dedicated: &[NewConnector]) -> Vec<ConfigRecord> {
        let mut records = Vec::new();
        if self.key_time_left_ms(configs) <= 0 {
            records.push(self.new_key());
        }
        for NewConnector { name, config, initial_state } in dedicated {
            let stored = configs.connectors.get(name).map(|connector| &connector.config);
            if stored.is_none() && initial_state.is_some() {
                records.push(ConfigRecord::Target(name.clone(), *initial_state));
            }
            if stored != Some(config) {
                records.push(ConfigRecord::Connector(name.clone(), Some(config.clone())));
            }
        }
        records
    }

    /// The sources whose tasks cannot ask for their fencing, because there is no listener.
    fn unfenced_sources(&self) -> Vec<String> {
        let is_exactly_once = matches!(self.worker.config().exactly_once(), ExactlyOnce::Enabled);
        if self.url.is_some() || !is_exactly_once {
            return Vec::new();
        }
        let configs = self.configs.state();
        let mut names = Vec::new();
        for (name, connector) in &configs.connectors {
            if configs.producers_to_fence(name).is_some() && self.is_source(&connector.config) {
                names.push(name.clone());
            }
        }
        names
    }

    /// The name of the algorithm of new keys, and their size in bytes.
    fn key_kind(&self) -> (&str, usize) {
        let configured = self.settings.text(&KEY_ALGORITHM);
        let (name, default_bytes) = match Algorithm::named(configured) {
            Some(algorithm) => (algorithm.name(), algorithm.key_bytes()),
            None => (configured, 0),
        };
        let bytes = match self.settings.optional_number(&KEY_BITS) {
            Some(bits) => (bits as usize).div_ceil(8),
            None => default_bytes,
        };
        (name, bytes)
    }

    /// The time until the session key must be replaced. It is 0 if there is no key, or the settings ask for
    /// another kind.
    fn key_time_left_ms(&self, configs: &ConfigState) -> i64 {
        let Some(session) = &configs.session_key else { return 0 };
        let (algorithm, bytes) = self.key_kind();
        if session.algorithm != algorithm || session.key.len() != bytes {
            return 0;
        }
        let lifetime_ms = self.settings.number(&KEY_LIFETIME);
        let never_expires = lifetime_ms == 0;
        if never_expires {
            return i64::MAX;
        }
        session.created_ms.saturating_add(lifetime_ms).saturating_sub(now_ms())
    }

    fn new_key(&self) -> ConfigRecord {
        let (algorithm, bytes) = self.key_kind();
        let key = std::iter::repeat_with(|| OsRng.next_u64().to_be_bytes()).flatten().take(bytes).collect();
        ConfigRecord::SessionKey(SessionKey { key, algorithm: algorithm.to_owned(), created_ms: now_ms() })
    }
}
