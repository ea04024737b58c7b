//! What the audit log records of a request: its changes and denials, without the text of schemas.

use klamm_access::Access;
use klamm_audit::{Activity, Event, PendingChange, Resource};
use klamm_http::{Request, Response, Status};
use serde_json::Value;

use super::decider::Asked;
use super::forward::FORWARDED;
use crate::api::Operation;

/// The fields of responses that say what a change has set. Others can have the parameters of rules, which may be secret.
const RESULTS: [&str; 7] =
    ["id", "version", "compatibility", "mode", "normalize", "alias", "compatibilityGroup"];

/// The event of one request.
pub enum Audited {
    Nothing,
    Change(PendingChange),
    /// It is only recorded if it is denied.
    Question(Event),
}

impl Audited {
    pub fn begin(access: &Access, request: &Request, Asked { call, rights }: &Asked) -> Audited {
        if !access.audit().is_on() {
            return Audited::Nothing;
        }
        let mut client = access.client(&rights.user, request);
        // Any client can send this field, so the request is recorded at this node too.
        client.is_forwarded = !request.head.field(FORWARDED).is_empty();
        let subject =
            call.subject().map_or_else(Resource::cluster, |subject| Resource::new("subject", subject));
        let mut event = Event::of_http(client, request.head.method.name(), &request.head.path, vec![subject]);
        match call.operation() {
            Operation::Read | Operation::DescribeConfig => {
                return Audited::Question(Event { activity: Activity::Read, ..event });
            }
            Operation::Write => event.activity = Activity::Create,
            Operation::Delete => event.resources[0].set("is_permanent", call.is_permanent()),
            Operation::AlterConfig => {}
        }
        Audited::Change(access.audit().begin(event))
    }

    /// `is_unchanged` is true if the decision had no records, as when a serializer registers its schema again.
    pub fn finish(self, access: &Access, response: &Response, is_unchanged: bool) {
        match self {
            Audited::Question(event) if response.status == Status::Forbidden => {
                access.audit().denial(event, response.status.code());
            }
            Audited::Nothing | Audited::Question(_) => {}
            Audited::Change(change) if is_unchanged && response.status == Status::Ok => change.cancel(),
            Audited::Change(mut change) => {
                let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
                for resource in change.resources().iter_mut().filter(|_| response.status == Status::Ok) {
                    RESULTS.into_iter().for_each(|name| resource.set(name, body[name].clone()));
                    // A deletion responds with its versions.
                    resource.set("versions", (body.is_array() || body.is_number()).then(|| body.clone()));
                }
                change.finish(response.status.code());
            }
        }
    }
}
