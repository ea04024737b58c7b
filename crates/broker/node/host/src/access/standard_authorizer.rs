//! The authorizer that decides by the ACLs of the metadata (Kafka: `StandardAuthorizer`).
//!
//! A node that starts has no ACLs, or old ones. Until it has published the committed end of the metadata log, it serves
//! only super users, and only on `early.start.listeners`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_base::owned::RwLock;
use klamm_config::authorization::AuthorizationSettings;
use klamm_security::acl::{AclIndex, Policy, Requester, Rule};

use super::authorizer::{Authorizer, Operation, Resource, ResourceType};
use super::denial_log::{Denial, DenialLog};
use crate::events::EventLog;
use crate::request::{Connection, RequestContext};

/// Decides requests by the ACLs in the metadata.
pub struct StandardAuthorizer {
    policy: Policy,
    early_start_listeners: Vec<String>,
    /// Those of the published image; `None` until it is current.
    acls: RwLock<Option<Arc<AclIndex>>>,
    is_ready: AtomicBool,
    denials: DenialLog,
}

impl StandardAuthorizer {
    pub fn new(settings: &AuthorizationSettings, events: Arc<EventLog>) -> StandardAuthorizer {
        StandardAuthorizer {
            policy: Policy::new(settings),
            early_start_listeners: settings.early_start_listeners.clone(),
            acls: RwLock::new(None),
            is_ready: AtomicBool::new(false),
            denials: DenialLog::new(events),
        }
    }

    fn is_served_early(&self, client: &Connection, requester: Requester<'_>) -> bool {
        self.policy.is_super_user(requester.principal)
            && self.early_start_listeners.iter().any(|name| *name == *client.listener)
    }

    /// The reason of a decision; `None` if it needs the ACLs, and they are not loaded.
    fn rule<'a>(
        &self,
        acls: Option<&'a AclIndex>,
        client: &Connection,
        requester: Requester<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> Option<Rule<'a>> {
        match acls {
            Some(acls) => Some(self.policy.decide(
                acls,
                requester,
                operation,
                (resource.resource_type(), resource.name()),
            )),
            None => self.is_served_early(client, requester).then_some(Rule::SuperUser),
        }
    }
}

impl Authorizer for StandardAuthorizer {
    fn authorize(&self, client: &Connection, operation: Operation, resource: Resource<'_>) -> bool {
        with_requester(client, |requester| {
            let acls = self.acls.read();
            self.rule(acls.as_deref(), client, requester, operation, resource)
                .is_some_and(|rule| rule.allows())
        })
    }

    fn authorize_by_resource_type(
        &self,
        client: &Connection,
        operation: Operation,
        resource_type: ResourceType,
    ) -> bool {
        // May read many ACLs, so new ones are not kept waiting for the lock.
        let acls = self.acls.read().clone();
        with_requester(client, |requester| match &acls {
            Some(acls) => self.policy.allows_any(acls, requester, operation, resource_type),
            None => self.is_served_early(client, requester),
        })
    }

    fn is_ready(&self) -> bool {
        self.is_ready.load(Ordering::Acquire)
    }

    fn publish(&self, acls: &AclIndex) {
        let before = self.acls.write().replace(Arc::new(acls.clone()));
        self.is_ready.store(true, Ordering::Release);
        drop(before);
    }

    fn log_denial(&self, context: &RequestContext, operation: Operation, resource: Resource<'_>) {
        let acls = self.acls.read().clone();
        with_requester(&context.connection, |client| {
            let rule = self.rule(acls.as_deref(), &context.connection, client, operation, resource);
            // The ACLs may have changed since the decision.
            let rule = rule.map(|rule| if rule.allows() { Rule::DefaultDeny } else { rule });
            let denial = Denial { client, request: context.api_key, operation, resource, rule };
            self.denials.add(&denial, context.now.mono);
        });
    }
}

fn with_requester<T>(client: &Connection, decide: impl FnOnce(Requester<'_>) -> T) -> T {
    let principal = client.principal();
    let principal = [&*principal.kind, ":", &*principal.name].concat();
    decide(Requester { principal: &principal, address: client.client_address })
}
