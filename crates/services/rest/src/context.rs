//! What all requests share: the options, and the limits that follow from them.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use klamm_settings::RestSettings;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};

use crate::fault::{Fault, Kind, Result};
use crate::options::Options;

/// Memory that a parsed value of JSON may need, as a record, a header or data of a schema.
const VALUE_BYTES: usize = 128;
/// Number of values that need no reservation. Long polls have fewer, so they keep no large body waiting.
const FREE_VALUES: usize = 128;
/// Maximum number of fetches of a login from one leader at a time; that of its connections.
const FETCHES_MAX: usize = 8;
/// Maximum time for which a request waits for memory.
const MEMORY_WAIT_MAX: Duration = Duration::from_secs(10);

pub struct Context {
    pub options: Options,
    /// A permit for each request that waits for jobs. The other connections stay free for acknowledgements.
    pub waiters: Semaphore,
    /// A permit for each connection on which the service waits at a broker.
    pub watches: Arc<Semaphore>,
    /// A permit for each byte of jobs that are being fetched, or sent to a client.
    responses: Arc<Semaphore>,
    /// A permit for each value of JSON in the bodies of running requests.
    values: Semaphore,
}

/// Memory for the jobs of one response.
pub struct Reservation(OwnedSemaphorePermit);

impl Context {
    pub fn new(options: Options) -> Context {
        let connections = options.settings.connections_max;
        Context {
            waiters: Semaphore::new(connections / 4 * 3),
            watches: Arc::new(Semaphore::new(connections / 4)),
            responses: Arc::new(Semaphore::new(quarter_of_memory(&options.settings))),
            values: Semaphore::new(options.settings.memory_bytes_max / VALUE_BYTES),
            options,
        }
    }

    /// Maximum size of all bodies of requests. Each exists three times: as it came, decoded, and in a batch.
    pub fn bodies_bytes_max(&self) -> usize {
        quarter_of_memory(&self.options.settings)
    }

    /// Maximum number of values in the JSON of a body, and in that of all bodies together.
    pub fn values_max(&self) -> usize {
        self.options.settings.memory_bytes_max / VALUE_BYTES
    }

    /// Maximum number of logins whose connections stay open.
    pub fn callers_max(&self) -> usize {
        (self.options.settings.connections_max / 32).max(8)
    }

    /// Maximum number of fetches of a login from one leader, so that they take at most a quarter of the memory for
    /// responses if each reserves `bytes`.
    pub fn fetches_max(&self, bytes: u32) -> usize {
        (quarter_of_memory(&self.options.settings) / 4 / bytes as usize).clamp(1, FETCHES_MAX)
    }

    /// Waits for the memory to parse this number of values. A body with too many gets none, because it is not parsed.
    pub async fn reserve_values(&self, count: usize) -> Result<Option<SemaphorePermit<'_>>> {
        if count <= FREE_VALUES || count > self.values_max() {
            return Ok(None);
        }
        let permits = self.values.acquire_many(u32::try_from(count).unwrap_or(u32::MAX));
        match tokio::time::timeout(MEMORY_WAIT_MAX, permits).await {
            Ok(Ok(permits)) => Ok(Some(permits)),
            _ => Err(Fault::new(
                Kind::Busy,
                format!("other requests take all memory; try again, or raise {}", RestSettings::MEMORY_MAX),
            )),
        }
    }

    /// Waits until this number of bytes are free for a response.
    pub async fn reserve(&self, bytes: u32) -> Result<Reservation> {
        let permits = self.responses.clone().acquire_many_owned(bytes);
        match tokio::time::timeout(MEMORY_WAIT_MAX, permits).await {
            Ok(Ok(permits)) => Ok(Reservation(permits)),
            _ => Err(Fault::new(
                Kind::Busy,
                format!("responses take all memory; try again, or raise {}", RestSettings::MEMORY_MAX),
            )),
        }
    }
}

fn quarter_of_memory(settings: &RestSettings) -> usize {
    settings.memory_bytes_max / 4
}

impl Reservation {
    /// The body, which holds its part of the memory until it is sent. The rest is free again.
    pub fn hold(mut self, body: Vec<u8>) -> Bytes {
        let unused = self.0.num_permits().saturating_sub(body.len());
        drop(self.0.split(unused));
        Bytes::from_owner(HeldBody { body, _memory: self.0 })
    }
}

struct HeldBody {
    body: Vec<u8>,
    _memory: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for HeldBody {
    fn as_ref(&self) -> &[u8] {
        &self.body
    }
}
