//! The metrics of connectors and tasks in Prometheus's format.
//!
//! Those that begin with `kafka_` have the names that the JMX exporter's `examples/kafka-connect.yml` gives Java's.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::config::classes::ConnectorType;
use crate::event::State;
use crate::instance::Instance;
use crate::instance::counters::{Counter, Counters};

/// A series that has one line for each task.
struct TaskSeries {
    name: &'static str,
    /// The type of the tasks that have the series; `None` if all have it.
    kind: Option<ConnectorType>,
    counter: SelectCounter,
}

type SelectCounter = fn(&Counters) -> &Counter;

const fn of_sources(name: &'static str, counter: SelectCounter) -> TaskSeries {
    TaskSeries { name, kind: Some(ConnectorType::Source), counter }
}

const fn of_sinks(name: &'static str, counter: SelectCounter) -> TaskSeries {
    TaskSeries { name, kind: Some(ConnectorType::Sink), counter }
}

const fn of_all(name: &'static str, counter: SelectCounter) -> TaskSeries {
    TaskSeries { name, kind: None, counter }
}

const TASK_SERIES: &[TaskSeries] = &[
    of_sources("kafka_connect_source_task_source_record_poll_total", |task| &task.received),
    of_sources("kafka_connect_source_task_source_record_write_total", |task| &task.sent),
    of_sources("kafka_connect_source_task_source_record_active_count", |task| &task.active),
    of_sinks("kafka_connect_sink_task_sink_record_read_total", |task| &task.received),
    of_sinks("kafka_connect_sink_task_sink_record_send_total", |task| &task.sent),
    of_sinks("kafka_connect_sink_task_partition_count", |task| &task.partitions),
    of_sinks("kafka_connect_sink_task_offset_commit_completion_total", |task| &task.commits),
    of_all("kafka_connect_task_error_total_record_failures", |task| &task.failures),
    of_all("kafka_connect_task_error_total_record_errors", |task| &task.errors),
    of_all("kafka_connect_task_error_total_records_skipped", |task| &task.skipped),
    of_all("kafka_connect_task_error_total_retries", |task| &task.retries),
    of_all("kafka_connect_task_error_total_errors_logged", |task| &task.logged),
    of_all("kafka_connect_task_error_deadletterqueue_produce_requests", |task| &task.dead_letters),
    of_all("kafka_connect_task_error_deadletterqueue_produce_failures", |task| &task.failed_dead_letters),
    of_all("kafka_connect_task_error_last_error_timestamp", |task| &task.last_error_ms),
    of_sinks("klamm_connect_sink_task_lag_max", |task| &task.lag_max),
    of_all("klamm_connect_task_commits_total", |task| &task.commits),
    of_all("klamm_connect_task_failed_commits_total", |task| &task.failed_commits),
    of_all("klamm_connect_task_restarts_total", |task| &task.restarts),
];

const TASK_STATUS: &str = "kafka_connect_connector_status";
const CONNECTOR_STATUS: &str = "klamm_connect_connector_status";
const WARNINGS: &str = "klamm_connect_warnings";
const REFUSED: &str = "klamm_connect_task_refused_metrics_total";

/// The labels and the value of a line.
type Sample = (String, u64);

/// All metrics. The tasks of a connector must be next to each other in `instances`.
pub fn text(instances: &[Arc<Instance>]) -> String {
    let (tasks, connectors): (Vec<&Instance>, Vec<&Instance>) =
        instances.iter().map(|instance| &**instance).partition(|instance| instance.task.is_some());
    let mut text = String::new();
    push(&mut text, "kafka_connect_worker_connector_count", vec![(String::new(), connectors.len() as u64)]);
    push(&mut text, "kafka_connect_worker_task_count", vec![(String::new(), tasks.len() as u64)]);
    // Only a connector can be in the state STOPPED.
    for state in State::ALL.into_iter().filter(|state| *state != State::Stopped) {
        let name = format!("kafka_connect_worker_connector_{}_task_count", status(state));
        push(&mut text, &name, task_counts(&tasks, &|task| task.state() == state));
    }
    push(&mut text, "kafka_connect_worker_connector_total_task_count", task_counts(&tasks, &|_| true));
    push(&mut text, TASK_STATUS, statuses(&tasks));
    push(&mut text, CONNECTOR_STATUS, statuses(&connectors));
    for series in TASK_SERIES {
        push(&mut text, series.name, task_samples(series, &tasks));
    }
    let warnings =
        instances.iter().map(|instance| (labels(instance), instance.warnings().all().len() as u64));
    push(&mut text, WARNINGS, warnings.collect());
    push(&mut text, REFUSED, refusals(instances));
    text + &published(instances)
}

/// For each connector, the number of its tasks that meet a condition.
fn task_counts(tasks: &[&Instance], is_counted: &dyn Fn(&Instance) -> bool) -> Vec<Sample> {
    let mut samples = Vec::new();
    for of_connector in tasks.chunk_by(|a, b| a.connector == b.connector) {
        let count = of_connector.iter().filter(|task| is_counted(task)).count();
        samples.push((label("connector", &of_connector[0].connector), count as u64));
    }
    samples
}

/// The state of each instance is in a label, and the value is always 1.
fn statuses(instances: &[&Instance]) -> Vec<Sample> {
    let mut samples = Vec::new();
    for instance in instances {
        let status_label = label("status", &status(instance.state()));
        samples.push((format!("{},{status_label}", labels(instance)), 1));
    }
    samples
}

fn task_samples(series: &TaskSeries, tasks: &[&Instance]) -> Vec<Sample> {
    let mut samples = Vec::new();
    for task in tasks {
        if series.kind.is_none() || task.kind == series.kind {
            let counter = (series.counter)(&task.counters);
            samples.push((labels(task), counter.get()));
        }
    }
    samples
}

/// For each plug-in that has reached the maximum number of series, how many were refused.
fn refusals(instances: &[Arc<Instance>]) -> Vec<Sample> {
    let mut samples = Vec::new();
    for instance in instances {
        let count = instance.counters.published.refused();
        if count > 0 {
            samples.push((labels(instance), count));
        }
    }
    samples
}

/// The series of the plug-ins. Prometheus wants all lines of a name together, after one line with their type.
fn published(instances: &[Arc<Instance>]) -> String {
    let mut families: BTreeMap<String, String> = BTreeMap::default();
    for instance in instances {
        let metrics = &instance.counters.published;
        let instance_labels = labels(instance);
        metrics.compact();
        for sample in metrics.samples() {
            let name =
                if is_reserved(&sample.name) { format!("exported_{}", sample.name) } else { sample.name };
            let kind = if sample.is_counter { "counter" } else { "gauge" };
            let plugin_labels: String =
                sample.labels.iter().map(|(name, value)| format!(",{}", label(name, value))).collect();
            let family = families.entry(name.clone()).or_insert_with(|| format!("# TYPE {name} {kind}\n"));
            *family += &format!("{name}{{{instance_labels}{plugin_labels}}} {}\n", sample.value);
        }
    }
    families.into_values().collect()
}

/// Whether the worker has a series with this name.
fn is_reserved(name: &str) -> bool {
    name.starts_with("kafka_connect_worker_")
        || [TASK_STATUS, CONNECTOR_STATUS, WARNINGS, REFUSED].contains(&name)
        || TASK_SERIES.iter().any(|series| series.name == name)
}

/// Appends the lines of a series after one with its type, or nothing if it has no samples.
fn push(text: &mut String, name: &str, samples: Vec<Sample>) {
    if samples.is_empty() {
        return;
    }
    let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
    *text += &format!("# TYPE {name} {kind}\n");
    for (labels, value) in samples {
        if labels.is_empty() {
            *text += &format!("{name} {value}\n");
        } else {
            *text += &format!("{name}{{{labels}}} {value}\n");
        }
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
