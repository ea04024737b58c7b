//! How the audit log reads the request and the response of an API that changes something.

use std::any::Any;

use klamm_audit::Activity;
use klamm_wire::Request;

use crate::Common;
use crate::audit::change::{AuditedChange, Resources, Results};
use crate::request::RequestContext;

pub struct Description<Q: Request> {
    pub activity: Activity,
    /// Lists the resources with their new values. It must copy no secret. Without resources the request counts as no
    /// change, such as one that only validates.
    pub resources: fn(&Q, &Common, &RequestContext, &mut Resources),
    pub results: fn(&Q::Response, &mut Resources),
}

/// A [`Description`] of any API.
pub trait Describe: Sync {
    /// `None` if the request is no change.
    fn begin(
        &'static self,
        request: &dyn Any,
        common: &Common,
        context: &RequestContext,
    ) -> Option<AuditedChange>;
}

impl<Q: Request> Describe for Description<Q> {
    fn begin(
        &'static self,
        request: &dyn Any,
        common: &Common,
        context: &RequestContext,
    ) -> Option<AuditedChange> {
        let mut resources = Resources::default();
        (self.resources)(request.downcast_ref()?, common, context, &mut resources);
        if resources.is_empty() {
            return None;
        }
        let mut event = context.audit_event(self.activity, Vec::new());
        // It differs from the API of the context when a topic is created automatically.
        event.operation = Q::KEY.name().to_owned();
        Some(AuditedChange::new(common.host.audit.clone(), event, resources, self))
    }
}

impl<Q: Request> Results for Description<Q> {
    fn apply(&self, response: &dyn Any, resources: &mut Resources) {
        if let Some(response) = response.downcast_ref() {
            (self.results)(response, resources);
        }
    }
}
