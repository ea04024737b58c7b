//! The properties of a connector's clients: Java's defaults, then the worker's prefixes, then the connector's overrides (Kafka:
//! `Worker.baseProducerConfigs`, `ConnectorClientConfigOverridePolicy`).

use klamm_client_core::properties::is_of_admin;
use klamm_connect_api::{Failure, Problem, Properties};

use super::clients::{Client, ClientProperties, is_security};
use super::connector::ConnectorConfig;
use super::worker_table::{BOOTSTRAP_SERVERS, OVERRIDE_ALLOWLIST, OVERRIDE_POLICY, policy_name};
use super::{refused, set};

const READ_COMMITTED: (&str, &str) = ("isolation.level", "read_committed");

/// The beginning of a client's settings in a connector's configuration.
pub fn prefix(client: Client) -> String {
    format!("{}override.", client.prefix())
}

impl ConnectorConfig<'_> {
    /// The properties of one of the connector's clients. Those of a producer have no transactional id yet.
    ///
    /// # Errors
    /// The worker's policy forbids an override.
    pub fn client(&self, client: Client, client_id: &str) -> Result<ClientProperties, Failure> {
        let forbidden = self.forbidden_overrides(client);
        if !forbidden.is_empty() {
            return Err(refused(&forbidden));
        }
        let mut properties = self.defaults(client);
        let servers = self.worker.settings.text(&BOOTSTRAP_SERVERS);
        set(&mut properties, &[(BOOTSTRAP_SERVERS.name, servers), ("client.id", client_id)]);
        properties.extend(self.worker.settings.with_prefix(client.prefix()));
        if client == Client::Consumer && self.reads_committed() {
            set(&mut properties, &[READ_COMMITTED]);
        }
        properties.extend(self.settings.with_prefix(&prefix(client)));
        let properties = ClientProperties::new(properties, self.secrets.clone());
        Ok(properties.with_transactional_id(None))
    }

    /// The overrides that the worker's policy does not allow.
    pub fn forbidden_overrides(&self, client: Client) -> Vec<Problem> {
        let policy = policy_name(self.worker.settings.text(&OVERRIDE_POLICY));
        let allowed = match policy {
            "All" => return Vec::new(),
            "Principal" => vec!["sasl.jaas.config", "sasl.mechanism", "security.protocol"],
            "Allowlist" => self.worker.settings.list(&OVERRIDE_ALLOWLIST),
            _ => Vec::new(),
        };
        let prefix = prefix(client);
        let mut problems = Vec::new();
        for name in self.settings.with_prefix(&prefix).into_keys() {
            if allowed.contains(&name.as_str()) {
                continue;
            }
            let message = format!(
                "The '{policy}' policy does not allow '{name}' to be overridden in the connector configuration."
            );
            problems.push(Problem { name: format!("{prefix}{name}"), message });
        }
        problems
    }

    /// The id of the transactions of a task.
    pub fn transactional_id(&self, task: u32) -> String {
        format!("{}-{}-{task}", self.worker.group_id(), self.name())
    }

    fn reads_committed(&self) -> bool {
        self.plugins.extensions(self.class.name).is_some_and(|extensions| extensions.reads_committed)
    }

    /// The properties of a client before any prefix or override. Except for `isolation.level`, they are Java's.
    fn defaults(&self, client: Client) -> Properties {
        let mut properties = Properties::new();
        match client {
            Client::Producer => set(
                &mut properties,
                &[
                    ("enable.idempotence", "false"),
                    ("acks", "all"),
                    ("max.in.flight.requests.per.connection", "1"),
                    ("delivery.timeout.ms", "2147483647"),
                ],
            ),
            Client::Consumer => set(
                &mut properties,
                &[
                    ("group.id", &format!("connect-{}", self.name())),
                    ("enable.auto.commit", "false"),
                    ("auto.offset.reset", "earliest"),
                    // Java's default would write aborted records. The worker cannot know which topics have
                    // transactions, and for the others both levels are the same.
                    READ_COMMITTED,
                ],
            ),
            // As in Java, only this client inherits the worker's own login.
            Client::Admin => {
                properties.clone_from(self.worker.properties());
                properties.retain(|name, _| is_security(name) || is_of_admin(name));
            }
        }
        properties
    }
}
