//! The audit event of a request for a change, from the request until its response.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;

use klamm_audit::{Audit, Event, HIDDEN, Outcome, Resource};
use klamm_base::ErrorCode;
use klamm_base::lock::Mutex;
use klamm_metadata::image::ConfigResourceType;
use klamm_settings::table;
use serde_json::{Map, Value};

use crate::loggers::LogLevel;

/// The resources of a request. A response finds them by a name and a number, such as a topic and a partition.
#[derive(Default)]
pub struct Resources(BTreeMap<(String, i32), Vec<Resource>>);

impl Resources {
    /// Adds a resource that its name identifies.
    pub fn add(&mut self, resource: Resource) {
        self.add_at(resource.name.clone(), 0, resource);
    }

    pub fn add_at(&mut self, name: impl Into<String>, number: i32, resource: Resource) {
        self.0.entry((name.into(), number)).or_default().push(resource);
    }

    /// Sets the result of the resources with this name and number, and returns them.
    pub fn result(&mut self, name: &str, number: i32, error_code: i16) -> &mut [Resource] {
        let found = self.0.get_mut(&(name.to_owned(), number)).map_or(&mut [][..], Vec::as_mut_slice);
        found.iter_mut().for_each(|resource| resource.outcome = outcome(error_code));
        found
    }

    /// Sets the result of all resources that have none.
    pub fn other_results(&mut self, error_code: i16) {
        let open = self.0.values_mut().flatten().filter(|resource| resource.outcome == Outcome::Interrupted);
        open.for_each(|resource| resource.outcome = outcome(error_code));
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// What an error code says about a change.
pub fn outcome(error_code: i16) -> Outcome {
    use ErrorCode as E;
    let error = ErrorCode::from_code(error_code);
    let name = || error.name().to_owned();
    match error {
        E::None => Outcome::Success,
        E::TopicAuthorizationFailed
        | E::GroupAuthorizationFailed
        | E::ClusterAuthorizationFailed
        | E::TransactionalIdAuthorizationFailed
        | E::DelegationTokenAuthorizationFailed
        | E::DelegationTokenOwnerMismatch
        | E::DelegationTokenRequestNotAllowed => Outcome::Denied(name()),
        // The records of the change may have been appended, and another leader may commit them.
        E::RequestTimedOut | E::NotController | E::NotCoordinator | E::CoordinatorNotAvailable => {
            Outcome::InDoubt(name())
        }
        _ => Outcome::Failed(name()),
    }
}

/// Settings as an object, with secret values hidden; null if there are none.
pub fn settings<'a>(
    of: ConfigResourceType,
    settings: impl Iterator<Item = (&'a str, Option<&'a str>)>,
) -> Value {
    let shown = settings.map(|(name, value)| {
        let value = value.map(|value| if is_secret(of, name, value) { HIDDEN } else { value });
        (name.to_owned(), value.into())
    });
    Some(Map::from_iter(shown)).filter(|all| !all.is_empty()).into()
}

/// An unknown setting may be the password of a plug-in, or a secret one with a typing error.
fn is_secret(of: ConfigResourceType, name: &str, value: &str) -> bool {
    let rows = match of {
        _ if value.contains("://") && value.contains('@') => return true,
        ConfigResourceType::Broker => return klamm_settings::is_secret(name),
        ConfigResourceType::BrokerLogger => return LogLevel::from_name(value).is_none(),
        ConfigResourceType::Other(_) => return true,
        ConfigResourceType::Topic => table::topic(),
        ConfigResourceType::Group => table::group(),
        ConfigResourceType::ClientMetrics => table::client_metrics(),
    };
    rows.get(name).is_none_or(|row| row.sensitive())
}

/// Reads the response of one API.
pub trait Results: Sync {
    fn apply(&self, response: &dyn Any, resources: &mut Resources);
}

/// Dropping it without a response records the change as interrupted, so a client cannot avoid the log by leaving.
pub struct AuditedChange {
    audit: Audit,
    results: &'static dyn Results,
    /// `None` when nothing is left to record.
    pending: Mutex<Option<(Event, Resources)>>,
}

impl AuditedChange {
    pub fn new(
        audit: Audit,
        event: Event,
        resources: Resources,
        results: &'static dyn Results,
    ) -> AuditedChange {
        AuditedChange { audit, results, pending: Mutex::new(Some((event, resources))) }
    }

    /// Leaves out the resources that have a result in the response of another node's controller, which has recorded them.
    pub fn leave_to_controller(&self, response: &dyn Any) {
        self.pending.lock().take_if(|(_, resources)| {
            self.results.apply(response, resources);
            resources.0.retain(|_, found| found.iter().any(|it| it.outcome == Outcome::Interrupted));
            resources.is_empty()
        });
    }

    pub fn finish(&self, response: Option<&dyn Any>) {
        let Some((event, mut resources)) = self.pending.lock().take() else { return };
        if let Some(response) = response {
            self.results.apply(response, &mut resources);
        }
        self.audit.change(Event { resources: resources.0.into_values().flatten().collect(), ..event });
    }
}

impl Drop for AuditedChange {
    fn drop(&mut self) {
        self.finish(None);
    }
}

impl fmt::Debug for AuditedChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("AuditedChange")
    }
}
