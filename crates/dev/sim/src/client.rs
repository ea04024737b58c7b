//! A client that encodes requests as frames and decodes responses.

use std::sync::Arc;

use bytes::{Buf, Bytes, BytesMut};
use klamm_base::codec::{Message, Reader, Writer};
use klamm_node::{CloseReason, Connection, Reply, RequestOutcome};
use klamm_wire::{ApiKey, RequestHeader, ResponseHeader};

use crate::SimNode;
use crate::executor::TaskId;

/// One connection of a client, with its own correlation ids.
#[derive(Clone)]
pub struct Client {
    connection: Arc<Connection>,
    client_id: Option<String>,
    next_correlation_id: i32,
}

/// A request on its way.
#[derive(Clone, Copy, Debug)]
pub struct Pending {
    pub task: TaskId,
    key: ApiKey,
    version: i16,
    correlation_id: i32,
}

impl Client {
    pub fn new(sim: &SimNode) -> Client {
        Client::on(sim.connect())
    }

    pub fn on(connection: Arc<Connection>) -> Client {
        Client { connection, client_id: Some("sim".to_owned()), next_correlation_id: 1 }
    }

    pub fn with_client_id(mut self, client_id: &str) -> Client {
        self.client_id = Some(client_id.to_owned());
        self
    }

    /// Sends a request without waiting.
    pub fn send<Q: Message>(&mut self, sim: &mut SimNode, key: ApiKey, version: i16, request: &Q) -> Pending {
        let correlation_id = self.next_correlation_id;
        self.next_correlation_id += 1;
        let header = RequestHeader {
            request_api_key: key.key(),
            request_api_version: version,
            correlation_id,
            client_id: self.client_id.clone(),
        };
        let task = sim.send(&self.connection, frame(key, version, &header, request));
        Pending { task, key, version, correlation_id }
    }

    /// The decoded response to a request, if it has arrived.
    pub fn receive<R: Message>(&self, sim: &mut SimNode, pending: Pending) -> Option<Result<R, CloseReason>> {
        sim.answer(pending.task).map(|outcome| match outcome {
            RequestOutcome::Reply(reply) | RequestOutcome::Last(reply, _) => Ok(pending.decode(&reply)),
            RequestOutcome::Close(reason) => Err(reason),
            RequestOutcome::NoReply | RequestOutcome::Throttled { .. } => {
                panic!("{} was not answered", pending.key)
            }
        })
    }

    /// The response to a request, if it has arrived.
    pub fn outcome(&self, sim: &mut SimNode, pending: Pending) -> Option<RequestOutcome> {
        sim.answer(pending.task)
    }

    /// Sends a request, runs the node until it waits for time to pass, and returns the response.
    pub fn call<Q: Message, R: Message>(
        &mut self,
        sim: &mut SimNode,
        key: ApiKey,
        version: i16,
        request: &Q,
    ) -> R {
        self.try_call(sim, key, version, request)
            .unwrap_or_else(|reason| panic!("{key} v{version} was answered by closing: {reason:?}"))
    }

    pub fn try_call<Q: Message, R: Message>(
        &mut self,
        sim: &mut SimNode,
        key: ApiKey,
        version: i16,
        request: &Q,
    ) -> Result<R, CloseReason> {
        let pending = self.send(sim, key, version, request);
        sim.run();
        self.receive(sim, pending).unwrap_or_else(|| panic!("{key} v{version} waits"))
    }
}

impl Pending {
    fn decode<R: Message>(&self, reply: &Reply) -> R {
        let mut reader = Reader::new(whole(reply));
        let header = ResponseHeader::decode(&mut reader, self.key.response_header_version(self.version))
            .unwrap_or_else(|error| panic!("the answer's header of {}: {error}", self.key));
        assert_eq!(header.correlation_id, self.correlation_id, "an answer to another request");
        let message = R::decode(&mut reader, self.version)
            .unwrap_or_else(|error| panic!("the answer of {} v{}: {error}", self.key, self.version));
        assert_eq!(reader.remaining(), 0, "bytes behind the answer of {} v{}", self.key, self.version);
        message
    }
}

/// The frame of a request without its size.
pub fn frame<Q: Message>(key: ApiKey, version: i16, header: &RequestHeader, request: &Q) -> Bytes {
    let mut writer = Writer::new();
    header
        .encode(&mut writer, key.request_header_version(version))
        .and_then(|()| request.encode(&mut writer, version))
        .unwrap_or_else(|error| panic!("{key} v{version} cannot be written: {error}"));
    writer.into_bytes()
}

/// The response without its size, with the records that the node sends from files.
pub fn whole(reply: &Reply) -> Bytes {
    try_whole(reply).expect("the records of an answer can be read")
}

/// Like [`whole`]; `None` when the disk has failed.
pub fn try_whole(reply: &Reply) -> Option<Bytes> {
    let mut out = BytesMut::new();
    let mut at = 0;
    for gap in &reply.gaps {
        out.extend_from_slice(&reply.bytes[at..gap.at]);
        at = gap.at;
        let mut records = vec![0; gap.slice.len as usize];
        let file = gap.slice.source.open().ok()?;
        file.read_exact_at(&mut records, gap.slice.position).ok()?;
        out.extend_from_slice(&records);
    }
    out.extend_from_slice(&reply.bytes[at..]);
    let mut out = out.freeze();
    let size = out.get_i32();
    assert_eq!(usize::try_from(size).ok(), Some(out.len()), "the size field and the bytes of an answer");
    Some(out)
}
