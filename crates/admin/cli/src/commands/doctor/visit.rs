//! The steps of a client to one address: name, port, TLS, Kafka's protocol, SASL, metadata.

use std::net::SocketAddr;
use std::time::Duration;

use klamm_client_core::fault::{TlsRefusal, tls_refusal};
use klamm_client_core::security::{TlsConnector, TlsOptions};
use klamm_client_core::{
    Address, AuthenticationFault, ClientFault, Connection, ConnectionOptions, ErrorCode, Security,
};
use klamm_wire::{ApiKey, MetadataResponse};

use super::check::Check;
use super::greeting::{Greeting, Probe};
use super::{network, requests};
use crate::client::Target;

pub const PROTOCOL: &str = "protocol";
const TLS: &str = "TLS";
const SASL: &str = "SASL";
const USE_BROKER_PORT: &str = "Use the port of a broker's listener, which is usually 9092.";

pub struct Client {
    pub bootstrap: Vec<Address>,
    pub security: Security,
    options: ConnectionOptions,
    /// The connector for probes inside of TLS.
    tls: Option<TlsConnector>,
    limit: Duration,
}

/// The checks end with the first that has failed.
#[derive(Default)]
pub struct Visit {
    pub checks: Vec<Check>,
    pub sockets: Vec<SocketAddr>,
    pub entrance: Option<Entrance>,
}

/// A broker that has responded.
pub struct Entrance {
    pub connection: Connection,
    pub socket: SocketAddr,
    pub metadata: MetadataResponse,
}

impl Client {
    pub fn new(target: &Target, limit: Duration) -> klamm_operations::Result<Client> {
        let (cluster, security) = target.client()?;
        let options =
            ConnectionOptions { setup_timeout: limit, request_timeout: limit, ..cluster.connection };
        let tls = TlsOptions::from_properties(&target.properties).ok().filter(|_| uses(&security, "SSL"));
        let tls = tls.and_then(|options| TlsConnector::new(&options).ok());
        Ok(Client { bootstrap: cluster.bootstrap, security, options, tls, limit })
    }

    pub async fn visit(&self, address: &Address) -> Visit {
        let mut visit = Visit::default();
        match self.steps(address, &mut visit).await {
            Ok(entrance) => visit.entrance = Some(entrance),
            Err(check) => visit.checks.push(check),
        }
        visit
    }

    async fn steps(&self, address: &Address, visit: &mut Visit) -> Result<Entrance, Check> {
        visit.sockets = network::resolve(address, self.limit).await?;
        visit.checks.extend(network::resolved(address, &visit.sockets));
        let (socket, port) = network::connect(&visit.sockets, self.limit).await?;
        visit.checks.push(port);
        let connection = match self.open(address).await {
            Ok(connection) => connection,
            Err(fault) => {
                return Err(self.explain(&fault, &Probe { address, socket, limit: self.limit }).await);
            }
        };
        let tls = Check::ok(TLS, "the handshake has succeeded");
        visit.checks.extend(uses(&self.security, "SSL").then_some(tls));
        let sasl = Check::ok(SASL, "the broker accepts the credentials");
        visit.checks.extend(uses(&self.security, "SASL").then_some(sasl));
        let metadata = self.metadata(&connection).await?;
        let cluster = metadata.cluster_id.as_deref().unwrap_or("without an id");
        visit.checks.push(Check::ok(PROTOCOL, format_args!("{address} is a broker of cluster {cluster}")));
        Ok(Entrance { connection, socket, metadata })
    }

    async fn open(&self, address: &Address) -> Result<Connection, ClientFault> {
        Connection::open_with(address.clone(), self.options.clone(), &self.security).await
    }

    async fn metadata(&self, connection: &Connection) -> Result<MetadataResponse, Check> {
        let address = connection.address();
        if connection.ranges().version_of(ApiKey::Metadata, i16::MAX).is_err() {
            let evidence = format_args!("{address} is the listener of a controller, which serves no clients");
            return Err(Check::failed(PROTOCOL, evidence, USE_BROKER_PORT));
        }
        match requests::metadata(connection, None).await {
            Ok(metadata) => Ok(metadata),
            Err(fault) => Err(self.missing_sasl(address).await.unwrap_or_else(|| no_response(&fault))),
        }
    }

    /// A listener with SASL closes the connection at the first request after ApiVersions.
    async fn missing_sasl(&self, address: &Address) -> Option<Check> {
        let mechanisms = requests::mechanisms(&self.open(address).await.ok()?, self.limit).await?.join(", ");
        let evidence = format_args!("{address} requires SASL, and offers {mechanisms}");
        let protocol = if uses(&self.security, "SSL") { "SASL_SSL" } else { "SASL_PLAINTEXT" };
        let remedy = format_args!("Set security.protocol={protocol}, sasl.mechanism and sasl.jaas.config.");
        (!uses(&self.security, "SASL")).then(|| Check::failed(SASL, evidence, remedy))
    }

    async fn explain(&self, fault: &ClientFault, probe: &Probe<'_>) -> Check {
        let address = probe.address;
        let tls_cause = match fault.authentication() {
            Some(AuthenticationFault::Sasl { error, cause }) => return refused_login(*error, cause),
            Some(AuthenticationFault::Tls { cause }) => Some(cause),
            Some(token) => {
                return Check::failed(SASL, token, "Check sasl.oauthbearer.*, and the token endpoint.");
            }
            None => None,
        };
        let uses_tls = uses(&self.security, "SSL");
        let greeting = match probe.greeting(None).await {
            Greeting::Tls | Greeting::Nothing if uses_tls => probe.greeting(self.tls.as_ref()).await,
            Greeting::Kafka if uses_tls => {
                let remedy = "Set security.protocol to PLAINTEXT or SASL_PLAINTEXT, or use the port of a TLS listener.";
                return Check::failed(
                    TLS,
                    format_args!("the client uses TLS, but {address} does not"),
                    remedy,
                );
            }
            greeting => greeting,
        };
        match (greeting, tls_cause) {
            (Greeting::Tls, _) if !uses_tls => missing_tls(address),
            (Greeting::Http(kind), _) => not_kafka(address, kind),
            (Greeting::Other(line), _) => not_kafka(address, &format!("a program that sends \"{line}\"")),
            (_, Some(cause)) if uses_tls => refused_tls(cause, tls_refusal(fault)),
            _ => no_response(fault),
        }
    }
}

fn uses(security: &Security, layer: &str) -> bool {
    security.protocol().contains(layer)
}

fn not_kafka(address: &Address, kind: &str) -> Check {
    Check::failed(PROTOCOL, format_args!("{address} is not Kafka, but {kind}"), USE_BROKER_PORT)
}

fn missing_tls(address: &Address) -> Check {
    let remedy = "Set security.protocol to SSL or SASL_SSL. If the certificate is from a private authority, also set \
                  ssl.truststore.location.";
    Check::failed(TLS, format_args!("{address} uses TLS, but the client does not"), remedy)
}

fn no_response(fault: &ClientFault) -> Check {
    let remedy = "The port is open, but no broker responds. The broker may still be starting or have reached its limit \
                  of connections, or a proxy or container may forward the port to a place where no broker listens. \
                  The broker's log shows whether the connection has arrived.";
    Check::failed(PROTOCOL, fault, remedy)
}

fn refused_tls(cause: &str, refusal: Option<TlsRefusal>) -> Check {
    let remedy = match refusal {
        Some(TlsRefusal::ByNode) => {
            "Check the client's certificate (ssl.keystore.*), and that the broker trusts its authority. Both sides \
             also need a common TLS version and cipher suite."
        }
        Some(TlsRefusal::UnknownAuthority) => {
            "Set ssl.truststore.location to a file with the certificate of this authority, and ssl.truststore.type \
             to its format (PEM, PKCS12 or JKS)."
        }
        Some(TlsRefusal::WrongHost) => {
            "Connect with one of the names in the certificate, or issue a certificate that includes this name."
        }
        Some(TlsRefusal::OutsideValidity) => {
            "Check the clock of this machine. If it is right, give the broker a certificate that is valid now."
        }
        None => "Check the ssl.* settings of client and broker.",
    };
    Check::failed(TLS, cause, remedy)
}

fn refused_login(error: ErrorCode, cause: &str) -> Check {
    match error {
        ErrorCode::UnsupportedSaslMechanism => {
            Check::failed(SASL, cause, "Set sasl.mechanism to one of the enabled mechanisms.")
        }
        ErrorCode::IllegalSaslState => {
            let remedy = "Set security.protocol to PLAINTEXT or SSL, or use the port of a SASL listener.";
            Check::failed(SASL, "the client uses SASL, but the listener does not", remedy)
        }
        _ => {
            let remedy = "Check the user name and the password in sasl.jaas.config. A SCRAM user has a separate \
                          password for each mechanism.";
            Check::failed(SASL, cause, remedy)
        }
    }
}
