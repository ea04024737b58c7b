//! The metrics of connectors and tasks in Prometheus's format.
//!
//! Those that begin with `kafka_` have the names that the JMX exporter's `examples/kafka-connect.yml` gives Java's.

use std::sync::Arc;

use klamm_base::SortedMap;

use crate::config::classes::ConnectorType::{self, Sink, Source};
use crate::event::State;
use crate::instance::Instance;
use crate::instance::counters::{Counter, Counters};

/// The name, the type of the tasks that have it, and its value.
type Series = (&'static str, Option<ConnectorType>, fn(&Counters) -> &Counter);

const OF_TASKS: &[Series] = &[
    ("kafka_connect_source_task_source_record_poll_total", Some(Source), |it| &it.received),
    ("kafka_connect_source_task_source_record_write_total", Some(Source), |it| &it.sent),
    ("kafka_connect_source_task_source_record_active_count", Some(Source), |it| &it.active),
    ("kafka_connect_sink_task_sink_record_read_total", Some(Sink), |it| &it.received),
    ("kafka_connect_sink_task_sink_record_send_total", Some(Sink), |it| &it.sent),
    ("kafka_connect_sink_task_partition_count", Some(Sink), |it| &it.partitions),
    ("kafka_connect_sink_task_offset_commit_completion_total", Some(Sink), |it| &it.commits),
    ("kafka_connect_task_error_total_record_failures", None, |it| &it.failures),
    ("kafka_connect_task_error_total_record_errors", None, |it| &it.errors),
    ("kafka_connect_task_error_total_records_skipped", None, |it| &it.skipped),
    ("kafka_connect_task_error_total_retries", None, |it| &it.retries),
    ("kafka_connect_task_error_total_errors_logged", None, |it| &it.logged),
    ("kafka_connect_task_error_deadletterqueue_produce_requests", None, |it| &it.dead_letters),
    ("kafka_connect_task_error_deadletterqueue_produce_failures", None, |it| &it.failed_dead_letters),
    ("kafka_connect_task_error_last_error_timestamp", None, |it| &it.last_error_ms),
    ("klamm_connect_sink_task_lag_max", Some(Sink), |it| &it.lag_max),
    ("klamm_connect_task_commits_total", None, |it| &it.commits),
    ("klamm_connect_task_failed_commits_total", None, |it| &it.failed_commits),
    ("klamm_connect_task_restarts_total", None, |it| &it.restarts),
];

const TASK_STATUS: &str = "kafka_connect_connector_status";
const CONNECTOR_STATUS: &str = "klamm_connect_connector_status";
const REFUSED: &str = "klamm_connect_task_refused_metrics_total";

/// The labels and the value of a line.
type Sample = (String, u64);

pub fn text(instances: &[Arc<Instance>]) -> String {
    let (tasks, connectors): (Vec<&Instance>, Vec<&Instance>) =
        instances.iter().map(|instance| &**instance).partition(|instance| instance.task.is_some());
    let mut text = String::new();
    push(&mut text, "kafka_connect_worker_connector_count", vec![(String::new(), connectors.len() as u64)]);
    push(&mut text, "kafka_connect_worker_task_count", vec![(String::new(), tasks.len() as u64)]);
    for state in State::ALL.into_iter().filter(|state| *state != State::Stopped).map(Some).chain([None]) {
        let count = |tasks: &[&Instance]| {
            let count = tasks.iter().filter(|task| state.is_none_or(|state| task.state() == state)).count();
            (label("connector", &tasks[0].connector), count as u64)
        };
        let name =
            format!("kafka_connect_worker_connector_{}_task_count", state.map_or("total".to_owned(), status));
        push(&mut text, &name, tasks.chunk_by(|a, b| a.connector == b.connector).map(count).collect());
    }
    for (name, instances) in [(TASK_STATUS, &tasks), (CONNECTOR_STATUS, &connectors)] {
        let sample = |it: &&Instance| (format!("{},{}", labels(it), label("status", &status(it.state()))), 1);
        push(&mut text, name, instances.iter().map(sample).collect());
    }
    for (name, kind, counter) in OF_TASKS {
        let own = tasks.iter().filter(|task| kind.is_none() || task.kind == *kind);
        push(&mut text, name, own.map(|task| (labels(task), counter(&task.counters).get())).collect());
    }
    let refused = |it: &Arc<Instance>| (labels(it), it.counters.published.refused());
    let refused = instances.iter().map(refused).filter(|(_, count)| *count > 0);
    push(&mut text, REFUSED, refused.collect());
    text + &published(instances)
}

/// The series of the plug-ins. Prometheus wants all lines of a name together, after one line with their type.
fn published(instances: &[Arc<Instance>]) -> String {
    let mut families: SortedMap<String, String> = SortedMap::default();
    for instance in instances {
        let metrics = &instance.counters.published;
        let own = labels(instance);
        metrics.compact();
        for sample in metrics.samples() {
            let name =
                if is_reserved(&sample.name) { format!("exported_{}", sample.name) } else { sample.name };
            let kind = if sample.is_counter { "counter" } else { "gauge" };
            let more: String =
                sample.labels.iter().map(|(name, value)| format!(",{}", label(name, value))).collect();
            let family = families.entry(name.clone()).or_insert_with(|| format!("# TYPE {name} {kind}\n"));
            *family += &format!("{name}{{{own}{more}}} {}\n", sample.value);
        }
    }
    families.into_values().collect()
}

/// Whether the worker has a series with this name.
fn is_reserved(name: &str) -> bool {
    name.starts_with("kafka_connect_worker_")
        || [TASK_STATUS, CONNECTOR_STATUS, REFUSED].contains(&name)
        || OF_TASKS.iter().any(|(own, ..)| *own == name)
}

fn push(text: &mut String, name: &str, samples: Vec<Sample>) {
    if !samples.is_empty() {
        *text += &format!("# TYPE {name} {}\n", if name.ends_with("_total") { "counter" } else { "gauge" });
    }
    for (labels, value) in samples {
        *text += &if labels.is_empty() {
            format!("{name} {value}\n")
        } else {
            format!("{name}{{{labels}}} {value}\n")
        };
    }
}

fn status(state: State) -> String {
    state.name().to_ascii_lowercase()
}

fn labels(instance: &Instance) -> String {
    let task = instance.task.map(|task| format!(",task=\"{task}\""));
    label("connector", &instance.connector) + &task.unwrap_or_default()
}

fn label(name: &str, value: &str) -> String {
    format!("{name}=\"{}\"", value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}
