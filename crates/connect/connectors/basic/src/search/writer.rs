//! A task of a search sink. When [`Writer::put`] returns, the server has all its records.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

use klamm_connect_api::{Context, Failure, LocalFuture, Origin, Record, SinkRecord};
use klamm_http::Method;

use super::action::{Actions, Target, Unfit};
use super::bulk::{Bulk, Item};
use super::cluster::{Servers, pause_after};
use super::index::{Index, Need, name_of};
use super::options::{IdSource, Options};
use super::outcome::{Operation, Outcome, ServerError, item_errors};
use super::refusals::Refusals;

/// The filter makes the response small, and keeps one entry for each item.
const BULK_PATH: &str = "/_bulk?filter_path=errors,items.*.status,items.*.error";
/// Maximum number of topics whose targets are kept. A transform may make a topic for each day.
const TOPICS_MAX: usize = 10_000;

pub struct Writer {
    options: Options,
    servers: Servers,
    actions: Actions,
    topics: HashMap<Arc<str>, TopicState>,
    pub refusals: Refusals,
}

struct TopicState {
    target: Target,
    prepared: Prepared,
}

/// For what an index is known to be ready. Each variant includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd)]
enum Prepared {
    Nothing,
    Deletes,
    Documents,
}

/// The records of one call of [`Writer::put`].
struct Work {
    bulk: Bulk,
    /// Where each record is from, and where the id of its document is from. [`Item::record`] is an index into
    /// this list.
    origins: Vec<(Origin, IdSource)>,
}

impl Writer {
    pub fn new(options: Options, context: &Context) -> Result<Writer, Failure> {
        let servers = Servers::new(&options.connection, context.task.unwrap_or_default())?;
        let actions = Actions::new(&options);
        let refusals = Refusals::new(context);
        Ok(Writer { options, servers, actions, topics: HashMap::new(), refusals })
    }

    pub fn put(&mut self, records: Vec<SinkRecord>) -> LocalFuture<'_, Result<(), Failure>> {
        Box::pin(async move {
            let mut work = Work {
                bulk: Bulk::new(self.options.request_limits),
                origins: Vec::with_capacity(records.len()),
            };
            let mut added = Ok(());
            for SinkRecord { record, origin } in records {
                added = self.add(record, origin, &mut work).await;
                if added.is_err() {
                    break;
                }
            }
            // The records before a failed one are sent all the same: an operator who skips the failed record
            // must not lose them.
            self.send(work).await?;
            self.refusals.warn_about_conflicts(&self.options);
            added
        })
    }

    /// Adds the item of a record, and prepares its index if that is needed.
    async fn add(&mut self, record: Record, origin: Origin, work: &mut Work) -> Result<(), Failure> {
        let options = &self.options;
        let schema = record.value.schema.clone();
        let TopicState { target, prepared } = topic_state(&mut self.topics, &record.topic, options)?;
        let item = match self.actions.write(&mut work.bulk.text, record, &origin, target, options) {
            Ok(Some(item)) => item,
            Ok(None) => return Ok(()),
            Err(Unfit::Invalid(failure)) => return self.refusals.invalid(&origin, failure, options).await,
            Err(Unfit::Malformed(reason)) => {
                return self.refusals.refused(&origin, target.ids, Outcome::Malformed(reason), options).await;
            }
        };
        let (need, needed) = match item.operation {
            Operation::Delete => (Need::Existence, Prepared::Deletes),
            _ if target.ignores_schema => (Need::AnyMapping, Prepared::Documents),
            _ => (Need::Mapping(schema.as_ref()), Prepared::Documents),
        };
        if *prepared < needed {
            let index = Index { name: &target.index, cluster: self.servers.cluster(options), options };
            Box::pin(index.prepare(need)).await?;
            *prepared = needed;
        }
        work.bulk.push(Item { record: work.origins.len(), ..item });
        work.origins.push((origin, target.ids));
        Ok(())
    }

    /// Sends requests until each item is written or refused. The retries begin again whenever a request makes
    /// progress.
    async fn send(&mut self, work: Work) -> Result<(), Failure> {
        let Work { mut bulk, origins } = work;
        let mut retries = self.options.retries;
        while let Some((items, body)) = bulk.next_request() {
            let count = items.len();
            let settled = match self.request(&items, body).await {
                Ok(Some(outcomes)) => bulk.settle(outcomes),
                Ok(None) => {
                    bulk.halve(count);
                    continue;
                }
                Err(failure) => {
                    pause_after(failure, &mut retries).await?;
                    continue;
                }
            };
            for (record, outcome) in settled.refused {
                let (origin, ids) = &origins[record];
                self.refusals.refused(origin, *ids, outcome, &self.options).await?;
            }
            if settled.has_progress {
                retries = self.options.retries;
            }
            if let Some(failure) = settled.retry {
                pause_after(failure, &mut retries).await?;
            }
        }
        Ok(())
    }

    /// Sends one request, and returns the outcome of each item. Returns `None` if one of several items may
    /// have caused the refusal of all.
    async fn request(&self, items: &[&Item], body: Vec<u8>) -> Result<Option<Vec<Outcome>>, Failure> {
        let body = Some(("application/x-ndjson", body.into()));
        let response = self.servers.cluster(&self.options).send(Method::Post, BULK_PATH, body).await?;
        if response.status != 200 {
            let error = ServerError::from_response(&response);
            if !error.may_be_caused_by_one_document() {
                return Err(error.failure().context("a bulk request has failed"));
            }
            if items.len() == 1 {
                return Ok(Some(vec![Outcome::Malformed(error.describe())]));
            }
            return Ok(None);
        }
        let errors = item_errors(&response.body, items.len()).ok_or_else(|| {
            Failure::fatal("the response to a bulk request does not list its items; check connection.url")
        })?;
        let mut outcomes = Vec::with_capacity(items.len());
        for (item, error) in items.iter().zip(errors) {
            outcomes.push(match error {
                Some(error) => error.outcome(item.operation, item.version),
                None => Outcome::Done,
            });
        }
        Ok(Some(outcomes))
    }
}

/// Returns the state of a topic, and adds it if it is new. Forgetting a state is harmless: its index is only
/// checked again.
fn topic_state<'a>(
    topics: &'a mut HashMap<Arc<str>, TopicState>,
    topic: &Arc<str>,
    options: &Options,
) -> Result<&'a mut TopicState, Failure> {
    if topics.len() >= TOPICS_MAX {
        topics.clear();
    }
    match topics.entry(topic.clone()) {
        Entry::Occupied(entry) => Ok(entry.into_mut()),
        Entry::Vacant(entry) => {
            let target = Target {
                index: name_of(topic, &options.destination)?,
                ids: options.ids_of(topic),
                ignores_schema: options.ignores_schema.contains(topic),
            };
            Ok(entry.insert(TopicState { target, prepared: Prepared::Nothing }))
        }
    }
}
