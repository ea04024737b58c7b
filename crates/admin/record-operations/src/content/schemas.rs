//! Schemas by their ids. Binary data often looks as if it began with an id, so failures are cached, too.

use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;
use std::time::{Duration, Instant};

use klamm_client_core::registry::{Cause, Registry, Schema, SchemaId};

use klamm_operations::brokers::ask::TIME_LIMIT;

/// Maximum number of cached schemas, and of cached failures.
const CAPACITY: usize = 256;
/// Time after which a failed lookup is repeated.
const FAILURE_TIME: Duration = Duration::from_secs(30);
/// Number of failures after which only ids in [`USUAL_IDS`] are looked up.
const FAILURES_OF_RANDOM_DATA: usize = 16;
const USUAL_IDS: std::ops::Range<i32> = 1..1 << 20;

/// A schema, or why there is none.
type Found = Result<Schema, Rc<str>>;

#[derive(Default)]
pub struct SchemaCache(RefCell<Known>);

#[derive(Default)]
struct Known {
    schemas: HashMap<SchemaId, Schema>,
    failures: HashMap<SchemaId, Rc<str>>,
    /// A failure that applies to all schema ids.
    outage: Option<Rc<str>>,
    /// The registry has refused the user.
    is_refused: bool,
    first_failure: Option<Instant>,
}

#[derive(Clone, Default)]
pub struct Schemas {
    pub registry: Option<Registry>,
    pub cache: Rc<SchemaCache>,
}

impl Schemas {
    /// Whether schemas are missing for another reason than that the registry does not know their ids.
    pub(crate) fn are_unavailable(&self) -> bool {
        let known = self.cache.0.borrow();
        self.registry.is_none() || known.outage.is_some() || known.is_refused
    }

    pub(super) async fn get(&self, id: SchemaId) -> Found {
        let registry = self.registry.as_ref().ok_or("no Schema Registry is configured")?;
        let cached = self.cache.0.borrow_mut().get(id, Instant::now());
        match cached {
            Some(found) => found,
            None => Box::pin(self.look_up(registry, id)).await,
        }
    }

    async fn look_up(&self, registry: &Registry, id: SchemaId) -> Found {
        let lookup = async { registry.parse(&registry.schema(id).await?).await };
        let (message, is_outage) = match tokio::time::timeout(TIME_LIMIT, lookup).await {
            Ok(Ok(schema)) => {
                self.cache.0.borrow_mut().add(id, schema.clone());
                return Ok(schema);
            }
            Ok(Err(fault)) => {
                self.cache.0.borrow_mut().is_refused |= matches!(fault.cause, Cause::Status(401 | 403));
                (fault.to_string(), fault.is_retriable())
            }
            Err(_) => ("the Schema Registry does not respond".to_owned(), true),
        };
        Err(self.cache.0.borrow_mut().add_failure((!is_outage).then_some(id), message.into()))
    }
}

impl Known {
    /// `None` if the registry has to be asked.
    fn get(&mut self, id: SchemaId, now: Instant) -> Option<Found> {
        if let Some(schema) = self.schemas.get(&id) {
            return Some(Ok(schema.clone()));
        }
        if self.first_failure.take_if(|first| now > *first + FAILURE_TIME).is_some() {
            (self.failures, self.outage, self.is_refused) = Default::default();
        }
        let is_usual = matches!(id, SchemaId::Number(id) if USUAL_IDS.contains(&id));
        let failures_max = if is_usual { CAPACITY } else { FAILURES_OF_RANDOM_DATA };
        let known = self.failures.get(&id).or(self.outage.as_ref()).cloned();
        let too_many = || "many schema ids were unknown, so this one was not looked up".into();
        known.or_else(|| (self.failures.len() >= failures_max).then(too_many)).map(Err)
    }

    fn add(&mut self, id: SchemaId, schema: Schema) {
        if self.schemas.len() >= CAPACITY {
            self.schemas.clear();
        }
        self.schemas.insert(id, schema);
    }

    fn add_failure(&mut self, id: Option<SchemaId>, message: Rc<str>) -> Rc<str> {
        self.first_failure.get_or_insert_with(Instant::now);
        match id {
            Some(id) => drop(self.failures.insert(id, message.clone())),
            None => self.outage = Some(message.clone()),
        }
        message
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn random_data_causes_few_lookups_and_does_not_hide_real_ids() {
        let (mut known, now) = (Known::default(), Instant::now());
        let mut lookups = 0;
        for id in (0..1000).map(|index| SchemaId::Number(i32::MAX - index / 2)) {
            if known.get(id, now).is_none() {
                known.add_failure(Some(id), "unknown".into());
                lookups += 1;
            }
        }
        assert_eq!(lookups, FAILURES_OF_RANDOM_DATA);
        assert!(known.get(7.into(), now).is_none());
        known.add_failure(None, "refused".into());
        assert!(known.get(7.into(), now).is_some());
        assert!(known.get(i32::MAX.into(), Instant::now() + FAILURE_TIME * 2).is_none());
    }
}
