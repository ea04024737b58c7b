//! Answers a request: refuses those of other sites, finds the caller and the route, and gives an error its form.

use std::time::Duration;

use klamm_http::{Method, Request, Response, Status, count_json_values, is_cross_site_change};
use klamm_settings::{HttpListener, RestSettings};

use crate::call::{Call, JSON, json_response};
use crate::callers::Callers;
use crate::context::Context;
use crate::fault::{Fault, Kind, Result};
use crate::options::Options;
use crate::{proxy, routes};

pub struct Service {
    context: Context,
    callers: Callers,
}

impl Service {
    pub fn new(options: Options) -> Service {
        Service { callers: Callers::new(&options), context: Context::new(options) }
    }

    pub fn http_options(&self, listener: &HttpListener) -> klamm_http::Options {
        let Options { settings, tls, .. } = &self.context.options;
        let listeners = settings.listeners.len();
        klamm_http::Options {
            tls: tls.clone().filter(|_| listener.is_https),
            refusal,
            methods: &[Method::Get, Method::Head, Method::Post, Method::Put, Method::Delete],
            connections_max: settings.connections_max,
            // Tokens can be large.
            head_bytes_max: 32 << 10,
            head_time_max: Duration::from_secs(10),
            body_bytes_max: settings.request_bytes_max,
            memory_bytes_max: self.context.bodies_bytes_max() / listeners,
            body_time_max: Duration::from_secs(60),
            send_time_max: Duration::from_secs(30),
            idle_time_max: Some(Duration::from_secs(120)),
            ..klamm_http::Options::new(&listener.host)
        }
    }

    pub async fn respond(&self, request: Request) -> Response {
        let path = request.head.path.as_str();
        let is_read = matches!(request.head.method, Method::Get | Method::Head);
        match path {
            "/openapi.json" if is_read => return Response::new(Status::Ok, JSON, routes::OPENAPI),
            // Health checks of the REST Proxy ask for this.
            "/" if is_read => return Response::new(Status::Ok, JSON, "{}\n"),
            _ => {}
        }
        let fault = match self.call(&request).await {
            Ok(response) => return response,
            Err(fault) => fault,
        };
        let mut response = match path.starts_with("/queues") {
            true => json_response(fault.status(), &fault.to_json()),
            false => proxy::response(&request.head, fault.proxy_status(), &fault.to_proxy_json()),
        };
        match fault.kind {
            Kind::Unauthenticated => response.fields.extend(self.callers.challenges()),
            Kind::MethodNotAllowed => response.fields.push(("allow", routes::methods_of(path))),
            Kind::Busy | Kind::Unavailable => response.fields.push(("retry-after", "1".to_owned())),
            _ => {}
        }
        response
    }

    async fn call(&self, request: &Request) -> Result<Response> {
        let head = &request.head;
        if is_cross_site_change(head) {
            return Err(Fault::new(Kind::Forbidden, "pages of other origins cannot use the REST API"));
        }
        let (handler, parameters) = routes::find(head.method, &head.path)?;
        if head.path.starts_with("/queues") && !head.query.is_empty() {
            return Err(Fault::invalid(
                "the routes of queues have no query; put the fields into a body of JSON",
            ));
        }
        let caller = self.callers.of(request, &self.context).await?;
        let values = count_json_values(&request.body);
        let _memory = self.context.reserve_values(values).await?;
        handler(&Call { context: &self.context, caller, request, values, parameters }).await
    }

    /// Closes the connections that are not used any more.
    pub fn expire(&self) {
        self.callers.expire();
    }
}

/// The route is not known here, so the body has the codes of both kinds of routes.
fn refusal(status: Status, reason: &str) -> Response {
    let fault = match status {
        Status::ContentTooLarge => {
            Fault::new(Kind::TooLarge, format!("a body may have {reason} ({})", RestSettings::REQUEST_MAX))
        }
        Status::ServiceUnavailable => {
            Fault::new(Kind::Unavailable, format!("{reason}, or raise {}", RestSettings::MEMORY_MAX))
        }
        Status::MethodNotAllowed => Fault::new(Kind::MethodNotAllowed, reason),
        _ => Fault::invalid(reason),
    };
    let mut body = fault.to_json();
    body["error_code"] = status.code().into();
    json_response(status, &body)
}
