//! The authorizer that decides by the ACLs of the metadata (Kafka: `StandardAuthorizer`).
//!
//! A node that starts has no ACLs, or old ones. Until it has published the committed end of the metadata log, it serves
//! only super users, and only on `early.start.listeners`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_audit::{Activity, Audit};
use klamm_base::ErrorCode;
use klamm_base::owned::RwLock;
use klamm_config::authorization::AuthorizationSettings;
use klamm_security::acl::{AclIndex, Policy, Requester, Rule};

use super::authorizer::{Authorizer, Denied, Operation, Resource, ResourceType};
use super::denial_log::{Decision, DenialLog};
use crate::events::{AuthorizerEvent, EventLog};
use crate::loggers::Loggers;
use crate::request::{Connection, RequestContext};

/// Decides requests by the ACLs in the metadata.
pub struct StandardAuthorizer {
    policy: Policy,
    early_start_listeners: Vec<String>,
    /// Those of the published image; `None` until it is current.
    acls: RwLock<Option<Arc<AclIndex>>>,
    is_ready: AtomicBool,
    denials: DenialLog,
    events: Arc<EventLog>,
    loggers: Arc<Loggers>,
    audit: Audit,
}

impl StandardAuthorizer {
    pub fn new(
        settings: &AuthorizationSettings,
        events: Arc<EventLog>,
        loggers: Arc<Loggers>,
        audit: Audit,
    ) -> StandardAuthorizer {
        StandardAuthorizer {
            policy: Policy::new(settings),
            early_start_listeners: settings.early_start_listeners.clone(),
            acls: RwLock::new(None),
            is_ready: AtomicBool::new(false),
            denials: DenialLog::new(events.clone()),
            events,
            loggers,
            audit,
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
            let denial = Decision { client, request: context.api_key, operation, resource, rule };
            self.denials.add(&denial, context.now.mono);
        });
        // The event of a change has its denials as results.
        if self.audit.is_on() && acls.is_some() && context.change.get().is_none() {
            audit_denial(&self.audit, context, operation, resource);
        }
    }

    fn log_grant(&self, context: &RequestContext, operation: Operation, resource: Resource<'_>) {
        if !self.loggers.logs_grants() {
            return;
        }
        let acls = self.acls.read().clone();
        let line = with_requester(&context.connection, |client| {
            let rule = self.rule(acls.as_deref(), &context.connection, client, operation, resource);
            // The ACLs may have changed since the decision.
            let rule = rule.filter(|rule| rule.allows());
            Decision { client, request: context.api_key, operation, resource, rule }.line()
        });
        line.into_iter().for_each(|line| self.events.add(AuthorizerEvent::Allowed(line)));
    }
}

fn audit_denial(audit: &Audit, context: &RequestContext, operation: Operation, resource: Resource<'_>) {
    let kind = match resource {
        Resource::Topic(_) => "topic",
        Resource::Group(_) => "group",
        Resource::Cluster => "cluster",
        Resource::TransactionalId(_) => "transactional_id",
        Resource::DelegationToken(_) => "token",
        Resource::User(_) => "user",
    };
    let activity = match operation {
        Operation::Read | Operation::Describe | Operation::DescribeConfigs => Activity::Read,
        Operation::Write | Operation::Alter | Operation::AlterConfigs => Activity::Update,
        Operation::Create => Activity::Create,
        Operation::Delete => Activity::Delete,
        _ => Activity::Other,
    };
    let denied = klamm_audit::Resource::new(kind, resource.name()).with("right", operation.name());
    let error = ErrorCode::from(Denied::Resource(resource.resource_type()));
    audit.denial(context.audit_event(activity, vec![denied]), error.name());
}

fn with_requester<T>(client: &Connection, decide: impl FnOnce(Requester<'_>) -> T) -> T {
    let principal = client.principal();
    let principal = [&*principal.kind, ":", &*principal.name].concat();
    decide(Requester { principal: &principal, address: client.client_address })
}
