//! The node's users and ACLs, as the registry asks for them.

use std::net::IpAddr;
use std::sync::Arc;

use klamm_node::{Connection, ListenerRole, Node, Operation, Principal, Resource, ResourceType, Services};
use klamm_registry::Broker;
use klamm_security::sasl::{Beginning, ClientStep, Identity, Login, Progress, SaslListener, Session};

use klamm_server::OsRng;
use klamm_server::clock::Clock;

pub struct LocalBroker {
    pub node: Arc<Node>,
    pub clock: Clock,
    pub listener_name: Arc<str>,
    pub sasl: Option<Arc<SaslListener>>,
}

impl Broker for LocalBroker {
    /// Runs both sides of the exchange, so that the same code decides as on the listener.
    fn log_in(&self, login: &Login) -> Result<Identity, String> {
        let mut session = Session::new(self.sasl.clone().ok_or("no listener has SASL")?);
        // After a refusal, the first token fails.
        session.handshake(login.mechanism().name(), 1, self.clock.mono());
        let beginning = Beginning { host: "localhost", token: None, rng: &mut OsRng };
        let mut client = login.begin(beginning).map_err(|fault| fault.to_string())?;
        let mut challenge = Vec::new();
        while let ClientStep::Send(token) = client.step(&challenge).map_err(|fault| fault.to_string())? {
            match Services(&self.node)
                .authenticate(&mut session, &token, self.clock.now())
                .map_err(|fault| fault.to_string())?
            {
                Progress::Challenge(next) => challenge = next,
                Progress::Authenticated { identity, .. } => return Ok(identity),
            }
        }
        Err("the exchange has ended early".to_owned())
    }

    fn allows(
        &self,
        user: &str,
        address: IpAddr,
        operation: Operation,
        (kind, name): (ResourceType, &str),
    ) -> bool {
        let client =
            Connection::new(Principal::user(user), self.listener_name.clone(), ListenerRole::Broker, address);
        let resource = if kind == ResourceType::Cluster { Resource::Cluster } else { Resource::Topic(name) };
        Services(&self.node).allows(&client, operation, resource)
    }
}
