//! Finds the route of a request, checks that its sender may use it, and runs its handler.

use std::rc::Rc;
use std::time::Duration;

use klamm_audit::{Audit, Event, PendingChange};
use klamm_base::text::Quoted;
use klamm_http::{Head, Method, Reply, Request, Response, Status};
use klamm_operations::{Fault, FaultKind, Mode, Result};
use serde_json::Value;
use tokio::task::spawn_local;
use tokio::time::timeout;
use tracing::info;

use super::call::Call;
use super::route::{Handle, Kind, PREFIX, Pending, Route};
use super::{audit, path, responses};
use crate::access::Sender;
use crate::context::Context;

/// Maximum time until a response begins.
const HANDLER_TIME_MAX: Duration = Duration::from_secs(60);
/// Maximum size of a body from a client that is not logged in.
const PUBLIC_BYTES_MAX: usize = 64 << 10;

const ANONYMOUS: &str = "ANONYMOUS";

type Parameters = Vec<(String, String)>;

pub enum Handler {
    Public(Handle<(Rc<Context>, Sender)>),
    OfUser(Handle<Call>),
}

pub async fn respond(routes: &[Route<Handler>], context: &Rc<Context>, request: Request) -> Result<Reply> {
    let (route, mut parameters) = match find(routes, &request.head) {
        Ok(found) => found,
        Err(refusal) => return Ok(refusal.into()),
    };
    let mut query: Parameters = serde_urlencoded::from_str(&request.head.query).map_err(Fault::invalid)?;
    let mode = if route.kind == Kind::Change { take_mode(&mut query)? } else { Mode::DryRun };
    parameters.append(&mut query);
    let context = context.clone();
    let sender = Sender::of(&request);
    match &route.handler {
        Handler::Public(_) if request.body.len() > PUBLIC_BYTES_MAX => {
            Err(Fault::invalid("the body is too large"))
        }
        Handler::Public(handle) => {
            handle((context, sender), route.input.read(parameters, &request.body)?, mode).await
        }
        Handler::OfUser(handle) => {
            let event = |user, input: &_| audit::event(sender.client(user), &request.head, route.path, input);
            let user = context.access.user(&sender).await.inspect_err(|fault| {
                // Wrong credentials are recorded as a failed login.
                if !sender.has_password_or_token() && fault.kind != FaultKind::Unavailable {
                    context
                        .options
                        .audit
                        .denial(event(ANONYMOUS, &Value::Null), responses::status_of(fault).code());
                }
            })?;
            let input = route.input.read(parameters, &request.body);
            let event = event(user.name().unwrap_or(ANONYMOUS), input.as_ref().unwrap_or(&Value::Null));
            let call = Call { user, context, sender: Rc::new(sender), stop: request.stop.clone() };
            let pending = match check_mode(&call, mode).and(input) {
                Ok(input) => handle(call.clone(), input, mode),
                Err(fault) => Box::pin(std::future::ready(Err(fault))),
            };
            let audit = call.context.options.audit.clone();
            if mode == Mode::Apply {
                return run(call, pending, Some((request.head, audit.begin(event)))).await;
            }
            let result = run(call, pending, None).await;
            record_question(&audit, event, route.kind, &result);
            result
        }
    }
}

fn record_question(audit: &Audit, event: Event, kind: Kind, result: &Result<Reply>) {
    let mut topics = event.resources.iter().filter(|resource| resource.kind == "topic").peekable();
    // A page of a group can show the records of any topic.
    let is_covered =
        if topics.peek().is_none() { audit.has_topics() } else { topics.any(|it| audit.covers(&it.name)) };
    match result {
        Err(fault) if fault.kind == FaultKind::Forbidden => audit.denial(event, Status::Forbidden.code()),
        Ok(_) if is_covered && matches!(kind, Kind::Records | Kind::Events | Kind::Download) => {
            audit.access(event)
        }
        _ => {}
    }
}

fn find<'a, H>(
    routes: &'a [Route<H>],
    head: &Head,
) -> std::result::Result<(&'a Route<H>, Parameters), Response> {
    let path = head.path.strip_prefix(PREFIX).unwrap_or_default();
    let matching = || routes.iter().filter_map(|route| Some((route, path::matches(route.path, path)?)));
    let method = if head.method == Method::Head { Method::Get } else { head.method };
    let found = matching().filter(|(route, _)| route.method == method);
    found.min_by_key(|(route, _)| path::rank(route.path)).ok_or_else(|| {
        let allowed = Vec::from_iter(matching().map(|(route, _)| route.method.name())).join(", ");
        let fault = Fault::not_found(format_args!("the API has no {} {}", method.name(), head.path));
        let response = responses::of_fault(&fault.with_remedy(format_args!("see {PREFIX}/openapi.json")));
        match allowed.is_empty() {
            true => response,
            false => Response { status: Status::MethodNotAllowed, ..response }.with_field("allow", allowed),
        }
    })
}

/// Refuses whatever is not clear, because the sender may have meant a dry run.
fn take_mode(query: &mut Parameters) -> Result<Mode> {
    let given: Vec<_> = query.extract_if(.., |(name, _)| name == "dry_run").map(|(_, value)| value).collect();
    match given.join(",").as_str() {
        _ if given.is_empty() => Ok(Mode::Apply),
        "false" => Ok(Mode::Apply),
        "true" | "" => Ok(Mode::DryRun),
        other => Err(Fault::invalid(format_args!("dry_run must be true or false, not {}", Quoted(other)))),
    }
}

fn check_mode(call: &Call, mode: Mode) -> Result<()> {
    let settings = &call.context.options.settings;
    let remedy = match settings.allows_anonymous {
        true => {
            "use the command line, or a console with klamm.console.allow.anonymous.changes=true and without klamm.console.read.only"
        }
        false => "use the command line, or a console without klamm.console.read.only",
    };
    match mode == Mode::Apply && settings.is_read_only {
        true => Err(Fault::new(FaultKind::Forbidden, "this console is read-only").with_remedy(remedy)),
        false => Ok(()),
    }
}

/// The handler has its own task, so that a closed connection does not interrupt a change, and a panic gets a response.
async fn run(call: Call, pending: Pending, change: Option<(Head, PendingChange)>) -> Result<Reply> {
    let permit = call.context.requests.clone().acquire_owned().await;
    let task = spawn_local(async move {
        let result =
            timeout(HANDLER_TIME_MAX, pending).await.unwrap_or_else(|_| Err(too_slow(change.is_some())));
        if let Some((head, change)) = change {
            after_change(&call, &head, result.is_ok());
            change.finish(result.as_ref().map_or_else(responses::status_of, |_| Status::Ok).code());
        }
        drop(permit);
        result
    });
    task.await.unwrap_or_else(|_| {
        let response = responses::of_fault(&responses::internal_fault());
        Ok(Response { status: Status::InternalServerError, ..response }.into())
    })
}

fn too_slow(is_change: bool) -> Fault {
    let remedy = if is_change { "check whether the change has been made" } else { "try again" };
    Fault::new(FaultKind::Unavailable, format_args!("no result within {} s", HANDLER_TIME_MAX.as_secs()))
        .with_remedy(remedy)
}

/// Logs the change with the client's address, which brokers do not see.
fn after_change(call: &Call, head: &Head, is_done: bool) {
    // A change that has failed may have been made in part.
    call.context.access.users.clear_caches();
    let user = call.user().unwrap_or(ANONYMOUS);
    let address = call.sender.address;
    let result = if is_done { "done" } else { "failed" };
    info!(target: "klamm_console", "{} {} by {user} from {address}: {result}", head.method.name(), head.path);
}
