//! Whether a Fetch comes from a consumer or from another broker.

use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{Operation, Resource};
use klamm_node_host::request::{Connection, RequestContext};
use klamm_wire::FetchRequest;
use klamm_wire::fetch::ReplicaState;

/// First version with tagged fields.
const FLEXIBLE: i16 = 12;
/// First version with the replica id in `replica_state`, and not at the beginning.
const REPLICA_STATE: i16 = 15;

pub(super) fn replica_of(version: i16, request: &FetchRequest) -> ReplicaState {
    match version >= REPLICA_STATE {
        true => request.replica_state.clone(),
        false => ReplicaState { replica_id: request.replica_id, replica_epoch: -1 },
    }
}

/// Any client can send a replica id, so the id gives nothing without this right.
pub(super) fn is_node(common: &Common, context: &RequestContext) -> bool {
    common.rights(context).quiet().allow(Operation::ClusterAction, Resource::Cluster)
}

/// Whether a frame that is not decoded yet is the Fetch of another broker of the cluster. Without an authorizer, any
/// client can claim to be one.
pub fn is_of_follower(common: &Common, connection: &Connection, frame: &[u8], version: i16) -> bool {
    replica_id(frame, version).is_some_and(|id| id >= 0 && is_other_broker(common, id))
        && common.rights_of(connection).allow(Operation::ClusterAction, Resource::Cluster)
}

fn replica_id(frame: &[u8], version: i16) -> Option<i32> {
    if version >= REPLICA_STATE {
        // `replica_state` is the last field: its tag and size, replica id, replica epoch, no tagged fields.
        let &[1, 13, a, b, c, d, ..] = frame.last_chunk::<15>()? else { return None };
        return Some(i32::from_be_bytes([a, b, c, d]));
    }
    // The first field of the body. Before it: API key, version, correlation id, client id, number of tagged fields.
    let client_id = i16::from_be_bytes(*frame.get(8..)?.first_chunk()?);
    let header = 10 + usize::try_from(client_id).unwrap_or(0) + usize::from(version >= FLEXIBLE);
    Some(i32::from_be_bytes(*frame.get(header..)?.first_chunk()?))
}

/// Whether a replica id is that of another broker. Any client can send one, but only brokers get the sessions of followers.
pub(super) fn is_other_broker(common: &Common, replica_id: i32) -> bool {
    replica_id != common.node_id && common.image.get().cluster.broker(replica_id).is_some()
}

#[cfg(test)]
mod tests {
    use klamm_base::codec::{Message, Writer};
    use klamm_wire::RequestHeader;

    use super::super::API;
    use super::*;

    #[test]
    fn the_replica_id_is_found_in_every_version() {
        for version in API.versions.clone() {
            for (client_id, id) in [(None, -1), (Some("broker-7-fetcher-0"), 7)] {
                let mut writer = Writer::new();
                let header = RequestHeader {
                    request_api_key: API.key.key(),
                    request_api_version: version,
                    correlation_id: 1,
                    client_id: client_id.map(str::to_owned),
                };
                header.encode(&mut writer, API.key.request_header_version(version)).expect("a header");
                let mut request = FetchRequest { max_wait_ms: 500, ..FetchRequest::default() };
                match version >= REPLICA_STATE {
                    true => request.replica_state = ReplicaState { replica_id: id, replica_epoch: 5 },
                    false => request.replica_id = id,
                }
                request.encode(&mut writer, version).expect("the version has all fields");
                let found = replica_id(&writer.into_bytes(), version);
                assert_eq!(found.unwrap_or(-1), id, "version {version}");
            }
        }
        assert_eq!(replica_id(&[0, 1, 0, 4, 0, 0, 0, 0, 0x7f, 0xff], 4), None);
    }
}
