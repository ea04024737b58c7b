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
pub struct Resources {
    slots: BTreeMap<(String, i32), Slot>,
    /// The error code of the slots that get none of their own.
    other_result: Option<i16>,
    bytes: usize,
    bytes_max: usize,
}

/// The resources with one name and number. A request may repeat them.
struct Slot {
    resources: Vec<Resource>,
    outcome: Option<Outcome>,
}

/// The resources need more memory than they may have. Leaving some out would let a client hide a change behind others, so
/// the request is refused.
pub struct TooLarge;

impl Resources {
    pub fn new(bytes_max: usize) -> Resources {
        Resources { slots: BTreeMap::new(), other_result: None, bytes: 0, bytes_max }
    }

    /// Adds a resource of the request that its name identifies.
    ///
    /// # Errors
    /// [`TooLarge`]
    pub fn add(&mut self, resource: Resource) -> Result<(), TooLarge> {
        self.add_at(resource.name.clone(), 0, resource)
    }

    /// # Errors
    /// [`TooLarge`]
    pub fn add_at(
        &mut self,
        name: impl Into<String>,
        number: i32,
        resource: Resource,
    ) -> Result<(), TooLarge> {
        self.add_affected(name, number, resource);
        if self.bytes <= self.bytes_max { Ok(()) } else { Err(TooLarge) }
    }

    /// Adds a resource that only the response names. The size of the cluster limits their number.
    pub fn add_affected(&mut self, name: impl Into<String>, number: i32, resource: Resource) {
        let name = name.into();
        // The nodes of the map are half empty.
        self.bytes += 2 * size_of::<((String, i32), Slot)>() + name.len() + resource.size();
        let new = || Slot { resources: Vec::with_capacity(1), outcome: None };
        self.slots.entry((name, number)).or_insert_with(new).resources.push(resource);
    }

    pub fn count(&self, name: &str, number: i32) -> usize {
        self.slots.get(&(name.to_owned(), number)).map_or(0, |slot| slot.resources.len())
    }

    /// Sets the result of the resources with this name and number. Returns them, unless they had a result already.
    pub fn result(&mut self, name: &str, number: i32, error_code: i16) -> &mut [Resource] {
        let Some(slot) = self.slots.get_mut(&(name.to_owned(), number)) else { return &mut [] };
        let next = outcome(error_code);
        match &slot.outcome {
            None => {
                slot.outcome = Some(next);
                return &mut slot.resources;
            }
            // Only some of the repetitions have succeeded.
            Some(earlier) if (*earlier == Outcome::Success) != (next == Outcome::Success) => {
                let error = if next == Outcome::Success { earlier } else { &next };
                slot.outcome = Some(Outcome::InDoubt(error.code().to_owned()));
            }
            Some(_) => {}
        }
        &mut []
    }

    /// Sets the result of all resources that get none of their own.
    pub fn other_results(&mut self, error_code: i16) {
        self.other_result = Some(error_code);
    }

    pub fn is_empty(&self) -> bool {
        self.slots.is_empty()
    }

    pub fn bytes(&self) -> usize {
        self.bytes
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
    pending: Mutex<Option<Pending>>,
}

struct Pending {
    event: Event,
    resources: Resources,
    /// Whether the client has any of the rights that were checked.
    has_right: bool,
    /// The error code for a right that it lacks.
    denial: Option<ErrorCode>,
}

impl AuditedChange {
    pub fn new(
        audit: Audit,
        event: Event,
        resources: Resources,
        results: &'static dyn Results,
    ) -> AuditedChange {
        let pending = Pending { event, resources, has_right: false, denial: None };
        AuditedChange { audit, results, pending: Mutex::new(Some(pending)) }
    }

    /// Notes the result of a check of the client's rights.
    pub fn checked(&self, result: Result<(), ErrorCode>) {
        if let Some(pending) = &mut *self.pending.lock() {
            pending.has_right |= result.is_ok();
            pending.denial = pending.denial.or(result.err());
        }
    }

    /// Leaves out the resources that have a result in the response of another node's controller, which has recorded them.
    pub fn leave_to_controller(&self, response: &dyn Any) {
        self.pending.lock().take_if(|Pending { resources, .. }| {
            self.results.apply(response, resources);
            resources.slots.retain(|_, slot| slot.outcome.is_none());
            resources.is_empty()
        });
    }

    pub fn finish(&self, response: Option<&dyn Any>) {
        let Some(Pending { mut event, mut resources, has_right, denial }) = self.pending.lock().take() else {
            return;
        };
        if let Some(response) = response {
            self.results.apply(response, &mut resources);
        }
        let other = match (resources.other_result, denial) {
            // Version 0 of ElectLeaders has no field for the error of a request for all partitions.
            (Some(0), Some(denial)) => outcome(denial.code()),
            (code, _) => code.map_or(Outcome::Interrupted, outcome),
        };
        for slot in resources.slots.into_values() {
            for mut resource in slot.resources {
                if resource.outcome == Outcome::Interrupted {
                    resource.outcome = slot.outcome.as_ref().unwrap_or(&other).clone();
                }
                // Such a client has changed nothing, and must not use the memory for changes.
                if !has_right && let Outcome::InDoubt(code) = resource.outcome {
                    resource.outcome = Outcome::Failed(code);
                }
                event.resources.push(resource);
            }
        }
        self.audit.change(event);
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
