//! The connections to the source of a link. Each is used only after it has shown the source's cluster id, because
//! operators point the source's names at another cluster during a failover.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_base::ErrorCode;
use klamm_base::owned::Mutex;
use klamm_config::Properties;
use klamm_link::definition::to_properties;
use klamm_link::fault::{Fault, SourceFault};
use klamm_node_host::Common;
use klamm_node_host::peers::{Peer, REQUEST_TIMEOUT_MS};
use klamm_node_host::sources::{SourceConnection, SourceQueue};
use klamm_wire::link::LinkDefinition;
use klamm_wire::metadata::MetadataRequestTopic;
use klamm_wire::{ApiKey, MetadataRequest, MetadataResponse, Request};

/// The version of Kafka 2.1. Before version 4, a request for a topic by name could create it.
const METADATA_VERSION_MIN: i16 = 7;

/// Number of requests for metadata after which the next broker is asked, even if that needs a new connection.
const UNSORTED_TURNS: usize = 5;

pub struct Source {
    queue: Arc<SourceQueue>,
    client: Arc<Properties>,
    bootstrap: Vec<Peer>,
    own_cluster_id: String,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Empty until the first connection of a preview.
    cluster_id: String,
    brokers: BTreeMap<i32, Peer>,
    /// For all requests but the fetches of records.
    connections: BTreeMap<Peer, Arc<Broker>>,
    turn: usize,
}

/// A connection to a broker of the right cluster.
pub struct Broker {
    pub address: Peer,
    connection: SourceConnection,
    has_failed: AtomicBool,
}

/// The brokers of a source and some of its topics, and the version of this response.
pub type Metadata = (MetadataResponse, i16);

impl Source {
    pub fn new(common: &Common, link: &LinkDefinition) -> Source {
        Source {
            queue: common.host.sources.clone(),
            client: Arc::new(to_properties(&link.client)),
            bootstrap: link.bootstrap_servers.iter().filter_map(|address| parse_address(address)).collect(),
            own_cluster_id: common.cluster_id.clone(),
            state: Mutex::new(State { cluster_id: link.source_cluster_id.clone(), ..State::default() }),
        }
    }

    pub fn cluster_id(&self) -> String {
        self.state.lock().cluster_id.clone()
    }

    /// Opens a connection that the caller has for itself.
    pub async fn connect(&self, address: &Peer) -> Result<Broker, Fault> {
        let opened = self.queue.open(address.clone(), self.client.clone()).await;
        let connection = opened.map_err(|fault| Fault::Source { address: text_of(address), fault })?;
        let broker = Broker { address: address.clone(), connection, has_failed: AtomicBool::new(false) };
        let (metadata, version) = broker.call(metadata_request(Some(Vec::new()))).await?;
        if version < METADATA_VERSION_MIN {
            return Err(broker.fail(SourceFault::Unsupported(ApiKey::Metadata)));
        }
        self.check_cluster(address, &metadata)?;
        Ok(broker)
    }

    /// The shared connection to a broker.
    pub async fn broker(&self, address: &Peer) -> Result<Arc<Broker>, Fault> {
        let known = self.state.lock().connections.get(address).cloned();
        if let Some(known) = known.filter(|known| known.is_usable()) {
            return Ok(known);
        }
        let broker = Arc::new(self.connect(address).await?);
        self.state.lock().connections.insert(address.clone(), broker.clone());
        Ok(broker)
    }

    /// Sends a request on the shared connection to a broker. The source may have closed that while it was idle, so the
    /// request is then sent once more.
    pub async fn call<Q>(&self, address: &Peer, request: Q) -> Result<(Q::Response, i16), Fault>
    where
        Q: Request + Clone + Send + Sync + 'static,
    {
        let broker = self.broker(address).await?;
        match broker.call(request.clone()).await {
            Err(Fault::Source { fault: SourceFault::Disconnected, .. }) => {
                self.broker(address).await?.call(request).await
            }
            response => response,
        }
    }

    /// Asks one broker for these topics, or for all.
    pub async fn metadata(&self, address: &Peer, topics: Option<Vec<String>>) -> Result<Metadata, Fault> {
        let metadata = self.call(address, metadata_request(topics)).await?;
        self.check_cluster(address, &metadata.0)?;
        // A broker that is starting knows neither brokers nor topics (KAFKA-7924). They must not pass as deleted.
        if metadata.0.brokers.is_empty() {
            let subject = "its brokers".to_owned();
            return Err(Fault::Refused {
                api: ApiKey::Metadata,
                subject,
                error: ErrorCode::LeaderNotAvailable,
            });
        }
        Ok(metadata)
    }

    /// The same from any broker. They take turns, so that one with outdated metadata cannot stall the link.
    pub async fn any_metadata(&self, topics: Vec<String>) -> Result<Metadata, Fault> {
        let mut faults = Vec::new();
        for address in self.candidates() {
            match self.metadata(&address, Some(topics.clone())).await {
                Ok(metadata) => {
                    self.set_brokers(brokers_of(&metadata.0));
                    return Ok(metadata);
                }
                Err(fault) => faults.push(fault),
            }
        }
        let cause = "the link has no valid address".to_owned();
        let none =
            || Fault::Source { address: "the source".to_owned(), fault: SourceFault::Properties { cause } };
        Err(faults.into_iter().min_by_key(Fault::is_usual).unwrap_or_else(none))
    }

    /// Those with a working connection usually come first, because an attempt to connect can take long.
    fn candidates(&self) -> Vec<Peer> {
        let mut state = self.state.lock();
        state.turn += 1;
        let mut addresses: Vec<Peer> = state.brokers.values().cloned().collect();
        let unknown = self.bootstrap.iter().filter(|address| !addresses.contains(address));
        addresses.extend(unknown.cloned().collect::<Vec<_>>());
        let first = state.turn / UNSORTED_TURNS % addresses.len().max(1);
        addresses.rotate_left(first);
        let is_connected = |address: &Peer| state.connections.get(address).is_some_and(|it| it.is_usable());
        if !state.turn.is_multiple_of(UNSORTED_TURNS) {
            addresses.sort_by_key(|address| !is_connected(address));
        }
        addresses
    }

    fn set_brokers(&self, brokers: BTreeMap<i32, Peer>) {
        let mut state = self.state.lock();
        let is_used =
            |address: &Peer| self.bootstrap.contains(address) || brokers.values().any(|it| it == address);
        state.connections.retain(|address, _| is_used(address));
        state.brokers = brokers;
    }

    fn check_cluster(&self, address: &Peer, metadata: &MetadataResponse) -> Result<(), Fault> {
        let address = text_of(address);
        let Some(found) = metadata.cluster_id.clone().filter(|id| !id.is_empty()) else {
            let cause = "it has no cluster id".to_owned();
            return Err(Fault::Source { address, fault: SourceFault::Malformed { cause } });
        };
        if found == self.own_cluster_id {
            return Err(Fault::OwnCluster { address });
        }
        let mut state = self.state.lock();
        if state.cluster_id.is_empty() {
            state.cluster_id.clone_from(&found);
        }
        if found != state.cluster_id {
            return Err(Fault::OtherCluster { address, found, expected: state.cluster_id.clone() });
        }
        Ok(())
    }
}

impl Broker {
    /// Returns the response and its version.
    pub async fn call<Q>(&self, request: Q) -> Result<(Q::Response, i16), Fault>
    where
        Q: Request + Clone + Send + Sync + 'static,
    {
        self.call_with(i16::MAX, move |_| request.clone()).await
    }

    /// Sends the request that `build` makes for the version in use.
    pub async fn call_with<Q: Request>(
        &self,
        version_max: i16,
        build: impl Fn(i16) -> Q + Send + Sync + 'static,
    ) -> Result<(Q::Response, i16), Fault> {
        self.connection.call(version_max, REQUEST_TIMEOUT_MS, build).await.map_err(|fault| self.fail(fault))
    }

    fn fail(&self, fault: SourceFault) -> Fault {
        self.has_failed.store(true, Ordering::Relaxed);
        Fault::Source { address: text_of(&self.address), fault }
    }

    fn is_usable(&self) -> bool {
        !self.has_failed.load(Ordering::Relaxed)
    }
}

fn metadata_request(topics: Option<Vec<String>>) -> MetadataRequest {
    let named = |name| MetadataRequestTopic { name: Some(name), ..MetadataRequestTopic::default() };
    // Versions before 4 cannot say this, but a new connection asks them for no topic, and then refuses them.
    let allow_auto_topic_creation = topics.as_ref().is_some_and(Vec::is_empty);
    let topics = topics.map(|names| names.into_iter().map(named).collect());
    MetadataRequest { topics, allow_auto_topic_creation, ..MetadataRequest::default() }
}

pub fn brokers_of(metadata: &MetadataResponse) -> BTreeMap<i32, Peer> {
    let brokers = metadata.brokers.iter();
    brokers
        .filter_map(|it| Some((it.node_id, Peer { host: it.host.clone(), port: it.port.try_into().ok()? })))
        .collect()
}

fn parse_address(text: &str) -> Option<Peer> {
    let (host, port) = text.rsplit_once(':')?;
    Some(Peer { host: host.trim_matches(['[', ']']).to_owned(), port: port.parse().ok()? })
}

fn text_of(Peer { host, port }: &Peer) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}
