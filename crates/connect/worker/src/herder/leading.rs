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
/// Maximum time between two looks at the wall clock, which may jump.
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

    async fn serve_term(&self, mut dedicated: &[NewConnector]) -> Infallible {
        let mut fault_log = RepeatedFaultLog::default();
        loop {
            if let Err(refusal) = self.do_duties(&mut dedicated).await {
                fault_log.report(format!("cannot act as the leader: {}", refusal.into_parts().1), false);
                sleep(RETRY_PAUSE).await;
                continue;
            }
            fault_log.end();
            let wait = Duration::from_millis(
                self.key_time_left_ms(&self.configs.state()).clamp(0, WAIT_MAX_MS).unsigned_abs(),
            );
            let _ = timeout(wait, self.changes.until(&|| !self.unfenced_sources().is_empty())).await;
        }
    }

    /// `dedicated` becomes empty when they are stored.
    async fn do_duties(&self, dedicated: &mut &[NewConnector]) -> Result<(), Refusal> {
        self.decide(&|configs| {
            let mut records = Vec::from_iter((self.key_time_left_ms(configs) <= 0).then(|| self.new_key()));
            for NewConnector { name, config, initial_state } in *dedicated {
                let stored = configs.connectors.get(name).map(|connector| &connector.config);
                records.extend(
                    initial_state
                        .filter(|_| stored.is_none())
                        .map(|state| ConfigRecord::Target(name.clone(), Some(state))),
                );
                records.extend(
                    (stored != Some(config))
                        .then(|| ConfigRecord::Connector(name.clone(), Some(config.clone()))),
                );
            }
            Ok(records)
        })
        .await?;
        *dedicated = &[];
        let mut result = Ok(());
        for name in self.unfenced_sources() {
            result = result.and(self.fence(&name).await);
        }
        result
    }

    /// The sources whose tasks cannot ask for their fencing, because there is no listener.
    fn unfenced_sources(&self) -> Vec<String> {
        if self.url.is_some() || !matches!(self.worker.config().exactly_once(), ExactlyOnce::Enabled) {
            return Vec::new();
        }
        let configs = self.configs.state();
        let unfenced =
            configs.connectors.iter().filter(|(name, _)| configs.producers_to_fence(name).is_some());
        unfenced
            .filter(|(_, connector)| self.is_source(&connector.config))
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// The algorithm and the size of new keys.
    fn key_kind(&self) -> (&str, usize) {
        let name = self.settings.text(&KEY_ALGORITHM);
        let (name, bytes) =
            Algorithm::named(name).map_or((name, 0), |algorithm| (algorithm.name(), algorithm.key_bytes()));
        (name, self.settings.optional_number(&KEY_BITS).map_or(bytes, |bits| (bits as usize).div_ceil(8)))
    }

    fn key_time_left_ms(&self, configs: &ConfigState) -> i64 {
        let session = configs
            .session_key
            .as_ref()
            .filter(|session| (&*session.algorithm, session.key.len()) == self.key_kind());
        match (session, self.settings.number(&KEY_LIFETIME)) {
            (None, _) => 0,
            (Some(_), 0) => i64::MAX,
            (Some(session), lifetime_ms) => {
                session.created_ms.saturating_add(lifetime_ms).saturating_sub(now_ms())
            }
        }
    }

    fn new_key(&self) -> ConfigRecord {
        let (algorithm, bytes) = self.key_kind();
        let key = std::iter::repeat_with(|| OsRng.next_u64().to_be_bytes()).flatten().take(bytes).collect();
        ConfigRecord::SessionKey(SessionKey { key, algorithm: algorithm.to_owned(), created_ms: now_ms() })
    }
}
