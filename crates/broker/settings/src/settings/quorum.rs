//! The controller quorum: voters, addresses, timeouts. Kafka: `QuorumConfig`.

use klamm_config::addresses::{Voter, parse_servers, parse_voters};

use crate::SettingsFault;
use crate::settings::values::Values;

/// The controller quorum. `controller.quorum.*`; times in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumSettings {
    /// Static voters; empty if the voters are stored in the metadata log (kraft.version 1).
    pub voters: Vec<Voter>,
    /// `host:port` pairs of `controller.quorum.bootstrap.servers`.
    pub bootstrap_servers: Vec<(String, u16)>,
    pub auto_join: bool,
    pub election_timeout_ms: i32,
    pub election_backoff_max_ms: i32,
    pub fetch_timeout_ms: i32,
    /// `klamm.quorum.founding.wait.ms`
    pub founding_wait_ms: i32,
    pub append_linger_ms: i32,
    pub request_timeout_ms: i32,
    pub retry_backoff_ms: i32,
}

impl QuorumSettings {
    pub(super) fn from_values(values: &Values) -> Result<QuorumSettings, SettingsFault> {
        Ok(QuorumSettings {
            voters: parse_voters(values.list("controller.quorum.voters"))?,
            bootstrap_servers: parse_servers(values.list("controller.quorum.bootstrap.servers"))?,
            auto_join: values.boolean("controller.quorum.auto.join.enable"),
            election_timeout_ms: values.int("controller.quorum.election.timeout.ms"),
            election_backoff_max_ms: values.int("controller.quorum.election.backoff.max.ms"),
            fetch_timeout_ms: values.int("controller.quorum.fetch.timeout.ms"),
            founding_wait_ms: values.int("klamm.quorum.founding.wait.ms"),
            append_linger_ms: values.int("controller.quorum.append.linger.ms"),
            request_timeout_ms: values.int("controller.quorum.request.timeout.ms"),
            retry_backoff_ms: values.int("controller.quorum.retry.backoff.ms"),
        })
    }
}

impl QuorumSettings {
    /// Refuses the address 0.0.0.0, to which other nodes cannot connect.
    pub(super) fn check_routable(&self) -> Result<(), SettingsFault> {
        match self.voters.iter().find(|voter| voter.host == "0.0.0.0") {
            Some(voter) => Err(SettingsFault::VoterUnroutable { host: voter.host.clone() }),
            None => Ok(()),
        }
    }
}
