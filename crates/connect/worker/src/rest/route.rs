//! Finds the resource of a request, and reads its query.

use klamm_base::percent::decode;
use klamm_http::Method::{Delete, Get, Head, Patch, Post, Put};
use klamm_http::{Method, Status};

use crate::refusal::Refusal;

/// A resource and a method. The text in a variant is the name of the connector, the class or the logger in
/// the path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Route {
    Root,
    Health,
    Metrics,
    List,
    Create,
    Connector(String, Action),
    /// The signed request with which another worker stores tasks.
    PutTasks(String),
    /// The signed request with which another worker has producers fenced.
    Fence(String),
    StartAction {
        connector: String,
        action: String,
    },
    /// Its method is PUT, because it keeps the run alive, and a result can have data that is not for every reader.
    PollAction {
        connector: String,
        action: String,
        id: String,
    },
    Plugins,
    Definitions(String),
    Validate(String),
    Loggers,
    Logger(String),
    SetLogger(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Show(View),
    Delete,
    PutConfig,
    PatchConfig,
    Pause,
    Resume,
    Stop,
    Restart,
    RestartTask(i32),
    ResetTopics,
    AlterOffsets,
    ResetOffsets,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum View {
    Info,
    Config,
    Status,
    Tasks,
    TaskStatus(i32),
    Topics,
    Offsets,
}

impl Route {
    /// # Errors
    /// There is no such resource, or it lacks the method.
    pub fn of(method: Method, path: &str) -> Result<Route, Refusal> {
        let segments: Option<Vec<String>> =
            path.trim_end_matches('/').split('/').skip(1).map(decode).collect();
        let segments = segments.ok_or_else(|| Refusal::http(Status::BadRequest))?;
        let segments: Vec<&str> = segments.iter().map(String::as_str).collect();
        let method = if method == Head { Get } else { method };
        if let Some(route) = find(method, &segments) {
            return Ok(route);
        }
        // Each resource has at least one of these methods.
        let exists = [Get, Post, Put].into_iter().any(|other| find(other, &segments).is_some());
        Err(Refusal::http(if exists { Status::MethodNotAllowed } else { Status::NotFound }))
    }

    pub fn is_admin(&self) -> bool {
        matches!(self, Route::Loggers | Route::Logger(_) | Route::SetLogger(_))
    }

    /// Health checks need no login, and the requests of other workers are signed instead.
    pub fn needs_login(&self) -> bool {
        !matches!(self, Route::Health | Route::PutTasks(_) | Route::Fence(_))
    }
}

fn find(method: Method, segments: &[&str]) -> Option<Route> {
    Some(match (method, segments) {
        (Get, []) => Route::Root,
        (Get, ["health"]) => Route::Health,
        (Get, ["metrics"]) => Route::Metrics,
        (Get, ["connectors"]) => Route::List,
        (Post, ["connectors"]) => Route::Create,
        // The name of a connector or a class must not be empty.
        (_, [_, "", ..]) => return None,
        (Post, ["connectors", name, "tasks"]) => Route::PutTasks((*name).to_owned()),
        (Put, ["connectors", name, "fence"]) => Route::Fence((*name).to_owned()),
        (Post, ["connectors", name, "actions", action]) => {
            Route::StartAction { connector: (*name).to_owned(), action: (*action).to_owned() }
        }
        (Put, ["connectors", name, "actions", action, id]) => Route::PollAction {
            connector: (*name).to_owned(),
            action: (*action).to_owned(),
            id: (*id).to_owned(),
        },
        (_, ["connectors", name, rest @ ..]) => Route::Connector((*name).to_owned(), action(method, rest)?),
        (Get, ["connector-plugins"]) => Route::Plugins,
        (Get, ["connector-plugins", class, "config"]) => Route::Definitions((*class).to_owned()),
        (Put, ["connector-plugins", class, "config", "validate"]) => Route::Validate((*class).to_owned()),
        (Get, ["admin", "loggers"]) => Route::Loggers,
        (Get, ["admin", "loggers", name]) => Route::Logger((*name).to_owned()),
        (Put, ["admin", "loggers", name]) => Route::SetLogger((*name).to_owned()),
        _ => return None,
    })
}

fn action(method: Method, segments: &[&str]) -> Option<Action> {
    Some(match (method, segments) {
        (Get, []) => Action::Show(View::Info),
        (Get, ["config"]) => Action::Show(View::Config),
        (Get, ["status"]) => Action::Show(View::Status),
        (Get, ["tasks"]) => Action::Show(View::Tasks),
        (Get, ["tasks", task, "status"]) => Action::Show(View::TaskStatus(task.parse().ok()?)),
        (Get, ["topics"]) => Action::Show(View::Topics),
        (Get, ["offsets"]) => Action::Show(View::Offsets),
        (Delete, []) => Action::Delete,
        (Put, ["config"]) => Action::PutConfig,
        (Patch, ["config"]) => Action::PatchConfig,
        (Put, ["pause"]) => Action::Pause,
        (Put, ["resume"]) => Action::Resume,
        (Put, ["stop"]) => Action::Stop,
        (Post, ["restart"]) => Action::Restart,
        (Post, ["tasks", task, "restart"]) => Action::RestartTask(task.parse().ok()?),
        (Put, ["topics", "reset"]) => Action::ResetTopics,
        (Patch, ["offsets"]) => Action::AlterOffsets,
        (Delete, ["offsets"]) => Action::ResetOffsets,
        _ => return None,
    })
}

/// The values of a parameter that may be repeated. Without `=`, the value is empty.
pub fn values(head: &klamm_http::Head, name: &str) -> Vec<String> {
    let pairs = head.query.split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.filter(|(other, _)| *other == name).filter_map(|(_, value)| decode(value)).collect()
}

/// A parameter as Java reads booleans: only `true`, in any case, is true.
pub fn flag(head: &klamm_http::Head, name: &str) -> Option<bool> {
    head.parameter(name).filter(|value| !value.is_empty()).map(|value| value.eq_ignore_ascii_case("true"))
}

/// Warnings are only sent on request, because some clients refuse fields that Java's responses lack.
pub fn wants_warnings(head: &klamm_http::Head) -> bool {
    flag(head, "warnings") == Some(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_decoded_and_unknown_requests_have_javas_statuses() {
        assert_eq!(
            Route::of(Head, "/connectors/a%2Fb+%C3%A4/status/"),
            Ok(Route::Connector("a/b+ä".into(), Action::Show(View::Status)))
        );
        assert_eq!(Route::of(Get, "/"), Ok(Route::Root));
        let refused = [
            (Get, "/connectors/a/pause", Status::MethodNotAllowed),
            (Delete, "/connectors/", Status::MethodNotAllowed),
            (Get, "/connectors/a/tasks/x/status", Status::NotFound),
            (Put, "/connectors//config", Status::NotFound),
            (Get, "/connectors/%FF", Status::BadRequest),
        ];
        for (method, path, status) in refused {
            assert_eq!(Route::of(method, path), Err(Refusal::http(status)), "{path}");
        }
    }
}
