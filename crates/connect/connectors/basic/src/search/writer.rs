//! A task of a search sink. When [`Writer::put`] returns, the server has all its records.

use std::collections::BTreeSet;

use klamm_connect_api::{Context, Failure, LocalFuture, Origin, Record, SinkRecord, TopicPartition};

use super::action::{Actions, Address, Unfit, write_item};
use super::bulk::Item;
use super::change::{self, Change};
use super::cluster::Servers;
use super::index::{Index, Need};
use super::options::{IdSource, OnNull, Options, Types};
use super::outcome::Outcome;
use super::sender::Sender;
use super::topics::{Prepared, TopicState, Topics};
use super::{stored, truncate};

pub struct Writer {
    options: Options,
    servers: Servers,
    actions: Actions,
    topics: Topics,
    assigned: BTreeSet<TopicPartition>,
    context: Context,
    /// Whether the next tombstone that is ignored causes a warning.
    warns_of_tombstone: bool,
    /// The same for the next change event without a schema.
    warns_of_no_schema: bool,
    pub sender: Sender,
}

impl Writer {
    pub fn new(options: Options, context: &Context) -> Result<Writer, Failure> {
        Ok(Writer {
            servers: Servers::new(&options.connection, context.task.unwrap_or_default())?,
            actions: Actions::new(&options, context.warnings.clone()),
            topics: Topics::default(),
            assigned: BTreeSet::new(),
            context: context.clone(),
            warns_of_tombstone: options.has_default_on_null,
            warns_of_no_schema: options.types != Some(Types::Original),
            sender: Sender::new(&options, context),
            options,
        })
    }

    pub fn assign(&mut self, partitions: &[TopicPartition]) {
        self.assigned.extend(partitions.iter().cloned());
        if !self.options.changes.truncates {
            return;
        }
        for partition in partitions {
            if let Err(failure) = truncate::check_order(partition, &self.assigned) {
                self.context.warn(&format!("truncate {}", partition.topic), failure);
            }
        }
    }

    pub fn revoke(&mut self, partitions: &[TopicPartition]) {
        for partition in partitions {
            self.assigned.remove(partition);
            self.sender.unconfirmed.forget(partition);
        }
    }

    pub fn put(&mut self, records: Vec<SinkRecord>) -> LocalFuture<'_, Result<(), Failure>> {
        Box::pin(async move {
            // The conflicts of a call are judged in the next one. If they are due to a successor of this
            // task, the partition has been revoked by then.
            for partition in self.sender.unconfirmed.partitions() {
                if let Some(end) = self.context.end_offset(&partition).await
                    && let Some((origin, failure)) = self.sender.unconfirmed.first_failed(&partition, end)
                {
                    self.context.reject(&origin, failure).await?;
                }
            }
            let mut added = Ok(());
            for SinkRecord { record, origin } in records {
                added = self.add(record, origin).await;
                if added.is_err() {
                    break;
                }
            }
            // The records before a failed one are sent all the same: an operator who skips the failed record
            // must not lose them.
            self.sender.send(&self.servers.cluster(&self.options), &self.options).await?;
            self.sender.refusals.warn_about_conflicts(&self.options);
            added
        })
    }

    /// Adds the item of a record, or reports why it has none.
    async fn add(&mut self, mut record: Record, origin: Origin) -> Result<(), Failure> {
        let topic = match self.topics.state(&record.topic, &self.options) {
            Ok(topic) => topic,
            Err(failure) => return self.context.reject(&origin, failure).await,
        };
        if self.warns_of_no_schema && change::is_schemaless_event(&record.value) {
            self.warns_of_no_schema = false;
            self.context.warn("no schema", format_args!("topic {}: {}", record.topic, change::NO_SCHEMA));
        }
        let ids = topic.target.ids;
        let result = match change::open(&mut record, ids, &self.options) {
            Change::Tombstone => self.skip_tombstone(&record, ids).map_err(Unfit::from),
            Change::Truncate => Box::pin(self.truncate(&topic, &origin)).await,
            change => match self.item(change, record, &origin, &topic).await {
                Ok((item, missing)) => {
                    self.sender.push(item, origin, ids, missing);
                    return Ok(());
                }
                Err(unfit) => Err(unfit),
            },
        };
        let refusals = &mut self.sender.refusals;
        match result {
            Ok(()) => Ok(()),
            Err(Unfit::Invalid(failure)) => refusals.invalid(&origin, failure, &self.options).await,
            Err(Unfit::Malformed(reason)) => {
                refusals.refused(&origin, ids, Outcome::Malformed(reason), &self.options).await
            }
            Err(Unfit::Failed(failure)) => Err(failure),
        }
    }

    /// Writes the lines of a record. Also returns the name of an unchanged field that the index lacks.
    async fn item(
        &mut self,
        change: Change,
        mut record: Record,
        origin: &Origin,
        topic: &TopicState,
    ) -> Result<(Item, Option<String>), Unfit> {
        let target = &topic.target;
        let schema = record.value.schema.clone();
        let action = self.actions.begin(change, &mut record, origin, target, &self.options)?;
        let need = match change {
            Change::Delete => Need::Existence,
            _ if target.ignores_schema => Need::AnyMapping,
            _ => Need::Mapping(schema.as_ref(), action.types),
        };
        self.prepare(topic, need).await?;
        let mut missing = None;
        if !action.unchanged.is_empty() {
            missing = Box::pin(self.add_unchanged(&action.address, action.unchanged))
                .await
                .map_err(Unfit::Failed)?;
        }
        let text = &mut self.sender.bulk.text;
        let document = self.actions.document();
        let item =
            write_item(text, action.operation, &action.address, action.version, document, &self.options);
        Ok((item, missing))
    }

    /// Copies these fields of the stored document to the current one. Returns the name of one that it lacks.
    async fn add_unchanged(
        &mut self,
        address: &Address<'_>,
        fields: Vec<String>,
    ) -> Result<Option<String>, Failure> {
        let cluster = self.servers.cluster(&self.options);
        let mut address_text = Vec::new();
        address.write(&mut address_text);
        if self.sender.has(&address_text) {
            self.sender.send(&cluster, &self.options).await?;
        }
        let stored = stored::document(&cluster, address).await?;
        let mut missing = None;
        for name in fields {
            match stored.get(&name) {
                Some(value) => self.actions.add_field(&name, value),
                None => missing = Some(name),
            }
        }
        Ok(missing)
    }

    fn skip_tombstone(&mut self, record: &Record, ids: IdSource) -> Result<(), Failure> {
        const CHOICE: &str = "with behavior.on.null.values=delete, a tombstone deletes the document of its key; \
                              with ignore, that document stays in the index";
        if self.options.on_null == OnNull::Fail {
            return Err(Failure::bad_record(format!("the value is null; {CHOICE}")));
        }
        if self.warns_of_tombstone && self.options.can_replace(ids) && !record.key.value.is_null() {
            self.warns_of_tombstone = false;
            self.context.warn("tombstones", format_args!("tombstones are ignored by default; {CHOICE}"));
        }
        Ok(())
    }

    async fn truncate(&mut self, topic: &TopicState, origin: &Origin) -> Result<(), Unfit> {
        if !self.options.changes.truncates {
            return Err(Failure::bad_record(truncate::NOT_ENABLED).into());
        }
        truncate::check_order(&origin.partition, &self.assigned)?;
        self.prepare(topic, Need::Existence).await?;
        let cluster = self.servers.cluster(&self.options);
        truncate::delete_documents(&topic.target.index, origin, &mut self.sender, &cluster, &self.options)
            .await
            .map_err(Unfit::Failed)
    }

    async fn prepare(&self, topic: &TopicState, need: Need<'_>) -> Result<(), Failure> {
        let needed = if matches!(need, Need::Existence) { Prepared::Deletes } else { Prepared::Documents };
        if topic.prepared.get() < needed {
            let options = &self.options;
            let index = Index { name: &topic.target.index, cluster: self.servers.cluster(options), options };
            Box::pin(index.prepare(need)).await?;
            topic.prepared.set(needed);
        }
        Ok(())
    }
}
