//! The requests that call a connector without starting it. Each runs on a thread of its own.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_client_core::admin::transactions::terminate_transaction;
use klamm_client_core::runtime::BoxFuture;
use klamm_connect_api::{Failure, Problem, Properties};
use serde_json::Value;

use crate::config::clients::Client;
use crate::config::common::CONNECTOR_CLASS;
use crate::config::connector::ConnectorConfig;
use crate::config::refused;
use crate::errors::kinds::of_request;
use crate::instance::thread::{Work, once};
use crate::offsets::connector::ConnectorOffsets;
use crate::offsets::fault::OffsetsFault;
use crate::offsets::rest;
use crate::setup::Environment;
use crate::validation::{self, Validation};

const PROBE_TIMEOUT: Duration = Duration::from_secs(20);

/// It is shorter than the 90 s of a REST request, so that the response names the cause.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(80);

pub fn validate(
    environment: Arc<Environment>,
    raw: Properties,
    probes: bool,
) -> BoxFuture<'static, Result<Validation, String>> {
    let work: Work<Result<Validation, Failure>> = Box::new(move || {
        Box::pin(async move {
            let config = environment.resolve(&raw)?;
            let mut validation = validation::validate(&config, Vec::new());
            validation.refuse_misspellings();
            let probed = match probes && validation.problems().is_empty() {
                true => probe(&environment, &config).await,
                false => Vec::new(),
            };
            Ok(if probed.is_empty() { validation } else { validation::validate(&config, probed) })
        })
    });
    let result = once("the validation", PROBE_TIMEOUT * 2, work);
    Box::pin(async { result.await.flatten().map_err(|failure| failure.message) })
}

async fn probe(environment: &Environment, config: &ConnectorConfig<'_>) -> Vec<Problem> {
    let context = config
        .context(None, Rc::new(ConnectorOffsets::of_worker(config.name(), environment.offsets.clone())));
    tokio::time::timeout(PROBE_TIMEOUT, (config.functions.probe)(&config.settings, &context))
        .await
        .unwrap_or_else(|_| {
            let message =
                format!("the connector's system has not answered within {} s", PROBE_TIMEOUT.as_secs());
            vec![Problem::new(&CONNECTOR_CLASS, message)]
        })
}

pub fn fence(
    environment: Arc<Environment>,
    raw: Properties,
    task_count: usize,
) -> BoxFuture<'static, Result<(), Failure>> {
    let work: Work<Result<(), Failure>> = Box::new(move || {
        Box::pin(async move {
            let config = resolved(&environment, &raw)?;
            let admin = config
                .client(Client::Admin, &format!("connector-worker-adminclient-{}", config.name()))?
                .admin()?;
            for id in (0..).take(task_count).map(|task| config.transactional_id(task)) {
                let fenced = terminate_transaction(&admin, &id).await;
                fenced.map_err(|fault| {
                    config.secrets.hide_in(of_request(&fault).context(format!("cannot fence {id}")))
                })?;
            }
            Ok(())
        })
    });
    let result = once("the fencing", REQUEST_TIMEOUT, work);
    Box::pin(async { result.await.flatten() })
}

pub fn offsets(
    environment: Arc<Environment>,
    raw: Properties,
) -> BoxFuture<'static, Result<Value, OffsetsFault>> {
    let work: Work<Result<Value, OffsetsFault>> = Box::new(move || {
        Box::pin(async move {
            let config = resolved(&environment, &raw)?;
            rest::read(&config, environment.offsets.clone()).await.map_err(|fault| hidden(&config, fault))
        })
    });
    let result = once("the reading of offsets", REQUEST_TIMEOUT, work);
    Box::pin(async { result.await? })
}

pub fn modify_offsets(
    environment: Arc<Environment>,
    raw: Properties,
    request: Option<Value>,
) -> BoxFuture<'static, Result<String, OffsetsFault>> {
    let work: Work<Result<String, OffsetsFault>> = Box::new(move || {
        Box::pin(async move {
            let config = resolved(&environment, &raw)?;
            rest::modify(&config, environment.offsets.clone(), request.as_ref())
                .await
                .map_err(|it| hidden(&config, it))
        })
    });
    let result = once("the change of offsets", REQUEST_TIMEOUT, work);
    Box::pin(async { result.await? })
}

/// A configuration whose placeholders all have values.
fn resolved<'a>(environment: &'a Environment, raw: &'a Properties) -> Result<ConnectorConfig<'a>, Failure> {
    let config = environment.resolve(raw)?;
    if config.unresolved.is_empty() {
        Ok(config)
    } else {
        Err(config.secrets.hide_in(refused(&config.unresolved)))
    }
}

fn hidden(config: &ConnectorConfig<'_>, mut fault: OffsetsFault) -> OffsetsFault {
    let (OffsetsFault::BadRequest(message) | OffsetsFault::Failed(message)) = &mut fault;
    *message = config.secrets.hide(message);
    fault
}
