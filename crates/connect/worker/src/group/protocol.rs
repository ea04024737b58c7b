//! What the members of a group tell each other in the protocol `sessioned` (Kafka: `IncrementalCooperativeConnectProtocol`).

use bytes::{Buf, BufMut, Bytes};
use klamm_base::SortedMap;
use klamm_client_core::group::classic::Protocol;
use klamm_wire::join_group::JoinGroupRequestProtocol;

use crate::job::{Job, Jobs};

const VERSION: i16 = 2;
/// The number of the task that is the connector itself.
const CONNECTOR: i32 = -1;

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
        let current = self.current.as_ref().map(Assignment::encode);
        out.put_i32(current.as_ref().map_or(-1, |bytes| bytes.len() as i32));
        out.put_slice(&current.unwrap_or_default());
        out.into()
    }

    pub fn decode(mut bytes: &[u8]) -> Option<Metadata> {
        bytes.try_get_i16().ok()?;
        let url = text(&mut bytes)?;
        let config_version = bytes.try_get_i64().ok()?;
        let current = match usize::try_from(bytes.try_get_i32().ok()?) {
            Ok(size) => Some(Assignment::decode(bytes.get(..size)?)?),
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
        bytes.try_get_i16().ok()?;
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

/// The REST API refuses names that do not fit.
fn put_text(out: &mut Vec<u8>, text: &str) {
    out.put_i16(text.len() as i16);
    out.put_slice(text.as_bytes());
}

fn put_jobs(out: &mut Vec<u8>, jobs: &Jobs) {
    let mut by_connector: SortedMap<&str, Vec<i32>> = SortedMap::new();
    for job in jobs {
        by_connector.entry(&job.connector).or_default().push(job.task.map_or(CONNECTOR, u32::cast_signed));
    }
    out.put_i32(by_connector.len() as i32);
    for (connector, tasks) in by_connector {
        put_text(out, connector);
        out.put_i32(tasks.len() as i32);
        tasks.into_iter().for_each(|task| out.put_i32(task));
    }
}

fn text(bytes: &mut &[u8]) -> Option<String> {
    let size = usize::try_from(bytes.try_get_i16().ok()?).ok()?;
    String::from_utf8(bytes.split_off(..size)?.to_vec()).ok()
}

/// A list that is null has the length -1.
fn jobs(bytes: &mut &[u8]) -> Option<Jobs> {
    let mut jobs = Jobs::new();
    for _ in 0..bytes.try_get_i32().ok()? {
        let connector = text(bytes)?;
        for _ in 0..bytes.try_get_i32().ok()? {
            jobs.insert(Job {
                connector: connector.clone(),
                task: bytes.try_get_i32().ok()?.try_into().ok(),
            });
        }
    }
    Some(jobs)
}
