//! Writes denials to the authorizer log (Kafka: `kafka.authorizer.logger`). In each period, equal denials are logged once,
//! and the number of lines is limited for each client and for all, so that one client cannot hide the others. The first
//! line of a later period has the number of those that were left out.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use klamm_base::Mono;
use klamm_base::owned::Mutex;
use klamm_security::acl::{Requester, Rule, host_address};
use klamm_wire::ApiKey;

use super::authorizer::{Operation, Resource};
use crate::events::{AuthorizerEvent, EventLog};

const PERIOD_MS: i64 = 10_000;
/// Maximum number of denials that are logged in a period for one principal and address.
const OF_CLIENT_MAX: usize = 20;
/// The same for all clients.
const ALL_MAX: usize = 200;
/// Maximum length of a resource's name in a line, in bytes. No topic has a longer one.
const NAME_MAX: usize = 255;

/// What the authorizer has decided about one operation.
pub struct Decision<'a> {
    pub client: Requester<'a>,
    pub request: ApiKey,
    pub operation: Operation,
    pub resource: Resource<'a>,
    /// `None` while the ACLs are not loaded.
    pub rule: Option<Rule<'a>>,
}

impl Decision<'_> {
    /// The line of Kafka's authorizer log; `None` without a rule.
    pub fn line(&self) -> Option<String> {
        let Decision { client, request, operation, resource, rule } = *self;
        let rule = rule?;
        let name = resource.name();
        Some(format!(
            "Principal = {} is {} operation = {} from host = {} on resource = {}:LITERAL:{} for request = {request} with \
             resourceRefCount = 1 based on rule {rule}",
            client.principal,
            if rule.allows() { "Allowed" } else { "Denied" },
            operation.name(),
            host_address(client.address),
            resource.resource_type().title(),
            &name[..name.floor_char_boundary(NAME_MAX)],
        ))
    }
}

/// Limits the lines about denied requests in the authorizer log.
pub struct DenialLog {
    events: Arc<EventLog>,
    period: Mutex<Period>,
}

#[derive(Default)]
struct Period {
    began: Mono,
    /// Hashes of the logged denials, by the hash of their client.
    logged: BTreeMap<u64, BTreeSet<u64>>,
    lines: usize,
    omitted: u64,
}

impl DenialLog {
    pub fn new(events: Arc<EventLog>) -> DenialLog {
        DenialLog { events, period: Mutex::default() }
    }

    pub fn add(&self, denial: &Decision<'_>, now: Mono) {
        let Decision { client, request, operation, resource, rule } = *denial;
        let of_client = hash((client.principal, client.address));
        if !self.admit(of_client, hash((request, operation, resource)), now) {
            return;
        }
        let host = host_address(client.address);
        if let Some(line) = denial.line() {
            self.events.add(AuthorizerEvent::Denied(line));
        }
        if operation == Operation::ClusterAction {
            let principal = client.principal.to_owned();
            self.events.add(AuthorizerEvent::NodeDenied {
                principal,
                host,
                request,
                has_acls: rule.is_some(),
            });
        }
    }

    /// Counts a denial, and returns whether to log it.
    fn admit(&self, client: u64, denial: u64, now: Mono) -> bool {
        let mut period = self.period.lock();
        let mut omitted = 0;
        if period.lines == 0 || period.began.plus_ms(PERIOD_MS) <= now {
            omitted = std::mem::replace(&mut *period, Period { began: now, ..Period::default() }).omitted;
        }
        let is_admitted = period.lines < ALL_MAX && {
            let logged = period.logged.entry(client).or_default();
            logged.len() < OF_CLIENT_MAX && logged.insert(denial)
        };
        period.lines += usize::from(is_admitted);
        period.omitted += u64::from(!is_admitted);
        drop(period);
        if omitted > 0 {
            self.events.add(AuthorizerEvent::Omitted { count: omitted, seconds: PERIOD_MS / 1000 });
        }
        is_admitted
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn one_client_cannot_hide_the_denials_of_another() {
        let events = Arc::new(EventLog::default());
        let log = DenialLog::new(events.clone());
        let deny = |principal: &str, topic: &str, now| {
            let client = Requester { principal, address: Ipv4Addr::LOCALHOST.into() };
            let (request, operation, resource) = (ApiKey::Produce, Operation::Write, Resource::Topic(topic));
            log.add(&Decision { client, request, operation, resource, rule: Some(Rule::DefaultDeny) }, now);
        };
        (0..1000).for_each(|number| deny("User:a", &format!("t{number}"), Mono(5)));
        assert_eq!(events.take().len(), OF_CLIENT_MAX);
        (0..2).for_each(|_| deny("User:b", "t", Mono(6)));
        assert_eq!(events.take().len(), 1);
        (0..1000).for_each(|number| deny(&format!("User:{number}"), "t", Mono(7)));
        assert_eq!(events.take().len(), ALL_MAX - OF_CLIENT_MAX - 1);
        deny("User:a", "t0", Mono(5).plus_ms(PERIOD_MS));
        let lines: Vec<String> = events.take().iter().map(ToString::to_string).collect();
        assert_eq!(lines[0], "1802 more denials in 10 s were not logged");
        assert!(lines[1].starts_with("Principal = User:a is Denied operation = WRITE"), "{lines:?}");
    }
}
