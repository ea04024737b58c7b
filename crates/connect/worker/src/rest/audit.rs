//! What the audit log records of a request.

use klamm_audit::{Activity, Client, Event, Resource, Service};
use klamm_connect_api::{Plugins, Properties};
use klamm_http::Request;
use serde_json::Value;

use super::route::{Action, Route, flag};
use super::{body, secrets};
use crate::herder::Herder;

/// Whether each request is recorded. Of the other routes, only denials are.
pub fn is_change(route: &Route) -> bool {
    match route {
        Route::Connector(_, action) => !matches!(action, Action::Show(_)),
        Route::Create | Route::StartAction { .. } | Route::SetLogger(_) => true,
        // Workers send these to each other, with a signature in place of a user.
        Route::PutTasks(_) | Route::Fence(_) => false,
        Route::Root
        | Route::Health
        | Route::Metrics
        | Route::List
        | Route::PollAction { .. }
        | Route::Plugins
        | Route::Definitions(_)
        | Route::Validate(_)
        | Route::Loggers
        | Route::Logger(_) => false,
    }
}

/// The offsets of a connector are left out, because they can contain the keys of rows.
pub fn event(request: &Request, route: &Route, user: &str, herder: Option<&Herder>) -> Event {
    let connector = |name: &str| Resource::new("connector", name);
    let resource = match route {
        Route::Create => match body::json(request).ok().and_then(|json| body::creation(&json).ok()) {
            Some((new, _)) => connector(&new.name).with("settings", shown(herder, &new.name, new.config)),
            None => connector(""),
        },
        Route::Connector(name, Action::PutConfig | Action::PatchConfig) => {
            let config = body::config(request).unwrap_or_default();
            let removed =
                Some(config.nulls).filter(|names| !names.is_empty()).map(secrets::names_without_salts);
            connector(name).with("settings", shown(herder, name, config.values)).with("removed", removed)
        }
        Route::Connector(name, _)
        | Route::PutTasks(name)
        | Route::Fence(name)
        | Route::StartAction { connector: name, .. }
        | Route::PollAction { connector: name, .. } => connector(name),
        Route::SetLogger(name) => {
            let level = body::config(request).ok().and_then(|mut config| config.values.remove("level"));
            Resource::new("loggers", name).with("level", level)
        }
        _ => Resource::cluster(),
    };
    let mut client = Client::new(Service::Connect, user, request.peer.address.ip());
    // Any client can send this parameter, so the request is recorded at this worker too.
    client.is_forwarded = flag(&request.head, "forward").is_some();
    let event = Event::of_http(client, request.head.method.name(), &request.head.path, vec![resource]);
    if *route == Route::Create { Event { activity: Activity::Create, ..event } } else { event }
}

/// `herder` is `None` while the worker starts or stops.
fn shown(herder: Option<&Herder>, connector: &str, config: Properties) -> Value {
    let none = Plugins::default();
    let plugins = herder.map_or(&none, |herder| herder.worker.plugins());
    let stored = herder.and_then(|herder| herder.config_of(connector).ok()).unwrap_or_default();
    secrets::mask_unknown(plugins, stored, config).into_iter().collect()
}
