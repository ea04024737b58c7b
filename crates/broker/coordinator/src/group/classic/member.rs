//! A member of a classic group (Kafka: `ClassicGroupMember`).

use std::collections::BTreeSet;

use bytes::Bytes;
use klamm_wire::join_group::JoinGroupRequestProtocol;

use crate::group::memory;
use crate::group::records::classic::MemberMetadata;
use crate::shard::RequestId;

/// One member with its waiting requests.
#[derive(Clone, Debug, PartialEq)]
pub struct Member {
    pub member_id: String,
    /// The instance id of a static member (KIP-345).
    pub group_instance_id: Option<String>,
    pub client_id: String,
    /// The client's address as Java prints it: `/127.0.0.1`.
    pub client_host: String,
    pub rebalance_timeout_ms: i32,
    pub session_timeout_ms: i32,
    pub protocol_type: String,
    /// Protocols with the metadata of the member, in the order of its preference.
    pub protocols: Vec<(String, Bytes)>,
    /// Assignment by the leader; empty before the first one.
    pub assignment: Bytes,
    pub awaiting_join: Option<RequestId>,
    pub awaiting_sync: Option<RequestId>,
    /// The member has not received a generation yet.
    pub is_new: bool,
}

impl Member {
    /// A member from the log, which has metadata only for the protocol of the group.
    pub fn from_record(record: MemberMetadata, protocol_type: &str, protocol: &str) -> Member {
        // Records before version 1 have no rebalance timeout.
        let rebalance_timeout_ms =
            if record.rebalance_timeout == -1 { record.session_timeout } else { record.rebalance_timeout };
        Member {
            member_id: record.member_id,
            group_instance_id: record.group_instance_id,
            client_id: record.client_id,
            client_host: record.client_host,
            rebalance_timeout_ms,
            session_timeout_ms: record.session_timeout,
            protocol_type: protocol_type.to_owned(),
            protocols: vec![(protocol.to_owned(), copy_of(&record.subscription))],
            assignment: copy_of(&record.assignment),
            awaiting_join: None,
            awaiting_sync: None,
            is_new: false,
        }
    }

    /// Memory of the member, with all timers and lists that name it.
    pub fn held_bytes(&self, group_id: &str) -> usize {
        let instance = self.group_instance_id.as_ref().map_or(0, String::len);
        let others = self.client_id.len() + self.client_host.len() + self.protocol_type.len();
        memory::names_bytes(group_id.len(), self.member_id.len(), instance, others)
            + self.assignment.len()
            + self.protocols_bytes()
    }

    pub fn protocols_bytes(&self) -> usize {
        memory::protocols_bytes(self.protocols())
    }

    /// The protocols with the metadata of the member.
    pub fn protocols(&self) -> impl Iterator<Item = (&String, &Bytes)> {
        self.protocols.iter().map(|(name, metadata)| (name, metadata))
    }

    pub fn is_static(&self) -> bool {
        self.group_instance_id.is_some()
    }

    /// Metadata for a protocol.
    pub fn metadata(&self, protocol: &str) -> Option<&Bytes> {
        self.protocols.iter().find(|(name, _)| name == protocol).map(|(_, metadata)| metadata)
    }

    pub fn protocol_names(&self) -> impl Iterator<Item = &str> {
        self.protocols.iter().map(|(name, _)| name.as_str())
    }

    /// Whether the protocols and their metadata are the same.
    pub fn matches(&self, protocols: &[JoinGroupRequestProtocol]) -> bool {
        let theirs = protocols.iter().map(|protocol| (&protocol.name, &protocol.metadata));
        self.protocols().eq(theirs)
    }

    /// The first protocol that is a candidate.
    pub fn vote<'a>(&'a self, candidates: &BTreeSet<&str>) -> Option<&'a str> {
        self.protocol_names().find(|name| candidates.contains(name))
    }

    /// A waiting member needs no heartbeats. A new one does, because its client may end while it waits.
    pub fn satisfies_heartbeat(&self) -> bool {
        !self.is_new && (self.awaiting_join.is_some() || self.awaiting_sync.is_some())
    }
}

/// Copies the bytes, because a slice would keep the whole frame or batch in memory.
pub fn copy_of(bytes: &Bytes) -> Bytes {
    Bytes::copy_from_slice(bytes)
}

/// Protocols of a request in the form that members store.
pub fn protocols_of(protocols: &[JoinGroupRequestProtocol]) -> Vec<(String, Bytes)> {
    protocols.iter().map(|protocol| (protocol.name.clone(), copy_of(&protocol.metadata))).collect()
}
