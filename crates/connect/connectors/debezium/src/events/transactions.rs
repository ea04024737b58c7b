//! With `provide.transaction.metadata`: the records of transactions, and the place of each change in its transaction.

use std::sync::Arc;

use klamm_connect_api::{Field, Fields, Record, Schema, SchemaBuilder, Struct, Type, Value};
use klamm_java::hash_order;

use super::notices::{struct_schema, with_schema};
use crate::offset::Lsn;
use crate::settings::Options;
use crate::settings::supported::{TOPIC_PREFIX, TOPIC_TRANSACTION, TRANSACTIONS};
use crate::types::{optional, required};

pub struct Transactions {
    is_enabled: bool,
    /// The schema of the field `transaction` of changes.
    pub block: Schema,
    collection: Schema,
    key: Schema,
    value: Schema,
    topic: Arc<str>,
    /// The id of the open transaction.
    id: Option<i64>,
    total: i64,
    /// Number of changes of each table.
    counts: Vec<(Arc<str>, i64)>,
}

impl Transactions {
    pub fn new(options: &Options) -> Transactions {
        let text = |name| required(name, Type::String);
        let number = |name| required(name, Type::Int64);
        let part = |name, fields| {
            SchemaBuilder::new(Type::Struct(fields)).named(name).with_version(1).optional().build()
        };
        let collection = part("event.collection", vec![text("data_collection"), number("event_count")]);
        let collections = Field::new("data_collections", Schema::optional(Type::Array(collection.clone())));
        let fields = vec![
            text("status"),
            text("id"),
            optional("event_count", Type::Int64),
            collections,
            number("ts_ms"),
        ];
        Transactions {
            is_enabled: options.settings.flag(&TRANSACTIONS),
            block: part(
                "event.block",
                vec![text("id"), number("total_order"), number("data_collection_order")],
            ),
            collection,
            key: struct_schema("connector.common.TransactionMetadataKey", vec![text("id")]),
            value: struct_schema("connector.common.TransactionMetadataValue", fields),
            topic: options.topic(&[options.text(&TOPIC_PREFIX), options.text(&TOPIC_TRANSACTION)]).into(),
            id: None,
            total: 0,
            counts: Vec::new(),
        }
    }

    pub fn begin(&mut self, tx_id: i64, lsn: Lsn, time_us: i64) -> Option<Record> {
        self.id = self.is_enabled.then_some(tx_id);
        Some(self.record("BEGIN", id_at(self.id?, lsn), [Value::Null, Value::Null], time_us))
    }

    /// Counts a change, and returns its field `transaction`.
    pub fn count(&mut self, table: &Arc<str>, lsn: Lsn) -> Value {
        let Some(id) = self.id else { return Value::Null };
        let index = self.counts.iter().rposition(|(name, _)| name == table).unwrap_or_else(|| {
            self.counts.push((table.clone(), 0));
            self.counts.len() - 1
        });
        self.total += 1;
        self.counts[index].1 += 1;
        Struct::new(self.block.clone(), vec![id_at(id, lsn), self.total.into(), self.counts[index].1.into()])
            .into()
    }

    pub fn end(&mut self, lsn: Lsn, time_us: i64) -> Option<Record> {
        let id = self.id.take()?;
        let counts = std::mem::take(&mut self.counts);
        let mut tables: Vec<&str> = counts.iter().map(|(name, _)| &**name).collect();
        hash_order(&mut tables);
        let collections = tables.iter().filter_map(|table| counts.iter().find(|(name, _)| **name == **table));
        let collections = collections.map(|(name, count)| {
            with_schema(&self.collection, vec![name.clone().into(), (*count).into()]).value
        });
        let totals = [std::mem::take(&mut self.total).into(), Value::Array(collections.collect())];
        Some(self.record("END", id_at(id, lsn), totals, time_us))
    }

    fn record(&self, status: &str, id: Value, [total, collections]: [Value; 2], time_us: i64) -> Record {
        let value = with_schema(
            &self.value,
            vec![status.into(), id.clone(), total, collections, (time_us / 1000).into()],
        );
        Record { key: with_schema(&self.key, vec![id]), ..Record::new(self.topic.clone(), value) }
    }

    pub fn with_counts(&self, offset: Fields) -> Fields {
        let Some(id) = &self.id else { return offset };
        self.counts.iter().fold(offset.with("transaction_id", id.to_string()), |offset, (table, count)| {
            offset.with(&format!("transaction_data_collection_order_{table}"), *count)
        })
    }
}

/// In records, the LSN of each message follows the id of the transaction.
fn id_at(id: i64, lsn: Lsn) -> Value {
    format!("{id}:{lsn}").into()
}
