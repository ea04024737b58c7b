//! What the members of a group tell each other in the protocol `sessioned`
//! (Kafka: `IncrementalCooperativeConnectProtocol`).

use std::collections::BTreeMap;

use bytes::{Buf, BufMut, Bytes};
use klamm_client_core::group::classic::Protocol;
use klamm_wire::join_group::JoinGroupRequestProtocol;

use crate::job::{Job, Jobs};

const VERSION: i16 = 2;
/// In a list of task numbers, this one stands for the connector itself.
const CONNECTOR: i32 = -1;
/// The size of bytes that are null.
const NULL_SIZE: i32 = -1;

/// What a member sends when it joins.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    pub url: String,
    /// How far it has read the config topic.
    pub config_version: i64,
    /// Its last assignment, in which `assigned` has all of its jobs.
    pub current: Option<Assignment>,
}

/// What the leader sends to a member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assignment {
    /// The leader could not read the config topic as far as another member; all must join again.
    pub has_failed: bool,
    pub leader_id: String,
    pub leader_url: String,
    pub config_version: i64,
    /// Jobs in addition to those that the member has.
    pub assigned: Jobs,
    pub revoked: Jobs,
    /// If positive, the member joins again after this time.
    pub delay_ms: i32,
}

impl Metadata {
    pub fn encode(&self) -> Bytes {
        let mut out = VERSION.to_be_bytes().to_vec();
        put_text(&mut out, &self.url);
        out.put_i64(self.config_version);
        match &self.current {
            Some(current) => {
                let bytes = current.encode();
                out.put_i32(bytes.len() as i32);
                out.put_slice(&bytes);
            }
            None => out.put_i32(NULL_SIZE),
        }
        out.into()
    }

    pub fn decode(mut bytes: &[u8]) -> Option<Metadata> {
        let _version = bytes.try_get_i16().ok()?;
        let url = text(&mut bytes)?;
        let config_version = bytes.try_get_i64().ok()?;
        let current = match usize::try_from(bytes.try_get_i32().ok()?) {
            Ok(size) => Some(Assignment::decode(bytes.get(..size)?)?),
            // A negative size means null.
            Err(_) => None,
        };
        Some(Metadata { url, config_version, current })
    }
}

impl Protocol for Metadata {
    fn protocol_type(&self) -> &str {
        "connect"
    }

    fn metadata(&self) -> Vec<JoinGroupRequestProtocol> {
        vec![JoinGroupRequestProtocol { name: "sessioned".to_owned(), metadata: self.encode() }]
    }
}

impl Assignment {
    pub fn encode(&self) -> Bytes {
        let mut out = VERSION.to_be_bytes().to_vec();
        out.put_i16(self.has_failed.into());
        put_text(&mut out, &self.leader_id);
        put_text(&mut out, &self.leader_url);
        out.put_i64(self.config_version);
        put_jobs(&mut out, &self.assigned);
        put_jobs(&mut out, &self.revoked);
        out.put_i32(self.delay_ms);
        out.into()
    }

    pub fn decode(mut bytes: &[u8]) -> Option<Assignment> {
        let _version = bytes.try_get_i16().ok()?;
        Some(Assignment {
            has_failed: bytes.try_get_i16().ok()? != 0,
            leader_id: text(&mut bytes)?,
            leader_url: text(&mut bytes)?,
            config_version: bytes.try_get_i64().ok()?,
            assigned: jobs(&mut bytes)?,
            revoked: jobs(&mut bytes)?,
            delay_ms: bytes.try_get_i32().ok()?,
        })
    }
}

/// The length fits into an i16, because the REST API refuses longer names of connectors.
fn put_text(out: &mut Vec<u8>, text: &str) {
    out.put_i16(text.len() as i16);
    out.put_slice(text.as_bytes());
}

fn put_jobs(out: &mut Vec<u8>, jobs: &Jobs) {
    let mut by_connector: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for job in jobs {
        let task = job.task.map_or(CONNECTOR, u32::cast_signed);
        by_connector.entry(&job.connector).or_default().push(task);
    }
    out.put_i32(by_connector.len() as i32);
    for (connector, tasks) in by_connector {
        put_text(out, connector);
        out.put_i32(tasks.len() as i32);
        for task in tasks {
            out.put_i32(task);
        }
    }
}

fn text(bytes: &mut &[u8]) -> Option<String> {
    let size = usize::try_from(bytes.try_get_i16().ok()?).ok()?;
    String::from_utf8(bytes.split_off(..size)?.to_vec()).ok()
}

/// A list that is null has the length -1, and is read as an empty one.
fn jobs(bytes: &mut &[u8]) -> Option<Jobs> {
    let mut jobs = Jobs::new();
    let connector_count = bytes.try_get_i32().ok()?;
    for _ in 0..connector_count {
        let connector = text(bytes)?;
        let task_count = bytes.try_get_i32().ok()?;
        for _ in 0..task_count {
            let number = bytes.try_get_i32().ok()?;
            // A negative number, such as `CONNECTOR`, becomes `None`.
            let task = u32::try_from(number).ok();
            jobs.insert(Job { connector: connector.clone(), task });
        }
    }
    Some(jobs)
}
