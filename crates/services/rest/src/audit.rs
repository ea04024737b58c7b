//! What the audit log records of a request. The brokers record their part too, but see only the address of this node.

use klamm_audit::{Activity, Client, Event, Resource, Service};
use klamm_http::{Response, Status};

use crate::call::Call;
use crate::fault::{Fault, Result};

/// The column of the table of routes. Denials are always recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audited {
    Denials,
    /// The route reads records or jobs, which is recorded for the topics in `klamm.audit.topics`.
    Reads,
    Writes,
    Change,
}

/// Runs the handler of a request, and records it.
pub async fn record(
    audited: Audited,
    call: &Call<'_>,
    user: &str,
    handling: impl Future<Output = Result<Response>>,
) -> Result<Response> {
    let audit = &call.context.options.audit;
    let change = (audited == Audited::Change).then(|| audit.begin(event(audited, call, user)));
    let result = handling.await;
    let status = match &result {
        _ if call.is_denied.get() => Status::Forbidden,
        result => result.as_ref().map_or_else(Fault::status, |response| response.status),
    };
    match change {
        Some(change) => change.finish(status.code()),
        None if status == Status::Forbidden => audit.denial(event(audited, call, user), status.code()),
        // After an error of the cluster, some records may have been written.
        None if audited == Audited::Denials || (400..500).contains(&status.code()) => {}
        None if audit.covers(call.parameter("topic")) => audit.access(event(audited, call, user)),
        None => {}
    }
    result
}

fn event(audited: Audited, call: &Call<'_>, user: &str) -> Event {
    let head = &call.request.head;
    let named = call.parameters.iter().filter(|(kind, _)| matches!(*kind, "topic" | "group"));
    let resources = named.map(|(kind, name)| Resource::new(kind, name)).collect();
    let client = Client::new(Service::Rest, user, call.request.peer.address.ip());
    let event = Event::of_http(client, head.method.name(), &head.path, resources);
    if audited == Audited::Reads { Event { activity: Activity::Read, ..event } } else { event }
}
