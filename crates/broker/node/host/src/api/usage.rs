//! What one request uses of its client's quotas, and the throttle time that follows (Kafka: `RequestHandlerHelper`).
//!
//! | Quota | Counts | Above it |
//! |---|---|---|
//! | `request_percentage` | the time in which the request runs; not the time in which it waits | the response has a throttle time; that of a Fetch is empty |
//! | `producer_byte_rate` | the frame of a Produce | the records are appended, and the response has a throttle time |
//! | `consumer_byte_rate` | the response to a Fetch | the response is empty and has a throttle time |
//!
//! The longest throttle time counts. Requests between nodes use no quota if the sender has the right ClusterAction, and
//! neither do those of a client that has not authenticated itself. `mutations` has `controller_mutation_rate`.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use klamm_base::Mono;
use klamm_base::codec::MessageSchema;
use klamm_security::quota::{Admitted, Client, ClientQuotas, FetchCharge, QuotaKind};
use klamm_wire::ApiKey;

use super::Authorization;
use crate::Common;
use crate::access::authorizer::{Operation, Resource};
use crate::request::RequestContext;

/// First version of AddPartitionsToTxn that only brokers send.
pub const ADD_PARTITIONS_OF_BROKERS: i16 = 4;

/// The use of quotas by one request. The fields are atomic only because requests move between threads.
pub struct Usage<'a> {
    common: &'a Common,
    context: &'a RequestContext,
    /// Size of the frame of a Produce.
    produced: Option<usize>,
    /// Whether the time of the request is measured.
    is_timed: AtomicBool,
    /// The handler has counted everything, and has put the throttle time into the response.
    is_settled: AtomicBool,
    /// The time up to which the current step is in `micros`.
    measured_until: AtomicU64,
    /// Time that is not counted against the quota yet.
    micros: AtomicU64,
}

impl<'a> Usage<'a> {
    /// `None` for a request that uses no quota. Without quotas, this is one atomic read.
    pub fn begin(
        common: &'a Common,
        context: &'a RequestContext,
        authorization: Authorization,
        frame_bytes: usize,
    ) -> Option<Box<Usage<'a>>> {
        let quotas = &common.access.quotas;
        if !quotas.has_any() || is_exempt(common, context, authorization) {
            return None;
        }
        Some(Box::new(Usage {
            common,
            context,
            produced: (context.api_key == ApiKey::Produce).then_some(frame_bytes),
            is_timed: AtomicBool::new(quotas.has(QuotaKind::Request)),
            is_settled: AtomicBool::new(false),
            measured_until: AtomicU64::new(0),
            micros: AtomicU64::new(0),
        }))
    }

    /// Runs a request and measures its steps. Time after the throttle time was determined, such as for encoding the
    /// response, counts for the client's next request.
    pub async fn measure<F: Future>(&self, mut answering: Pin<&mut F>) -> F::Output {
        let response = poll_fn(|cx| {
            if self.is_timed() {
                self.measured_until.store(self.now().0, Ordering::Relaxed);
            }
            let polled = answering.as_mut().poll(cx);
            if self.is_timed() {
                self.measure_until(self.now());
            }
            polled
        })
        .await;
        let micros = self.micros.swap(0, Ordering::Relaxed);
        if micros > 0 && self.is_timed() {
            self.with(QuotaKind::Request, |quotas, client, now| quotas.add_time(client, micros, now));
        }
        response
    }

    /// Counts a request whose response is about to be encoded, and returns the throttle time.
    pub fn throttle_ms(&self) -> i32 {
        if self.is_settled.swap(true, Ordering::Relaxed) {
            return 0;
        }
        self.charge_time().max(self.charge_produced())
    }

    /// The same for a Produce with acks=0. As in Kafka, only its bytes count.
    pub fn throttle_ms_without_response(&self) -> i32 {
        self.is_timed.store(false, Ordering::Relaxed);
        self.is_settled.store(true, Ordering::Relaxed);
        self.charge_produced()
    }

    /// A Fetch has turned out to be that of a follower.
    pub fn exempt(&self) {
        self.is_timed.store(false, Ordering::Relaxed);
        self.is_settled.store(true, Ordering::Relaxed);
    }

    /// Maximum bytes of records in the response to a Fetch; `None` if the client has no quota for them.
    pub fn fetch_bytes_max(&self) -> Option<i32> {
        self.with(QuotaKind::Fetch, |quotas, client, _| quotas.fetch_bytes_max(client)).flatten()
    }

    /// Counts a Fetch, and decides whether its response may be sent. `bytes` is its size if the client has a quota for it.
    pub fn admit_fetch(&self, bytes: Option<usize>) -> Admitted {
        self.is_settled.store(true, Ordering::Relaxed);
        let for_time = self.charge_time();
        let is_throttled = for_time > 0;
        let for_bytes = bytes.and_then(|bytes| {
            let fetch = FetchCharge { bytes, is_throttled };
            self.with(QuotaKind::Fetch, |quotas, client, now| quotas.admit_fetch(client, fetch, now))
        });
        let for_bytes = for_bytes.unwrap_or(Admitted { is_admitted: !is_throttled, throttle_ms: 0 });
        Admitted { throttle_ms: for_bytes.throttle_ms.max(for_time), ..for_bytes }
    }

    fn charge_produced(&self) -> i32 {
        let Some(bytes) = self.produced else { return 0 };
        self.with(QuotaKind::Produce, |quotas, client, now| quotas.charge_bytes(client, bytes, now))
            .unwrap_or(0)
    }

    fn charge_time(&self) -> i32 {
        if !self.is_timed() {
            return 0;
        }
        self.measure_until(self.now());
        let micros = self.micros.swap(0, Ordering::Relaxed);
        self.with(QuotaKind::Request, |quotas, client, now| quotas.charge_time(client, micros, now))
            .unwrap_or(0)
    }

    fn measure_until(&self, now: Mono) {
        let since = Mono(self.measured_until.swap(now.0, Ordering::Relaxed));
        self.micros.fetch_add(now.micros_since(since), Ordering::Relaxed);
    }

    /// The clock is read under the lock of the quotas, so that their time does not go back.
    fn with<R>(
        &self,
        kind: QuotaKind,
        charge: impl FnOnce(&mut ClientQuotas, Client<'_>, Mono) -> R,
    ) -> Option<R> {
        self.common
            .access
            .quotas
            .with(kind, self.context, |quotas, client| charge(quotas, client, self.now()))
    }

    fn is_timed(&self) -> bool {
        self.is_timed.load(Ordering::Relaxed)
    }

    fn now(&self) -> Mono {
        self.common.host.clock.mono()
    }
}

/// Records stay appended when their connection ends before the response.
impl Drop for Usage<'_> {
    fn drop(&mut self) {
        if !*self.is_settled.get_mut() {
            self.charge_produced();
        }
    }
}

/// The request inside an Envelope is counted on its own, for its client.
fn is_exempt(common: &Common, context: &RequestContext, authorization: Authorization) -> bool {
    let is_between_nodes = match context.api_key {
        _ if context.connection.must_authenticate() => return true,
        ApiKey::WriteTxnMarkers => true,
        ApiKey::AddPartitionsToTxn => context.api_version >= ADD_PARTITIONS_OF_BROKERS,
        // A throttle would also pause the votes, fetches or forwarded requests of such a connection.
        ApiKey::AlterPartitionReassignments
        | ApiKey::ApiVersions
        | ApiKey::CreateTopics
        | ApiKey::ListOffsets
        | ApiKey::OffsetForLeaderEpoch => context.connection.is_of_node(),
        _ => authorization == Authorization::Cluster(Operation::ClusterAction),
    };
    is_between_nodes && common.rights(context).quiet().allow(Operation::ClusterAction, Resource::Cluster)
}

/// The position of the throttle time among the fields of a response; `None` if the version does not have it.
pub fn throttle_field(schema: &MessageSchema, version: i16) -> Option<usize> {
    let mut fields = schema.body.fields.iter().filter(|field| field.versions.contains(version));
    fields.position(|field| field.name == "ThrottleTimeMs")
}
