//! Rates and latencies, as the difference between the counters now and at an earlier request.

use std::collections::BTreeMap;

use klamm_base::Mono;
use klamm_base::lock::Mutex;
use klamm_console::node::{Activity, ApiActivity, ListenerActivity};
use klamm_node::Services;
use klamm_wire::ApiKey;

use klamm_server::metrics::Observed;
use klamm_server::metrics::process::Process;
use klamm_server::observing::activity::waiting;
use klamm_server::observing::counting::Counts;

/// Minimum time between the two readings that are kept.
const APART_MS: i64 = 30_000;
/// Maximum length of the window. After a pause, a longer one is replaced as soon as one of [`WINDOW_MIN_MS`] exists.
const WINDOW_MAX_MS: i64 = 120_000;
const WINDOW_MIN_MS: i64 = 1_000;

/// The older and the newer of the kept readings. At first both are the start, when all counters were 0.
#[derive(Default)]
pub struct Readings(Mutex<[Sample; 2]>);

#[derive(Clone, Default)]
struct Sample {
    at: Mono,
    cpu_seconds: f64,
    /// Counts of responses by API key.
    apis: BTreeMap<i16, Responses>,
}

#[derive(Clone, Default)]
struct Responses {
    micros: Counts,
    errors: u64,
}

impl Readings {
    pub fn activity(&self, observed: &Observed) -> Activity {
        let at = observed.work.clock.mono();
        let process = Process::default().look(at);
        let now = Sample { at, cpu_seconds: process.cpu_seconds.unwrap_or(0.0), apis: responses(observed) };
        let before = self.before(&now);
        let pools = observed.pools.metrics();
        let sessions = Services(&observed.work.node).fetch_sessions();
        Activity {
            node_id: observed.work.node.settings().identity.node_id,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            uptime_ms: at.ms_since(Mono::ZERO),
            window_ms: at.ms_since(before.at),
            requests: requests(observed, &before, &now),
            listeners: listeners(observed),
            fetch_sessions: sessions.sessions,
            fetch_session_partitions: sessions.partitions,
            buffer_bytes: pools.request_bytes + pools.response_bytes,
            resident_bytes: process.resident_bytes,
            cpu_cores_used: process
                .cpu_seconds
                .map(|cpu| (cpu - before.cpu_seconds) / now.seconds_since(&before)),
            cpu_cores: observed.work.node.settings().threads.processors,
            open_files: process.open_fds,
            open_files_max: process.max_fds,
        }
    }

    /// The reading at which the window begins.
    fn before(&self, now: &Sample) -> Sample {
        let [older, newer] = &mut *self.0.lock();
        if now.at.ms_since(newer.at) >= APART_MS {
            *older = std::mem::replace(newer, now.clone());
        }
        let is_outdated =
            now.at.ms_since(older.at) > WINDOW_MAX_MS && now.at.ms_since(newer.at) >= WINDOW_MIN_MS;
        if is_outdated { newer.clone() } else { older.clone() }
    }
}

impl Sample {
    fn seconds_since(&self, before: &Sample) -> f64 {
        self.at.micros_since(before.at).max(1) as f64 / 1e6
    }
}

fn responses(observed: &Observed) -> BTreeMap<i16, Responses> {
    let mut apis = BTreeMap::<i16, Responses>::new();
    for network_thread in observed.requests.by_thread() {
        let of_clients = ApiKey::ALL.iter().filter_map(|api| Some((*api, network_thread.of(*api)?)));
        for (api, metrics) in
            of_clients.chain(network_thread.node_fetches().map(|metrics| (ApiKey::Fetch, metrics)))
        {
            let sum = apis.entry(api.key()).or_default();
            sum.micros.add(&metrics.total);
            sum.errors += metrics.errors.iter().filter(|(code, _)| *code != 0).map(|(_, n)| n).sum::<u64>();
        }
    }
    apis
}

fn requests(observed: &Observed, before: &Sample, now: &Sample) -> Vec<ApiActivity> {
    let waiting =
        waiting::by_kind(observed.requests.by_thread().iter().map(|network_thread| &network_thread.waiting));
    let of_api = |api: &ApiKey| {
        let of_versions =
            waiting.range((api.key(), i16::MIN)..=(api.key(), i16::MAX)).map(|(_, found)| found);
        ApiActivity {
            waiting: of_versions.clone().map(|(count, _)| count).sum(),
            longest_wait_ms: of_versions.map(|(_, oldest)| now.at.ms_since(oldest.begin)).max(),
            ..answered(*api, before, now)
        }
    };
    let mut apis: Vec<_> =
        ApiKey::ALL.iter().map(of_api).filter(|it| it.per_second > 0.0 || it.waiting > 0).collect();
    apis.sort_by(|a, b| b.per_second.total_cmp(&a.per_second));
    apis
}

fn answered(api: ApiKey, before: &Sample, now: &Sample) -> ApiActivity {
    let [earlier, later] = [before, now].map(|it| it.apis.get(&api.key()).cloned().unwrap_or_default());
    let micros = later.micros.since(&earlier.micros);
    let seconds = now.seconds_since(before);
    let quantile_ms = |part| (micros.total() > 0).then(|| micros.quantile(part) / 1_000.0);
    ApiActivity {
        api: api.name().to_owned(),
        per_second: micros.total() as f64 / seconds,
        errors_per_second: later.errors.saturating_sub(earlier.errors) as f64 / seconds,
        median_ms: quantile_ms(0.5),
        p99_ms: quantile_ms(0.99),
        waiting: 0,
        longest_wait_ms: None,
    }
}

fn listeners(observed: &Observed) -> Vec<ListenerActivity> {
    let listeners = observed.admissions.iter().flat_map(|admission| admission.listeners());
    let described = listeners.map(|it| ListenerActivity {
        name: it.name.to_string(),
        connections: it.connections,
        accepted: it.accepted,
        refused: it.refused,
    });
    described.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_is_recent_from_the_second_request_on() {
        let readings = Readings::default();
        let begin = |seconds: u64| {
            readings.before(&Sample { at: Mono(seconds * 1_000_000), ..Sample::default() }).at.0 / 1_000_000
        };
        assert_eq!([5, 31, 60, 61, 90, 1_000, 1_010, 1_030].map(begin), [0, 0, 0, 31, 31, 61, 1_000, 1_000]);
    }
}
