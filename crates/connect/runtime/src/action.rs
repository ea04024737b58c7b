//! Calls a connector's `act` on a thread of its own.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_client_core::runtime::BoxFuture;
use klamm_connect_api::{Action, Failure, Properties};
use serde_json::Value;

use crate::config::common::CONNECTOR_CLASS;
use crate::config::connector::{ConnectorConfig, is_password};
use crate::config::secrets::{Secrets, hide_on_this_thread};
use crate::instance::thread::{Work, run_request};
use crate::offsets::connector::ConnectorOffsets;
use crate::setup::Environment;
use crate::validation::require_valid;

/// The sources of `action` still have their placeholders.
pub fn act(
    environment: Arc<Environment>,
    raw: Properties,
    mut action: Action,
) -> BoxFuture<'static, Result<Value, Failure>> {
    let work: Work<Result<Value, Failure>> = Box::new(move || {
        Box::pin(async move {
            let config = environment.resolve(&raw)?;
            let mut secrets = Secrets::clone(&config.secrets);
            for (_, source) in &mut action.sources {
                *source = resolve_source(&environment, source, &mut secrets)?;
            }
            let secrets = Arc::new(secrets);
            hide_on_this_thread(secrets.clone());
            let outcome = call(&environment, &config, &action).await;
            let mut result = outcome.map_err(|failure| secrets.hide_in(failure))?;
            hide_in_json(&mut result, &secrets);
            Ok(result)
        })
    });
    let result = run_request("the action", Duration::MAX, work);
    Box::pin(async { result.await.flatten() })
}

/// Also adds the source's secrets to `secrets`. A placeholder without a value stays, because the action may
/// not need this source.
fn resolve_source(
    environment: &Environment,
    raw: &Properties,
    secrets: &mut Secrets,
) -> Result<Properties, Failure> {
    let mut resolved = raw.clone();
    environment.config.providers.resolve(&mut resolved, secrets);
    secrets.add_passwords(&resolved, &|name| is_password(&environment.plugins, name));
    let source = environment.resolve(&resolved)?;
    let mut properties = source.all_properties();
    properties.insert(CONNECTOR_CLASS.name.to_owned(), source.class.name.to_owned());
    Ok(properties)
}

async fn call(
    environment: &Environment,
    config: &ConnectorConfig<'_>,
    action: &Action,
) -> Result<Value, Failure> {
    require_valid(config)?;
    let extensions = environment.plugins.extensions(config.class.name).ok_or_else(|| action.unknown())?;
    let offsets = ConnectorOffsets::open(config, environment.offsets.clone(), config.name()).await?;
    let mut context = config.context(None, Rc::new(offsets));
    let name = config.name().to_owned();
    context.warnings = context.warnings.with_listener(move |new| {
        if let Some(message) = new {
            tracing::warn!("connector {name}: {message}");
        }
    });
    (extensions.act)(action, &config.settings, &context).await
}

fn hide_in_json(value: &mut Value, secrets: &Secrets) {
    match value {
        Value::String(text) => *text = secrets.hide(text),
        Value::Array(items) => items.iter_mut().for_each(|item| hide_in_json(item, secrets)),
        Value::Object(fields) => fields.values_mut().for_each(|field| hide_in_json(field, secrets)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
