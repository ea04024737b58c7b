//! The clients that have asked for their subscription or have pushed, with Kafka's rules for when they may do so.
//!
//! | Request | Accepted |
//! |---|---|
//! | GetTelemetrySubscriptions | an interval after the last request, or after an error that a new subscription resolves |
//! | PushTelemetry | after a GetTelemetrySubscriptions that was not early, an interval after the last push, or as the last one |
//!
//! A changed subscription resets the times. Clients expire when the next request or scrape finds them overdue.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::{ErrorCode, Mono, Uuid};
use klamm_coordinator::timers::Timers;
use klamm_settings::TelemetrySettings;

use super::series::{Push, Series};
use super::subscriptions::{ClientIdentity, Selection};

/// A client is forgotten after three intervals without a request, but not before this time. Its last values stay for this
/// long after it has stopped, so that a scrape sees them.
const KEPT_MS_MIN: i64 = 60_000;

/// A request of a client.
pub struct Visit<'a> {
    pub identity: &'a Arc<ClientIdentity>,
    pub selection: &'a Selection,
    pub settings: &'a TelemetrySettings,
    pub now: Mono,
}

/// A client with its last values.
#[derive(Clone, Debug, Default)]
pub struct ClientSeries {
    pub identity: Arc<ClientIdentity>,
    /// Sorted by name and labels.
    pub series: Arc<Vec<Series>>,
}

/// Counters since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TelemetryCounts {
    pub pushes: u64,
    /// Pushes that could not be read, or were too large after decompression.
    pub invalid_pushes: u64,
    pub throttled_requests: u64,
    pub unknown_subscriptions: u64,
    /// Data points beyond a limit.
    pub dropped_series: u64,
}

/// A copy of the receiver's state.
#[derive(Clone, Debug, Default)]
pub struct TelemetryMetrics {
    /// Number of known clients, also those without series.
    pub instances: usize,
    pub clients: Vec<ClientSeries>,
    pub bytes: usize,
    pub counts: TelemetryCounts,
}

#[derive(Default)]
struct Client {
    last: ClientSeries,
    bytes: usize,
    /// When the series are outdated, also if the client sends requests that are refused.
    outdated_at: Option<Mono>,
    pace: Pace,
}

/// When a client has sent its requests for one subscription.
#[derive(Default)]
struct Pace {
    subscription_id: i32,
    asked_at: Option<Mono>,
    pushed_at: Option<Mono>,
    /// It has not pushed since it has asked.
    may_push: bool,
    /// Its last push was refused with an error after which it asks again.
    may_ask: bool,
    has_terminated: bool,
}

#[derive(Default)]
pub struct Clients {
    by_id: BTreeMap<Uuid, Client>,
    /// When clients without series expire, and those with series. If there are too many, the first kind gives way.
    expiry: [Timers<Uuid>; 2],
    series: usize,
    bytes: usize,
    pub counts: TelemetryCounts,
}

impl Clients {
    /// GetTelemetrySubscriptions.
    ///
    /// # Errors
    /// THROTTLING_QUOTA_EXCEEDED, INVALID_REQUEST
    pub fn ask(&mut self, visit: &Visit<'_>) -> Result<(), ErrorCode> {
        let pace = self.visited(visit)?;
        let may_ask = std::mem::take(&mut pace.may_ask);
        if !is_early(pace.asked_at.max(pace.pushed_at), visit) {
            pace.asked_at = Some(visit.now);
            pace.may_push = true;
        } else if !may_ask {
            self.counts.throttled_requests += 1;
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        Ok(())
    }

    /// Decides on a PushTelemetry before its metrics are read. `fault` is what is wrong with the request itself.
    ///
    /// # Errors
    /// INVALID_REQUEST, THROTTLING_QUOTA_EXCEEDED, or the fault.
    pub fn admit(
        &mut self,
        visit: &Visit<'_>,
        is_last: bool,
        fault: Option<ErrorCode>,
    ) -> Result<(), ErrorCode> {
        let pace = self.visited(visit)?;
        let is_due = pace.may_push || !is_early(pace.pushed_at, visit);
        let error = match () {
            () if pace.has_terminated => Some(ErrorCode::InvalidRequest),
            () if !is_due && !is_last => Some(ErrorCode::ThrottlingQuotaExceeded),
            () => fault,
        };
        if is_due {
            pace.pushed_at = Some(visit.now);
            pace.may_push = false;
        }
        pace.may_ask =
            matches!(error, Some(ErrorCode::UnknownSubscriptionId | ErrorCode::UnsupportedCompressionType));
        pace.has_terminated |= is_last;
        self.counts.throttled_requests += u64::from(error == Some(ErrorCode::ThrottlingQuotaExceeded));
        self.counts.unknown_subscriptions += u64::from(error == Some(ErrorCode::UnknownSubscriptionId));
        error.map_or(Ok(()), Err)
    }

    /// Replaces the series of a client by those of its push, which is sorted. Returns the number of dropped ones.
    pub fn store(&mut self, visit: &Visit<'_>, push: Push) -> u64 {
        let id = visit.identity.instance_id;
        self.counts.pushes += 1;
        // Other requests may have displaced the client while its push was read.
        let Some(mut client) = self.remove(id) else { return 0 };
        let mut kept = Vec::new();
        let mut dropped = push.dropped;
        client.bytes = 0;
        client.outdated_at = Some(visit.now.plus_ms(kept_ms(visit)));
        for sample in push.samples {
            let bytes = client.bytes + sample.series.held_bytes();
            if self.series + kept.len() < visit.settings.series_max
                && self.bytes + bytes <= visit.settings.memory_max
            {
                client.bytes = bytes;
                kept.push(sample.applied_to(&client.last.series));
            } else {
                dropped += 1;
            }
        }
        kept.shrink_to_fit();
        client.last.series = Arc::new(kept);
        self.insert(client, visit);
        self.counts.dropped_series += dropped;
        dropped
    }

    pub fn metrics(&mut self, now: Mono) -> TelemetryMetrics {
        self.expire(now);
        let current = self.by_id.values().filter(|it| it.outdated_at.is_some_and(|at| now < at));
        let clients = current.map(|it| &it.last).filter(|it| !it.series.is_empty()).cloned();
        TelemetryMetrics {
            instances: self.by_id.len(),
            clients: clients.collect(),
            bytes: self.bytes,
            counts: self.counts,
        }
    }

    /// Notes a request. Instance ids are visible in the metrics, so only the same principal may use one again.
    fn visited(&mut self, visit: &Visit<'_>) -> Result<&mut Pace, ErrorCode> {
        let ClientIdentity { instance_id, principal, .. } = &**visit.identity;
        self.expire(visit.now);
        if self.by_id.get(instance_id).is_some_and(|it| it.last.identity.principal != *principal) {
            return Err(ErrorCode::InvalidRequest);
        }
        let mut client = self.remove(*instance_id).unwrap_or_default();
        while self.by_id.len() >= visit.settings.clients_max
            && let Some(displaced) = self.expiry.iter_mut().find_map(|timers| timers.take_due(Mono::NEVER))
        {
            self.remove(displaced);
        }
        if client.pace.subscription_id != visit.selection.subscription_id {
            client.pace = Pace { subscription_id: visit.selection.subscription_id, ..Pace::default() };
        }
        if visit.selection.metrics.is_empty() || client.outdated_at.is_some_and(|at| at <= visit.now) {
            client.last.series = Arc::default();
            client.bytes = 0;
        }
        client.last.identity = visit.identity.clone();
        Ok(&mut self.insert(client, visit).pace)
    }

    fn insert(&mut self, client: Client, visit: &Visit<'_>) -> &mut Client {
        let id = visit.identity.instance_id;
        let kept_ms = if client.pace.has_terminated { KEPT_MS_MIN } else { kept_ms(visit) };
        self.expiry[usize::from(!client.last.series.is_empty())].set(id, visit.now.plus_ms(kept_ms));
        self.series += client.last.series.len();
        self.bytes += client.bytes;
        self.by_id.entry(id).or_insert(client)
    }

    fn remove(&mut self, id: Uuid) -> Option<Client> {
        let client = self.by_id.remove(&id)?;
        self.expiry.iter_mut().for_each(|timers| timers.cancel(&id));
        self.series -= client.last.series.len();
        self.bytes -= client.bytes;
        Some(client)
    }

    fn expire(&mut self, now: Mono) {
        while let Some(id) = self.expiry.iter_mut().find_map(|timers| timers.take_due(now)) {
            self.remove(id);
        }
    }
}

fn kept_ms(visit: &Visit<'_>) -> i64 {
    (3 * i64::from(visit.selection.interval_ms)).max(KEPT_MS_MIN)
}

fn is_early(last: Option<Mono>, visit: &Visit<'_>) -> bool {
    last.is_some_and(|last| visit.now < last.plus_ms(visit.selection.interval_ms.into()))
}
