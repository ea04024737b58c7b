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
use super::options::{Ids, Options};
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
    targets: HashMap<Arc<str>, (Target, Prepared)>,
    pub refusals: Refusals,
}

/// For what an index is known to be ready.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd)]
enum Prepared {
    Nothing,
    Deletes,
    Documents,
}

/// The records of one call.
struct Work {
    bulk: Bulk,
    /// For each item.
    origins: Vec<(Origin, Ids)>,
}

impl Writer {
    pub fn new(options: Options, context: &Context) -> Result<Writer, Failure> {
        let servers = Servers::new(&options.connection, context.task.unwrap_or_default())?;
        let actions = Actions::new(&options);
        let refusals = Refusals::new(context);
        Ok(Writer { options, servers, actions, targets: HashMap::new(), refusals })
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
            // An operator who skips the failed record must not lose those before it.
            self.send(work).await?;
            self.refusals.warn_about_conflicts(&self.options);
            added
        })
    }

    async fn add(&mut self, record: Record, origin: Origin, work: &mut Work) -> Result<(), Failure> {
        let options = &self.options;
        let schema = record.value.schema.clone();
        let (target, prepared) = target_of(&mut self.targets, &record.topic, options)?;
        let item = match self.actions.write(&mut work.bulk.text, (record, &origin), target, options) {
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
            let index = Index { name: &target.index, cluster: self.servers.with(options), options };
            Box::pin(index.prepare(need)).await?;
            *prepared = needed;
        }
        work.bulk.push(Item { record: work.origins.len(), ..item });
        work.origins.push((origin, target.ids));
        Ok(())
    }

    async fn send(&mut self, Work { mut bulk, origins }: Work) -> Result<(), Failure> {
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

    /// The outcome of each item. `None` if one of several may have caused the refusal of all.
    async fn request(&self, items: &[&Item], body: Vec<u8>) -> Result<Option<Vec<Outcome>>, Failure> {
        let body = Some(("application/x-ndjson", body.into()));
        let response = self.servers.with(&self.options).send(Method::Post, BULK_PATH, body).await?;
        if response.status != 200 {
            let error = ServerError::of(&response);
            return match error.may_be_of_document() {
                true => Ok((items.len() == 1).then(|| vec![Outcome::Malformed(error.describe())])),
                false => Err(error.failure().context("a bulk request has failed")),
            };
        }
        let errors = item_errors(&response.body, items.len()).ok_or_else(|| {
            Failure::fatal("the response to a bulk request does not list its items; check connection.url")
        })?;
        let outcome = |(item, error): (&&Item, Option<ServerError>)| {
            error.map_or(Outcome::Done, |error| error.outcome(item.operation, item.version))
        };
        Ok(Some(items.iter().zip(errors).map(outcome).collect()))
    }
}

fn target_of<'a>(
    targets: &'a mut HashMap<Arc<str>, (Target, Prepared)>,
    topic: &Arc<str>,
    options: &Options,
) -> Result<&'a mut (Target, Prepared), Failure> {
    if targets.len() >= TOPICS_MAX {
        targets.clear();
    }
    Ok(match targets.entry(topic.clone()) {
        Entry::Occupied(entry) => entry.into_mut(),
        Entry::Vacant(entry) => {
            let index = name_of(topic, &options.destination)?;
            let ids = options.ids_of(topic);
            entry.insert((
                Target { index, ids, ignores_schema: options.ignores_schema.contains(topic) },
                Prepared::Nothing,
            ))
        }
    })
}
