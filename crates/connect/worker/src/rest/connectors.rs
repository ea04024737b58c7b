//! The resources under `/connectors` (Kafka: `ConnectorsResource`).

use std::collections::BTreeSet;

use klamm_base::percent::encode_segment;
use klamm_connect_api::Properties;
use klamm_connect_runtime::Target;
use klamm_http::{Request, Response, Status};
use serde_json::{Value, json};

use super::body::{self, Config};
use super::route::{Action, View, flag, values};
use super::views::{Views, empty, respond};
use crate::configs::Restart;
use crate::herder::{Herder, Probe, Put};
use crate::job::Job;
use crate::refusal::Refusal;
use crate::settings::{RESETS_TOPICS, TRACKS_TOPICS};

pub fn list(views: Views<'_>, request: &Request) -> Response {
    let names: Vec<String> = views.herder.configs.state().connectors.keys().cloned().collect();
    let expansions = values(&request.head, "expand");
    if expansions.is_empty() {
        return respond(Status::Ok, &json!(names));
    }
    // As in Java, a connector without a status is left out.
    let expand = |name: String| {
        let mut parts = json!({});
        if expansions.iter().any(|part| part == "status") {
            parts["status"] = views.status(&name, None)?;
        }
        if expansions.iter().any(|part| part == "info") {
            parts["info"] = views.info(&name).ok()?;
        }
        Some((name, parts))
    };
    respond(Status::Ok, &names.into_iter().filter_map(expand).collect())
}

pub async fn create(views: Views<'_>, request: &Request) -> Result<Response, Refusal> {
    let (new, nulls) = body::creation(&body::json(request)?).map_err(Refusal::bad_request)?;
    // Scripts create their connectors at each start, also while the external system is down. They must then
    // learn that the connector exists, and not that its probe has failed.
    let exists = views.herder.configs.state().connectors.contains_key(&new.name);
    let probe = if exists { Probe::Skip } else { Probe::ExternalSystem };
    views.herder.approve(&new.name, &new.config, &nulls, probe).await?;
    store(views, &new.name, &new.config, Put::Create(new.initial_state)).await
}

pub async fn handle(
    views: Views<'_>,
    request: &Request,
    name: &str,
    action: Action,
) -> Result<Response, Refusal> {
    let herder = views.herder;
    let accepted = |()| empty(Status::Accepted);
    let done = |()| empty(Status::NoContent);
    match action {
        Action::Show(view) => Ok(respond(Status::Ok, &show(views, name, view).await?)),
        Action::Delete => herder.delete(name).await.map(done),
        Action::PutConfig => put_config(views, name, body::config(request)?, Put::CreateOrReplace).await,
        Action::PatchConfig => patch_config(views, name, body::config(request)?).await,
        Action::Pause => herder.set_target(name, Target::Paused).await.map(accepted),
        Action::Resume => herder.set_target(name, Target::Started).await.map(accepted),
        Action::Stop => herder.set_target(name, Target::Stopped).await.map(done),
        Action::Restart => restart(views, request, name).await,
        Action::RestartTask(task) => restart_task(herder, name, task).await.map(done),
        Action::ResetTopics => reset_topics(herder, name).map(accepted),
        Action::AlterOffsets => modify_offsets(herder, name, Some(body::json(request)?)).await,
        Action::ResetOffsets => modify_offsets(herder, name, None).await,
    }
}

async fn show(views: Views<'_>, name: &str, view: View) -> Result<Value, Refusal> {
    match view {
        View::Info => views.info(name),
        View::Config => views.config(name),
        View::Status => views
            .status(name, None)
            .ok_or_else(|| Refusal::not_found(format!("No status found for connector {name}"))),
        View::Tasks => views.tasks(name),
        View::TaskStatus(task) => task_status(views, name, task),
        View::Topics => {
            tracks_topics(views.herder)?;
            Ok(views.topics(name))
        }
        View::Offsets => {
            let config = views.herder.config_of(name)?;
            Ok(views.herder.worker.offsets(name, config).await?)
        }
    }
}

fn task_status(views: Views<'_>, name: &str, task: i32) -> Result<Value, Refusal> {
    let not_found = || Refusal::not_found(format!("No status found for task {name}-{task}"));
    let number = u32::try_from(task).map_err(|_| not_found())?;
    views.task_status(&Job::task(name, number)).ok_or_else(not_found)
}

async fn put_config(views: Views<'_>, name: &str, config: Config, put: Put<'_>) -> Result<Response, Refusal> {
    let Config { values, nulls } = config.named(name).map_err(Refusal::bad_request)?;
    views.herder.approve(name, &values, &nulls, Probe::ExternalSystem).await?;
    store(views, name, &values, put).await
}

/// A null in the patch removes its setting.
async fn patch_config(views: Views<'_>, name: &str, patch: Config) -> Result<Response, Refusal> {
    let stored = views.herder.current_config(name).await?;
    let mut values = stored.clone();
    values.extend(patch.values);
    values.retain(|name, _| !patch.nulls.contains(name));
    put_config(views, name, Config { values, nulls: Vec::new() }, Put::Replace(&stored)).await
}

async fn store(views: Views<'_>, name: &str, config: &Properties, put: Put<'_>) -> Result<Response, Refusal> {
    let is_new = views.herder.put(name, config, put).await?;
    let info = views.info(name)?;
    if !is_new {
        return Ok(respond(Status::Ok, &info));
    }
    let location = format!("/connectors/{}", encode_segment(name));
    Ok(respond(Status::Created, &info).with_field("location", location))
}

async fn restart(views: Views<'_>, request: &Request, name: &str) -> Result<Response, Refusal> {
    let is_set = |parameter| flag(&request.head, parameter) == Some(true);
    let restart = Restart { includes_tasks: is_set("includeTasks"), is_only_failed: is_set("onlyFailed") };
    if !restart.includes_tasks && !restart.is_only_failed {
        views.herder.restart(&Job::connector(name)).await?;
        return Ok(empty(Status::NoContent));
    }
    // The status is read before the restart, because afterwards the failed jobs may already run again.
    let status = views.status(name, Some(restart));
    views.herder.request_restart(name, restart).await?;
    let status =
        status.ok_or_else(|| Refusal::not_found(format!("Status for connector {name} not found")))?;
    Ok(respond(Status::Accepted, &status))
}

async fn restart_task(herder: &Herder, name: &str, task: i32) -> Result<(), Refusal> {
    match u32::try_from(task) {
        Ok(task) => herder.restart(&Job::task(name, task)).await,
        Err(_) if herder.config_of(name).is_err() => Err(Refusal::unknown_connector(name)),
        Err(_) => Err(Refusal::not_found(format!("Unknown task: {name}-{task}"))),
    }
}

async fn modify_offsets(herder: &Herder, name: &str, body: Option<Value>) -> Result<Response, Refusal> {
    let body = body.as_ref().map(last_changes).transpose()?;
    let message = herder.modify_offsets(name, body).await?;
    Ok(respond(Status::Ok, &json!({"message": message})))
}

/// As in Java, only the last change of each partition counts.
fn last_changes(body: &Value) -> Result<Value, Refusal> {
    let changes = body["offsets"].as_array().filter(|changes| !changes.is_empty()).ok_or_else(|| {
        Refusal::bad_request("Partitions / offsets need to be provided for an alter offsets request")
    })?;
    let mut seen = BTreeSet::new();
    let mut last: Vec<&Value> = Vec::new();
    for change in changes.iter().rev() {
        let is_last_for_partition = seen.insert(change["partition"].to_string());
        if is_last_for_partition {
            last.push(change);
        }
    }
    last.reverse();
    if last.iter().any(|change| has_huge_number(&change["partition"]) || has_huge_number(&change["offset"])) {
        return Err(Refusal::bad_request(
            "A number in a partition or an offset must be between -2^63 and 2^63",
        ));
    }
    Ok(json!({"offsets": last}))
}

fn has_huge_number(object: &Value) -> bool {
    object.as_object().is_some_and(|fields| fields.values().any(exceeds_64_bits))
}

/// Whether a number does not fit into an i64, so that storing it would round it. From 2^64 on, the parser has
/// already done that.
fn exceeds_64_bits(value: &Value) -> bool {
    !value.is_i64() && value.as_f64().is_some_and(|number| number.abs() >= i64::MAX as f64)
}

fn tracks_topics(herder: &Herder) -> Result<(), Refusal> {
    if !herder.settings.flag(&TRACKS_TOPICS) {
        return Err(Refusal::Error(Status::Forbidden, "Topic tracking is disabled.".to_owned()));
    }
    Ok(())
}

fn reset_topics(herder: &Herder, name: &str) -> Result<(), Refusal> {
    tracks_topics(herder)?;
    if !herder.settings.flag(&RESETS_TOPICS) {
        return Err(Refusal::Error(Status::Forbidden, "Topic tracking reset is disabled.".to_owned()));
    }
    herder.reset_topics(name);
    Ok(())
}
