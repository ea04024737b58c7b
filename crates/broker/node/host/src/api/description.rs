//! How the audit log reads the request and the response of an API that changes something.

use std::any::Any;

use klamm_audit::Activity;
use klamm_wire::Request;

use crate::Common;
use crate::audit::change::{AuditedChange, Resources, Results, TooLarge};
use crate::request::RequestContext;
use crate::waiting::request_memory::Held;

pub struct Description<Q: Request> {
    pub activity: Activity,
    /// Lists the resources with their new values. It must copy no secret. Without resources the request counts as no
    /// change, such as one that only validates.
    pub resources: fn(&Q, &Common, &RequestContext, &mut Resources) -> Result<(), TooLarge>,
    pub results: fn(&Q::Response, &mut Resources),
}

/// A [`Description`] of any API.
pub trait Describe: Sync {
    /// Charges the memory of the event to `held`. `None` if the request is no change.
    ///
    /// # Errors
    /// The number of bytes that are not available.
    fn begin(
        &'static self,
        request: &dyn Any,
        common: &Common,
        context: &RequestContext,
        held: &mut Held<'_>,
    ) -> Result<Option<AuditedChange>, usize>;
}

impl<Q: Request> Describe for Description<Q> {
    fn begin(
        &'static self,
        request: &dyn Any,
        common: &Common,
        context: &RequestContext,
        held: &mut Held<'_>,
    ) -> Result<Option<AuditedChange>, usize> {
        let Some(request) = request.downcast_ref() else { return Ok(None) };
        let mut resources = Resources::new(common.access.audit_memory.request_max);
        if (self.resources)(request, common, context, &mut resources).is_err()
            || !held.take(resources.bytes())
        {
            return Err(resources.bytes());
        }
        if resources.is_empty() {
            return Ok(None);
        }
        let mut event = context.audit_event(self.activity, Vec::new());
        // It differs from the API of the context when a topic is created automatically.
        event.operation = Q::KEY.name().to_owned();
        let change = AuditedChange::new(common.host.audit.clone(), event, resources, self);
        if common.rights(context).are_all() {
            change.checked(Ok(()));
        }
        Ok(Some(change))
    }
}

impl<Q: Request> Results for Description<Q> {
    fn apply(&self, response: &dyn Any, resources: &mut Resources) {
        if let Some(response) = response.downcast_ref() {
            (self.results)(response, resources);
        }
    }
}
