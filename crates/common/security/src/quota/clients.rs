//! One kind of quota for all users and client ids: counts what they use, and returns their throttle times. Kafka:
//! `ClientQuotaManager`, `ClientRequestQuotaManager`, `ControllerMutationQuotaManager`.

use klamm_base::Mono;
use klamm_config::quotas::{QuotaSettings, QuotaWindow};

use super::accounts::Accounts;
use super::kind::QuotaKind;
use super::limits::{Client, Limits, Sharing};
use super::rate::{Rate, Used};
use super::token_bucket::TokenBucket;

/// The default length of the samples of Kafka's metrics.
const THROTTLES_PERIOD_MS: i64 = 30_000;

#[derive(Debug, Default)]
struct Account {
    rate: Rate,
    /// The token bucket, which only the quota of controller mutations uses.
    bucket: TokenBucket,
    /// The current period, and the one with throttle times before it.
    throttles: [Throttles; 2],
}

/// The throttle times above 0 in one period.
#[derive(Clone, Copy, Debug, Default)]
struct Throttles {
    period: i64,
    count: u64,
    sum_ms: u64,
}

impl Account {
    fn note(&mut self, throttle_ms: i32, now: Mono) -> i32 {
        if throttle_ms > 0 {
            let period = ms(now) / THROTTLES_PERIOD_MS;
            if self.throttles[0].period != period {
                self.throttles = [Throttles { period, ..Throttles::default() }, self.throttles[0]];
            }
            self.throttles[0].count += 1;
            self.throttles[0].sum_ms += u64::from(throttle_ms.unsigned_abs());
        }
        throttle_ms
    }

    fn mean_throttle_ms(&self, now: Mono) -> f64 {
        let recent = self.throttles.iter().filter(|of| of.period + 1 >= ms(now) / THROTTLES_PERIOD_MS);
        let (count, sum_ms) =
            recent.fold((0, 0), |(count, sum_ms), of| (count + of.count, sum_ms + of.sum_ms));
        sum_ms as f64 / count.max(1) as f64
    }
}

/// Outcome of a request that may be refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Admitted {
    /// Whether the request was admitted. If not, nothing was counted.
    pub is_admitted: bool,
    pub throttle_ms: i32,
}

impl Admitted {
    pub const AT_ONCE: Admitted = Admitted { is_admitted: true, throttle_ms: 0 };
}

/// A Fetch response that is about to be sent.
#[derive(Clone, Copy, Debug)]
pub struct FetchCharge {
    pub bytes: usize,
    /// Another quota throttles the client, so the response is empty in any case.
    pub is_throttled: bool,
}

/// The usage of the clients that share a quota.
#[derive(Clone, Debug, PartialEq)]
pub struct UsageMetrics {
    pub kind: QuotaKind,
    pub sharing: Sharing,
    /// The measured rate, in the unit of the quota.
    pub rate: f64,
    /// Mean of the throttle times above 0 in the last 30 to 60 seconds; 0 without any.
    pub throttle_ms: f64,
}

/// The accounts of one kind of quota, by user and client id. Clients without a quota have no account.
#[derive(Debug)]
pub struct ClientQuotas {
    kind: QuotaKind,
    window: QuotaWindow,
    limits: Limits,
    accounts: Accounts<Sharing, Account>,
}

impl ClientQuotas {
    pub fn new(kind: QuotaKind, settings: &QuotaSettings) -> ClientQuotas {
        let window = match kind {
            QuotaKind::ControllerMutation => settings.controller_window,
            QuotaKind::Produce | QuotaKind::Fetch | QuotaKind::Request => settings.window,
        };
        let accounts = Accounts::new(settings.usage_bytes_max);
        ClientQuotas { kind, window, limits: Limits::default(), accounts }
    }

    /// Replaces the quotas. What clients have used counts against the new ones.
    pub fn set_limits(&mut self, limits: Limits) {
        if limits.is_empty() {
            self.accounts.clear();
        }
        self.limits = limits;
    }

    /// Counts bytes, and returns the throttle time.
    pub fn charge_bytes(&mut self, client: Client<'_>, bytes: usize, now: Mono) -> i32 {
        let window = self.window;
        let Some((limit, account)) = self.open(client, now) else { return 0 };
        account.rate.record(window, bytes as f64, ms(now));
        let used = account.rate.measure(window, ms(now));
        account.note(used.throttle_ms(limit), now)
    }

    /// Counts the time of a request, and returns the throttle time. It is at most one sample, because a pause of the
    /// machine may have made the request slow.
    pub fn charge_time(&mut self, client: Client<'_>, micros: u64, now: Mono) -> i32 {
        let window = self.window;
        let Some((limit, account)) = self.open(client, now) else { return 0 };
        account.rate.record(window, percent_seconds(micros), ms(now));
        let used = account.rate.measure(window, ms(now));
        account.note(window.at_most_one_sample(used.throttle_ms(limit)), now)
    }

    /// Counts time that was used after the throttle time was determined.
    pub fn add_time(&mut self, client: Client<'_>, micros: u64, now: Mono) {
        let window = self.window;
        if let Some((_, account)) = self.open(client, now) {
            account.rate.record(window, percent_seconds(micros), ms(now));
        }
    }

    /// Maximum bytes of records for a Fetch: more would be throttled even for an idle client. `None` without a quota.
    pub fn fetch_bytes_max(&self, client: Client<'_>) -> Option<i32> {
        let (limit, _) = self.limits.find(client)?;
        Some((limit * (self.window.total_ms() - self.window.sample_ms) as f64 / 1000.0) as i32)
    }

    /// Counts a Fetch response if it may be sent. A response that is larger than the quota of a whole window, because its
    /// first batch is, gets through when the rest is within the quota. Kafka never sends it, so the consumer is stuck.
    pub fn admit_fetch(&mut self, client: Client<'_>, fetch: FetchCharge, now: Mono) -> Admitted {
        let window = self.window;
        let bytes = fetch.bytes as f64;
        let Some((limit, account)) = self.open(client, now) else {
            return Admitted { is_admitted: !fetch.is_throttled, throttle_ms: 0 };
        };
        account.rate.record(window, bytes, ms(now));
        let used = account.rate.measure(window, ms(now));
        let throttle_ms = account.note(used.throttle_ms(limit), now);
        let never_fits = bytes > limit * window.total_ms() as f64 / 1000.0;
        let is_rest_within = Used { sum: used.sum - bytes, ..used }.throttle_ms(limit) == 0;
        let is_admitted = !fetch.is_throttled && (throttle_ms == 0 || (never_fits && is_rest_within));
        if !is_admitted {
            account.rate.record(window, -bytes, ms(now));
        }
        Admitted { is_admitted, throttle_ms }
    }

    /// Counts created or deleted partitions. A strict request is refused while the client has a debt, and is not throttled
    /// otherwise. Any other request is admitted, and throttled for the debt that it leaves.
    pub fn admit_mutations(
        &mut self,
        client: Client<'_>,
        partitions: usize,
        is_strict: bool,
        now: Mono,
    ) -> Admitted {
        let window = self.window;
        let Some((limit, account)) = self.open(client, now) else { return Admitted::AT_ONCE };
        if is_strict && let Some(debt_ms) = account.bucket.debt_ms(window, limit, ms(now)) {
            return Admitted { is_admitted: false, throttle_ms: account.note(debt_ms, now) };
        }
        account.rate.record(window, partitions as f64, ms(now));
        account.bucket.take(window, limit, partitions as f64, ms(now));
        let debt_ms = account.bucket.debt_ms(window, limit, ms(now)).filter(|_| !is_strict);
        Admitted { is_admitted: true, throttle_ms: account.note(debt_ms.unwrap_or(0), now) }
    }

    /// The usage of all clients that have an account, in no particular order.
    pub fn metrics(&self, now: Mono) -> impl Iterator<Item = UsageMetrics> {
        self.accounts.iter().map(move |(sharing, account)| UsageMetrics {
            kind: self.kind,
            sharing: sharing.clone(),
            rate: account.rate.clone().measure(self.window, ms(now)).per_second(),
            throttle_ms: account.mean_throttle_ms(now),
        })
    }

    fn open(&mut self, client: Client<'_>, now: Mono) -> Option<(f64, &mut Account)> {
        let (limit, sharing) = self.limits.find(client)?;
        let heap_bytes = Rate::heap_bytes(self.window) + sharing.user.len() + sharing.client_id.len();
        Some((limit, self.accounts.open(sharing, heap_bytes, now)))
    }
}

fn ms(now: Mono) -> i64 {
    now.ms_since(Mono::ZERO)
}

/// A thread that is busy all the time uses 100 in a second.
fn percent_seconds(micros: u64) -> f64 {
    micros as f64 / 10_000.0
}
