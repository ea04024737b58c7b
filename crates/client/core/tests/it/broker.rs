//! A broker with scripted responses. Without a script it is node 0, the leader of every partition and every coordinator.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use klamm_base::codec::{Message, Reader, Writer};
use klamm_base::{ErrorCode, Uuid};
use klamm_client_core::{Address, Cluster, ClusterOptions};
use klamm_wire::api_versions::ApiVersion;
use klamm_wire::find_coordinator::Coordinator;
use klamm_wire::metadata::{MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic};
use klamm_wire::{
    ApiKey, ApiVersionsResponse, FindCoordinatorRequest, FindCoordinatorResponse, MetadataRequest,
    MetadataResponse, RequestHeader, ResponseHeader,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// A request.
#[derive(Clone, Debug)]
pub struct Asked {
    pub api: ApiKey,
    pub version: i16,
    body: Bytes,
}

impl Asked {
    pub fn read<Q: klamm_wire::Request>(&self) -> Q {
        assert_eq!(self.api, Q::KEY);
        Q::from_bytes(self.body.clone(), self.version).expect("our client's own request")
    }

    pub fn answer<M: Message>(&self, message: &M) -> Reply {
        Reply::Response(message.to_bytes(self.version).expect("an answer of this version"))
    }
}

pub enum Reply {
    Response(Bytes),
    /// The broker closes the connection without a response.
    HangUp,
    /// No response; the connection stays open.
    Silence,
}

type Script = Box<dyn FnMut(&Asked) -> Option<Reply> + Send>;

/// A running broker with its requests, ApiVersions left out.
#[derive(Clone)]
pub struct Broker {
    pub port: u16,
    asked: Arc<Mutex<Vec<Asked>>>,
}

impl Broker {
    /// `script` answers each request. Where it returns `None`, a broker answers that has these topics, each with its
    /// number of partitions.
    pub async fn start(
        topics: &[(&str, i32)],
        script: impl FnMut(&Asked) -> Option<Reply> + Send + 'static,
    ) -> Broker {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.expect("a port");
        let port = listener.local_addr().expect("an address").port();
        let broker = Broker { port, asked: Arc::default() };
        let topics: BTreeMap<String, i32> =
            topics.iter().map(|(topic, count)| ((*topic).to_owned(), *count)).collect();
        let script: Arc<Mutex<Script>> = Arc::new(Mutex::new(Box::new(script)));
        let served = broker.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream, served.clone(), topics.clone(), script.clone()));
            }
        });
        broker
    }

    /// As [`Broker::start`], on a thread of its own, so that it answers while the test does not await anything.
    pub fn start_thread(
        topics: &'static [(&str, i32)],
        script: impl FnMut(&Asked) -> Option<Reply> + Send + 'static,
    ) -> Broker {
        let (started, broker) = std::sync::mpsc::channel();
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.expect("a runtime").block_on(async {
                started.send(Broker::start(topics, script).await).expect("a receiver");
                std::future::pending::<()>().await;
            });
        });
        broker.recv().expect("a broker")
    }

    /// Waits for more requests of this kind without awaiting anything, as an application that computes.
    pub fn compute_until_asked(&self, api: ApiKey) {
        const MORE: usize = 3;
        let (before, end) = (self.asked(&[api]).len(), std::time::Instant::now() + Duration::from_secs(20));
        while self.asked(&[api]).len() < before + MORE {
            assert!(std::time::Instant::now() < end, "no {api} while the application computes");
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    pub fn cluster(&self) -> Cluster {
        Cluster::new(ClusterOptions::new(vec![Address::new("127.0.0.1", self.port)]))
    }

    /// The requests of these kinds so far, in their order.
    pub fn asked(&self, apis: &[ApiKey]) -> Vec<Asked> {
        let asked = self.asked.lock().expect("no panic");
        asked.iter().filter(|asked| apis.contains(&asked.api)).cloned().collect()
    }
}

/// A port that refuses connections. It stays bound, so that no other test gets it.
pub fn closed_port() -> u16 {
    let socket = tokio::net::TcpSocket::new_v4().expect("a socket");
    socket.bind(([127, 0, 0, 1], 0).into()).expect("a free port");
    let port = socket.local_addr().expect("an address").port();
    std::mem::forget(socket);
    port
}

async fn serve(
    mut stream: TcpStream,
    broker: Broker,
    topics: BTreeMap<String, i32>,
    script: Arc<Mutex<Script>>,
) {
    while let Ok(size) = stream.read_i32().await {
        let mut frame = vec![0; usize::try_from(size).expect("a size")];
        if stream.read_exact(&mut frame).await.is_err() {
            return;
        }
        let (asked, correlation_id) = parse(frame.into());
        if asked.api != ApiKey::ApiVersions {
            broker.asked.lock().expect("no panic").push(asked.clone());
        }
        let scripted = script.lock().expect("no panic")(&asked);
        let reply = match scripted {
            Some(reply) => reply,
            None => usual(&asked, broker.port, &topics),
        };
        match reply {
            Reply::HangUp => return,
            Reply::Silence => {}
            Reply::Response(body) => {
                let frame = framed(&asked, correlation_id, &body);
                if stream.write_all(&frame).await.is_err() {
                    return;
                }
            }
        }
    }
}

fn parse(frame: Bytes) -> (Asked, i32) {
    let key = i16::from_be_bytes([frame[0], frame[1]]);
    let version = i16::from_be_bytes([frame[2], frame[3]]);
    let api = ApiKey::from_key(key).expect("an API that we know");
    let mut reader = Reader::new(frame);
    let header = RequestHeader::decode(&mut reader, api.request_header_version(version)).expect("a header");
    (Asked { api, version, body: reader.rest() }, header.correlation_id)
}

fn framed(asked: &Asked, correlation_id: i32, body: &[u8]) -> Bytes {
    let mut writer = Writer::new();
    let header = ResponseHeader { correlation_id };
    header.encode(&mut writer, asked.api.response_header_version(asked.version)).expect("a header");
    let header = writer.into_bytes();
    let mut frame = BytesMut::new();
    frame.put_i32((header.len() + body.len()) as i32);
    frame.extend_from_slice(&header);
    frame.extend_from_slice(body);
    frame.freeze()
}

/// ApiVersions of a broker with these APIs and their maximum versions; of one with every API when `served` is empty.
pub fn versions(asked: &Asked, served: &[(ApiKey, i16)]) -> Reply {
    asked.answer(&api_versions(served))
}

pub fn api_versions(served: &[(ApiKey, i16)]) -> ApiVersionsResponse {
    let keys = ApiKey::ALL.iter().filter_map(|api| {
        let limit = served.iter().find(|(served, _)| served == api).map(|(_, max)| *max);
        let max = api.stable_versions().max.min(limit.or(served.is_empty().then_some(i16::MAX))?);
        Some(ApiVersion { api_key: api.key(), min_version: api.stable_versions().min, max_version: max })
    });
    ApiVersionsResponse { api_keys: keys.collect(), ..ApiVersionsResponse::default() }
}

fn usual(asked: &Asked, port: u16, topics: &BTreeMap<String, i32>) -> Reply {
    match asked.api {
        ApiKey::ApiVersions => versions(asked, &[]),
        ApiKey::Metadata => asked.answer(&metadata(&asked.read(), port, topics)),
        ApiKey::FindCoordinator if asked.version < 4 => asked.answer(&FindCoordinatorResponse {
            host: "127.0.0.1".to_owned(),
            port: port.into(),
            ..FindCoordinatorResponse::default()
        }),
        ApiKey::FindCoordinator => {
            let keys = asked.read::<FindCoordinatorRequest>().coordinator_keys.into_iter();
            let coordinators = keys.map(|key| Coordinator {
                key,
                node_id: 0,
                host: "127.0.0.1".to_owned(),
                port: port.into(),
                ..Coordinator::default()
            });
            asked.answer(&FindCoordinatorResponse {
                coordinators: coordinators.collect(),
                ..FindCoordinatorResponse::default()
            })
        }
        api => panic!("the script does not answer {api}"),
    }
}

/// The metadata of one broker that leads everything.
pub fn metadata(request: &MetadataRequest, port: u16, topics: &BTreeMap<String, i32>) -> MetadataResponse {
    let topic = |name: &String| {
        let partition = |partition_index| MetadataResponsePartition {
            partition_index,
            leader_id: 0,
            leader_epoch: 5,
            ..MetadataResponsePartition::default()
        };
        let count = topics.get(name).copied();
        let unknown = ErrorCode::UnknownTopicOrPartition.code();
        MetadataResponseTopic {
            error_code: if count.is_none() { unknown } else { 0 },
            name: Some(name.clone()),
            topic_id: id_of(name),
            partitions: (0..count.unwrap_or(0)).map(partition).collect(),
            ..MetadataResponseTopic::default()
        }
    };
    let names: Vec<String> = match &request.topics {
        Some(asked) => asked.iter().filter_map(|topic| topic.name.clone()).collect(),
        None => topics.keys().cloned().collect(),
    };
    MetadataResponse {
        brokers: vec![MetadataResponseBroker {
            node_id: 0,
            host: "127.0.0.1".to_owned(),
            port: port.into(),
            ..MetadataResponseBroker::default()
        }],
        topics: names.iter().map(topic).collect(),
        controller_id: 0,
        ..MetadataResponse::default()
    }
}

/// The id of a topic, made of its name.
pub fn id_of(name: &str) -> Uuid {
    Uuid::from_halves(1, name.bytes().map(u64::from).sum())
}
