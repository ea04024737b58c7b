//! The requests that call a connector without starting it. Each runs on a thread of its own.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_client_core::admin::transactions::terminate_transaction;
use klamm_client_core::runtime::BoxFuture;
use klamm_connect_api::{Failure, Problem, Properties, Warnings};
use serde_json::Value;

use crate::config::clients::Client;
use crate::config::common::CONNECTOR_CLASS;
use crate::config::connector::ConnectorConfig;
use crate::config::refused;
use crate::errors::kinds::request_failure;
use crate::instance::thread::{Work, run_request};
use crate::offsets::connector::ConnectorOffsets;
use crate::offsets::fault::OffsetsFault;
use crate::offsets::rest;
use crate::setup::Environment;
use crate::validation::{self, Validation, ValidationFault};
use crate::warnings::shown;

/// Maximum time for checking a configuration against the connector's system.
const PROBE_TIMEOUT: Duration = Duration::from_secs(20);

/// Maximum time for a request other than a validation. It is shorter than the 90 s of a REST request, so that
/// the response names the cause.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(80);

pub fn validate(
    environment: Arc<Environment>,
    raw: Properties,
    should_probe: bool,
) -> BoxFuture<'static, Result<Validation, ValidationFault>> {
    let work: Work<Result<Validation, Failure>> = Box::new(move || {
        Box::pin(async move {
            let config = environment.resolve(&raw)?;
            let mut validation = validation::validate(&config, Vec::new());
            validation.refuse_misspellings();
            if should_probe && validation.problems().is_empty() {
                let warnings = Warnings::default();
                let probed = probe(&environment, &config, &warnings).await;
                if !probed.is_empty() {
                    return Ok(validation::validate(&config, probed));
                }
                let messages =
                    [validation::warnings_of(&config), warnings.all(), validation.likely_mistakes.clone()]
                        .concat();
                validation.warnings = shown(&messages, &config.secrets);
            }
            Ok(validation)
        })
    });
    let result = run_request("the validation", PROBE_TIMEOUT * 2, work);
    Box::pin(async {
        let validated = result.await.map_err(|failure| ValidationFault::Failed(failure.message))?;
        validated.map_err(|failure| ValidationFault::NoClass(failure.message))
    })
}

async fn probe(environment: &Environment, config: &ConnectorConfig<'_>, warnings: &Warnings) -> Vec<Problem> {
    let offsets = ConnectorOffsets::of_worker(config.name(), environment.offsets.clone());
    let mut context = config.context(None, Rc::new(offsets));
    context.warnings = warnings.clone();
    let probing = (config.functions.probe)(&config.settings, &context);
    match tokio::time::timeout(PROBE_TIMEOUT, probing).await {
        Ok(problems) => problems,
        Err(_) => {
            let seconds = PROBE_TIMEOUT.as_secs();
            let message = format!("the connector's system has not answered within {seconds} s");
            vec![Problem::new(&CONNECTOR_CLASS, message)]
        }
    }
}

pub fn fence(
    environment: Arc<Environment>,
    raw: Properties,
    task_count: usize,
) -> BoxFuture<'static, Result<(), Failure>> {
    let work: Work<Result<(), Failure>> = Box::new(move || {
        Box::pin(async move {
            let config = resolved(&environment, &raw)?;
            let client_id = format!("connector-worker-adminclient-{}", config.name());
            let admin = config.client(Client::Admin, &client_id)?.admin()?;
            for task in (0_u32..).take(task_count) {
                let id = config.transactional_id(task);
                if let Err(fault) = terminate_transaction(&admin, &id).await {
                    let failure = request_failure(&fault).context(format!("cannot fence {id}"));
                    return Err(config.secrets.hide_in(failure));
                }
            }
            Ok(())
        })
    });
    let result = run_request("the fencing", REQUEST_TIMEOUT, work);
    Box::pin(async { result.await.flatten() })
}

pub fn offsets(
    environment: Arc<Environment>,
    raw: Properties,
) -> BoxFuture<'static, Result<Value, OffsetsFault>> {
    let work: Work<Result<Value, OffsetsFault>> = Box::new(move || {
        Box::pin(async move {
            let config = resolved(&environment, &raw)?;
            let read = rest::read(&config, environment.offsets.clone()).await;
            read.map_err(|fault| without_secrets(&config, fault))
        })
    });
    let result = run_request("the reading of offsets", REQUEST_TIMEOUT, work);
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
            let modified = rest::modify(&config, environment.offsets.clone(), request.as_ref()).await;
            modified.map_err(|fault| without_secrets(&config, fault))
        })
    });
    let result = run_request("the change of offsets", REQUEST_TIMEOUT, work);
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

fn without_secrets(config: &ConnectorConfig<'_>, mut fault: OffsetsFault) -> OffsetsFault {
    let (OffsetsFault::BadRequest(message) | OffsetsFault::Failed(message)) = &mut fault;
    *message = config.secrets.hide(message);
    fault
}
