//! Handles a request in steps: finds its route, checks the client's rights, and calls its resource. If the
//! request is for another worker, it is forwarded.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use klamm_audit::Audit;
use klamm_base::percent::encode_segment;
use klamm_connect_api::Settings;
use klamm_http::{Method, Request, Response, Status, Stop};
use tokio::time::{Instant, sleep, timeout};

use super::browser::BrowserRules;
use super::route::{Route, flag, wants_warnings};
use super::server::BrokerCheck;
use super::views::{Views, empty, respond};
use super::{actions, audit, connectors, internal, plugins, server};
use crate::brokers::Brokers;
use crate::herder::Herder;
use crate::options::{Access, Caller, LocalApi, Rights};
use crate::peers::{self, Call, REQUEST_TIME_MAX};
use crate::refusal::Refusal;
use crate::settings::{HEARTBEAT_INTERVAL, SESSION_TIMEOUT, STOP_DELAY, SYNC_TIMEOUT};
use crate::signature::{ALGORITHM_FIELD, SIGNATURE_FIELD};

/// Pause before a request is handled again, because the worker that it was for cannot be reached.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Only a worker that is ready handles requests. Otherwise it responds with status 503.
#[derive(Clone)]
pub enum Phase {
    Starting,
    /// The text is the id of the Kafka cluster.
    Ready(Rc<Herder>, Option<String>),
    Stopping,
}

/// The resources that a listener has.
#[derive(Clone, Copy)]
pub struct Scope {
    pub has_main: bool,
    /// Whether it serves `/admin/loggers`.
    pub has_admin: bool,
}

pub struct Api {
    pub phase: RefCell<Phase>,
    pub(super) stop: Stop,
    stop_delay: Duration,
    access: Option<Rc<dyn Access>>,
    audit: Audit,
    browser: BrowserRules,
    broker_check: BrokerCheck,
}

impl Api {
    /// # Errors
    /// The message about an invalid or unsupported setting.
    pub fn new(
        settings: &Settings,
        access: Option<Rc<dyn Access>>,
        audit: Audit,
        brokers: Brokers,
    ) -> Result<Api, String> {
        Ok(Api {
            phase: RefCell::new(Phase::Starting),
            stop: Stop::default(),
            stop_delay: settings.millis(&STOP_DELAY),
            broker_check: BrokerCheck { brokers, shows_cause: access.is_none(), audit: audit.clone() },
            audit,
            access,
            browser: BrowserRules::new(settings)?,
        })
    }

    /// Lets the program send requests without a listener.
    pub fn offer(self: &Rc<Api>, local: &LocalApi) {
        let api = self.clone();
        let scope = Scope { has_main: true, has_admin: false };
        let _ = local.set(Box::new(move |request| {
            let api = api.clone();
            Box::pin(async move { api.respond(request, scope).await })
        }));
    }

    /// Reports the stop at `/health`, and then closes the listeners and completes their requests, which need the herder.
    ///
    /// As in Java, the listeners close before the jobs stop. A proxy repeats any request after a refused connection, but
    /// not after status 503. Workers of Klamm repeat theirs after both, until the group has another leader.
    pub async fn stop_serving(&self) {
        self.stop.announce();
        let is_ready = matches!(*self.phase.borrow(), Phase::Ready(..));
        if is_ready && !self.stop_delay.is_zero() {
            sleep(self.stop_delay).await;
        }
        self.stop.finish().await;
        self.phase.replace(Phase::Stopping);
    }

    pub async fn respond(&self, request: Request, scope: Scope) -> Response {
        let result = timeout(REQUEST_TIME_MAX, self.admit(&request, scope)).await;
        let mut response = match result {
            Ok(Ok(response)) => response,
            Ok(Err(refusal)) => refusal.into_response(),
            Err(_) => Refusal::failed("Request timed out").into_response(),
        };
        self.browser.add_fields(&request.head, &mut response);
        response
    }

    /// Handles a request if its origin, its listener and its client's rights allow it.
    async fn admit(&self, request: &Request, scope: Scope) -> Result<Response, Refusal> {
        let head = &request.head;
        if self.browser.refuses(head) {
            let message = "Pages of other sites may not change anything; \
                           see access.control.allow.origin and access.control.allow.methods";
            return Err(Refusal::Error(Status::Forbidden, message.to_owned()));
        }
        if head.method == Method::Options {
            return Ok(empty(Status::NoContent));
        }
        let route = Route::of(head.method, &head.path)?;
        let is_served = if route.is_admin() { scope.has_admin } else { scope.has_main };
        if !is_served {
            return Err(Refusal::http(Status::NotFound));
        }
        let caller = match &self.access {
            Some(access) if route.needs_login() => match access.check(request).await {
                Ok(caller) => caller,
                Err(response) => return Ok(response),
            },
            _ => {
                let user = request.peer.certificate_name.as_deref().unwrap_or("ANONYMOUS").to_owned();
                Caller { user, rights: Ok(Rights::Full) }
            }
        };
        Ok(self.handle_audited(request, &route, caller).await)
    }

    async fn handle_audited(
        &self,
        request: &Request,
        route: &Route,
        Caller { user, rights }: Caller,
    ) -> Response {
        let event = || match &*self.phase.borrow() {
            Phase::Ready(herder, _) => audit::event(request, route, &user, Some(herder)),
            _ => audit::event(request, route, &user, None),
        };
        let change = (self.audit.is_on() && audit::is_change(route)).then(|| self.audit.begin(event()));
        let response = match rights {
            Err(response) => response,
            Ok(Rights::ReadOnly) if !matches!(request.head.method, Method::Get | Method::Head) => {
                Refusal::Error(Status::Forbidden, "This user may only read".to_owned()).into_response()
            }
            Ok(rights) => {
                self.handle_in_phase(request, route, rights).await.unwrap_or_else(Refusal::into_response)
            }
        };
        match change {
            Some(change) => change.finish(response.status.code()),
            None if self.audit.is_on() && response.status == Status::Forbidden => {
                self.audit.denial(event(), response.status.code());
            }
            None => {}
        }
        response
    }

    async fn handle_in_phase(
        &self,
        request: &Request,
        route: &Route,
        rights: Rights,
    ) -> Result<Response, Refusal> {
        let reports_stop = matches!(route, Route::Health) && self.stop.is_announced();
        let phase = if reports_stop { Phase::Stopping } else { self.phase.borrow().clone() };
        let (word, message) = match phase {
            Phase::Ready(herder, cluster_id) => {
                let views = Views { herder: &herder, rights, has_warnings: wants_warnings(&request.head) };
                return handle_or_forward(views, request, route, &self.broker_check, cluster_id.as_deref())
                    .await;
            }
            Phase::Starting => ("starting", "Worker is still starting up."),
            Phase::Stopping => ("unhealthy", "Worker is shutting down."),
        };
        let status = Status::ServiceUnavailable;
        match route {
            Route::Health => Ok(server::health_response(status, word, message, &self.broker_check).await),
            _ => Err(Refusal::Error(status, message.to_owned())),
        }
    }
}

/// A request takes at most two hops: to the leader, and from there to the owner of a job. The parameter
/// `forward` counts them: a client sends none, the first hop has `true`, and the second has `false`.
async fn handle_or_forward(
    views: Views<'_>,
    request: &Request,
    route: &Route,
    broker_check: &BrokerCheck,
    cluster_id: Option<&str>,
) -> Result<Response, Refusal> {
    let herder = views.herder;
    let forward = flag(&request.head, "forward");
    let may_forward = forward != Some(false);
    let may_forward_again = forward.is_none();
    // By then, a worker that has crashed is no longer in the group, and this one knows that.
    let retries_end = Instant::now()
        + herder.settings.millis(&SESSION_TIMEOUT)
        + herder.settings.millis(&HEARTBEAT_INTERVAL) * 2;
    loop {
        let worker = match handle(views, request, route, broker_check, cluster_id).await {
            Err(Refusal::Elsewhere(worker)) if may_forward => worker,
            result => return result,
        };
        let call = forwarded(request, may_forward_again);
        match peers::call(&worker, call, herder.tls.as_ref()).await {
            Ok(response) => return Ok(relay(herder, response).await),
            Err(unanswered) if unanswered.is_unsent && Instant::now() < retries_end => {
                sleep(RETRY_PAUSE).await
            }
            Err(unanswered) => return Err(unanswered.refusal),
        }
    }
}

async fn handle(
    views: Views<'_>,
    request: &Request,
    route: &Route,
    broker_check: &BrokerCheck,
    cluster_id: Option<&str>,
) -> Result<Response, Refusal> {
    let herder = views.herder;
    let body = match route {
        Route::Health => return Ok(server::health(herder, broker_check).await),
        Route::Metrics => return Ok(server::metrics(herder, &broker_check.audit)),
        Route::List => return Ok(connectors::list(views, request)),
        Route::Create => return connectors::create(views, request).await,
        Route::Connector(name, action) => return connectors::handle(views, request, name, *action).await,
        Route::PutTasks(name) => {
            internal::put_tasks(herder, request, name).await?;
            return Ok(empty(Status::NoContent));
        }
        Route::Fence(name) => {
            internal::fence(herder, request, name).await?;
            return Ok(empty(Status::NoContent));
        }
        Route::SetLogger(name) => return server::set_logger(herder, request, name).await,
        Route::StartAction { connector, action } => {
            return actions::start(herder, request, connector, action).await;
        }
        Route::PollAction { connector, action, id } => actions::poll(herder, connector, action, id).await?,
        Route::Root => server::root(cluster_id),
        Route::Plugins => plugins::list(herder.worker.plugins(), request),
        Route::Definitions(class) => plugins::definitions(herder.worker.plugins(), class)?,
        Route::Validate(class) => plugins::validate(herder, request, class).await?,
        Route::Loggers => server::loggers(herder),
        Route::Logger(name) => server::logger(herder, name)?,
    };
    Ok(respond(Status::Ok, &body))
}

fn forwarded(request: &Request, may_forward_again: bool) -> Call {
    let head = &request.head;
    // The path is encoded again, so that a Java worker finds the same connector: it drops what follows a
    // plain semicolon.
    let segments = head.path.trim_matches('/').split('/').filter_map(klamm_base::percent::decode);
    let path = segments.map(|segment| encode_segment(&segment)).collect::<Vec<_>>().join("/");
    let mut target = format!("{path}?forward={may_forward_again}");
    for name in ["includeTasks", "onlyFailed"] {
        if let Some(value) = flag(head, name) {
            target.push_str(&format!("&{name}={value}"));
        }
    }
    let mut fields = Vec::new();
    for name in ["authorization", SIGNATURE_FIELD, ALGORITHM_FIELD] {
        let value = head.field(name);
        if !value.is_empty() {
            fields.push((name, value));
        }
    }
    Call { method: head.method, target, fields, body: request.body.clone() }
}

/// Passes on the response of another worker. After a success, this worker first reads the config topic, so
/// that the client's next request to it shows the change.
async fn relay(herder: &Herder, response: Response) -> Response {
    if response.status.code() < 300 {
        let _ = timeout(herder.settings.millis(&SYNC_TIMEOUT), herder.configs.refresh()).await;
    }
    if response.body.is_empty() {
        return empty(response.status);
    }
    if response.status != Status::Created {
        return response;
    }
    // A call returns no header fields, so `location` is derived from the body.
    let created: serde_json::Value = serde_json::from_slice(&response.body).unwrap_or_default();
    match created["name"].as_str() {
        Some(name) => response.with_field("location", format!("/connectors/{}", encode_segment(name))),
        None => response,
    }
}
