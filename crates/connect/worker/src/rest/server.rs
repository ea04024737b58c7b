//! The resources about the worker itself: its version, health, metrics and loggers (Kafka: `RootResource`,
//! `LoggingResource`).

use std::time::Duration;

use klamm_audit::Audit;
use klamm_connect_runtime::State;
use klamm_http::{Request, Response, Status};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::body;
use super::views::{empty, respond};
use crate::brokers::Brokers;
use crate::configs::ConfigRecord;
use crate::group::Leader;
use crate::herder::{Herder, VERSION};
use crate::options::LoggerLevel;
use crate::refusal::Refusal;

/// Maximum time for which a health check waits for the worker to be in its group.
const HEALTH_TIME_MAX: Duration = Duration::from_secs(10);
/// Maximum time for which it waits for a broker. Kubernetes gives a probe one second.
const BROKER_TIME_MAX: Duration = Duration::from_millis(500);
/// Maximum number of failed connectors that a health check names.
const NAMES_MAX: usize = 10;
const LEVELS: [&str; 8] = ["OFF", "FATAL", "ERROR", "WARN", "INFO", "DEBUG", "TRACE", "ALL"];

pub fn root(cluster_id: Option<&str>) -> Value {
    json!({"version": VERSION, "commit": concat!("klamm-", env!("CARGO_PKG_VERSION")), "kafka_cluster_id": cluster_id})
}

/// What `/health` says about the brokers and the audit log.
pub struct BrokerCheck {
    pub brokers: Brokers,
    /// False if the API has logins: `/health` needs none, and the cause of an outage can reveal addresses and
    /// the name of the worker's user. The names of connectors are then left out too.
    pub shows_cause: bool,
    pub audit: Audit,
}

/// An outage of the brokers changes only the message, since a restart of the worker would not end it.
pub async fn health_response(status: Status, word: &str, message: &str, check: &BrokerCheck) -> Response {
    let message = match check.brokers.reach(BROKER_TIME_MAX).await {
        Ok(()) => message.to_owned(),
        Err(failure) if check.shows_cause => format!("{message} It {}", failure.message),
        Err(_) => format!("{message} It cannot reach bootstrap.servers."),
    };
    let message = match check.audit.trouble() {
        None => message,
        Some(trouble) if check.shows_cause => {
            format!("{message} Its audit log is incomplete: {}.", trouble.cause)
        }
        Some(_) => format!("{message} Its audit log is incomplete."),
    };
    respond(status, &json!({"status": word, "message": message}))
}

pub async fn health(herder: &Herder, check: &BrokerCheck) -> Response {
    let joined = timeout(HEALTH_TIME_MAX, herder.changes.until(&|| herder.leader() != Leader::Unknown)).await;
    let (status, word, message) = match joined {
        Ok(()) => (Status::Ok, "healthy", "Worker has completed startup and is ready to handle requests."),
        Err(_) => (
            Status::InternalServerError,
            "unhealthy",
            "Worker was unable to handle this request and may be unable to handle other requests. \
             It cannot join its group.",
        ),
    };
    let message = format!("{message}{}", failures(herder, check.shows_cause));
    health_response(status, word, &message, check).await
}

/// A sentence about the connectors of the group that have failed or have a failed task, if there are any. The
/// status stays, because a restart of the worker would not repair them, and would interrupt the others.
fn failures(herder: &Herder, shows_names: bool) -> String {
    let configs = herder.configs.state();
    let statuses = herder.statuses.state();
    let mut names = Vec::new();
    for (job, status) in &statuses.jobs {
        if status.state == State::Failed && configs.version_of(job).is_some() {
            names.push(job.connector.as_str());
        }
    }
    names.dedup();
    let counted = match names.len() {
        0 => return String::new(),
        1 => " It knows of 1 failed connector".to_owned(),
        count => format!(" It knows of {count} failed connectors"),
    };
    if !shows_names {
        return format!("{counted}.");
    }
    let more = if names.len() > NAMES_MAX { " and others" } else { "" };
    names.truncate(NAMES_MAX);
    format!("{counted}: {}{more}.", names.join(", "))
}

pub fn metrics(herder: &Herder, audit: &Audit) -> Response {
    let mut text = herder.worker.metrics();
    if audit.is_on() {
        let name = "klamm_connect_audit_failing";
        let help = "1 if the audit log cannot be written, or has lost events in the last hour.";
        let value = u8::from(audit.trouble().is_some());
        text.push_str(&format!("# HELP {name} {help}\n# TYPE {name} gauge\n{name} {value}\n"));
    }
    if !herder.is_standalone() {
        append_group_metrics(&mut text, herder);
    }
    Response::new(Status::Ok, "text/plain; version=0.0.4; charset=utf-8", text)
}

fn append_group_metrics(text: &mut String, herder: &Herder) {
    let mut append = |name: &str, kind: &str, help: &str, value: i64| {
        let name = format!("kafka_connect_worker_rebalance_{name}");
        text.push_str(&format!("# HELP {name} {help}\n# TYPE {name} {kind}\n{name} {value}\n"));
    };
    let rebalances = herder.membership.borrow().rebalances as i64;
    let generation = i64::from(herder.membership.borrow().generation);
    let is_rebalancing = i64::from(!herder.is_stable());
    let is_leader = i64::from(herder.leader() == Leader::Local);
    append(
        "completed_rebalances_total",
        "counter",
        "Number of assignments that this worker has received.",
        rebalances,
    );
    append("epoch", "gauge", "The generation of the group.", generation);
    append("rebalancing", "gauge", "1 while this worker waits for an assignment.", is_rebalancing);
    append("is_leader", "gauge", "1 if this worker leads its group.", is_leader);
}

pub fn loggers(herder: &Herder) -> Value {
    herder.log_levels.list().iter().map(|logger| (logger.name.clone(), level_json(logger))).collect()
}

pub fn logger(herder: &Herder, name: &str) -> Result<Value, Refusal> {
    match herder.log_levels.get(name) {
        Some(logger) => Ok(level_json(&logger)),
        None => Err(Refusal::not_found(format!("Logger {name} not found."))),
    }
}

pub async fn set_logger(herder: &Herder, request: &Request, name: &str) -> Result<Response, Refusal> {
    let level = body::config(request)?.values.remove("level");
    let given = level
        .ok_or_else(|| Refusal::bad_request("Desired 'level' parameter was not specified in request."))?;
    let level = given.to_ascii_uppercase();
    if !LEVELS.contains(&level.as_str()) {
        return Err(Refusal::not_found(format!("invalid log level '{given}'.")));
    }
    let is_for_cluster =
        request.head.parameter("scope").is_some_and(|scope| scope.eq_ignore_ascii_case("cluster"));
    if !is_for_cluster {
        let changed_loggers = herder.log_levels.set(name, &level);
        return Ok(respond(Status::Ok, &json!(changed_loggers)));
    }
    herder.configs.write(vec![ConfigRecord::LoggerLevel(name.to_owned(), level)]).await?;
    Ok(empty(Status::NoContent))
}

fn level_json(logger: &LoggerLevel) -> Value {
    json!({"level": logger.level, "last_modified": logger.last_modified})
}
