//! Keeps the large values of a row whose key changes.
//!
//! Such a change is a delete and an insert with the same position, and the insert has placeholders. The row is
//! saved in the state before it is deleted. It is saved only once: when the events are repeated, another row may
//! have the old key.

use klamm_connect_api::change::{NEW_KEY, OLD_KEY};
use klamm_connect_api::{Failure, Field, SchemaBuilder, Struct, Type, Value};
use serde_json::Value as Json;

use super::event::Event;
use super::options::Options;
use super::position::Position;
use super::state::{Entry, MOVED_ROW};
use super::table::Table;
use crate::database::{Connection, Dialect, Row};
use crate::sink::config::{Config, KeyMode, REBUILD};
use crate::sink::rows::Rows;
use crate::sink::shape::unchanged_positions;
use crate::sink::values::meaning::POSTGRES_TEXT;
use crate::sink::writer::Writer;
use crate::sink::{mysql, postgres};

/// Whether an insert may need the row of this delete. `following` are the further events of the batch.
pub fn must_save(delete: &Event, following: &[Event], config: &Config) -> bool {
    let is_from_postgres = delete.database() == Some(Dialect::Postgres);
    if config.key_mode != KeyMode::RecordKey || !delete.has_header(NEW_KEY) || !is_from_postgres {
        return false;
    }
    // At most a tombstone is between them.
    let insert = following.iter().take(2).find(|event| event.position == delete.position);
    insert.is_none_or(|insert| must_restore(insert, config))
}

pub fn must_restore(insert: &Event, config: &Config) -> bool {
    insert.has_header(OLD_KEY) && !unchanged_positions(&insert.sink.record, config).is_empty()
}

fn entry_name(position: Position) -> String {
    format!("{} {}", position.time_us, position.lsn)
}

/// `delete` has become a tombstone for the writer.
pub async fn save(delete: &Event, table: &mut Table, writer: &mut Writer) -> Result<(), Failure> {
    let Some(position) = delete.position else { return Ok(()) };
    let name = entry_name(position);
    table.state.create(&mut writer.connection).await?;
    if !table.state.load(MOVED_ROW, Some(&name), &mut writer.connection).await?.is_empty() {
        return Ok(());
    }
    table.load_columns(&mut writer.connection).await?;
    let row = read(delete, table, writer).await?.unwrap_or_default();
    let values =
        table.columns.all.iter().zip(row.0).map(|(column, text)| (column.name.clone(), Json::from(text)));
    let entry = Entry { name, value: Json::Object(values.collect()), position, version: 1 };
    table.state.store(MOVED_ROW, &entry, &mut writer.connection).await
}

/// Reads the row that a tombstone would delete.
async fn read(delete: &Event, table: &Table, writer: &mut Writer) -> Result<Option<Row>, Failure> {
    let mut rows = Rows::default();
    writer.encode(&mut rows, 0, &delete.sink).await?;
    if rows.rows.is_empty() {
        return Ok(None);
    }
    match &mut writer.connection {
        Connection::Postgres(connection) => {
            Ok(postgres::send::read(connection, &rows, &table.columns).await?)
        }
        Connection::Mysql(connection) => Ok(mysql::send::read(connection, &rows, &table.columns).await?),
    }
}

/// Replaces the placeholders of an insert. They stay if the table lacked the row, as during an incremental snapshot.
pub async fn restore(
    insert: &mut Event,
    table: &mut Table,
    options: &Options,
    writer: &mut Writer,
) -> Result<(), Failure> {
    let mut saved = Vec::new();
    if let Some(position) = insert.position {
        table.state.create(&mut writer.connection).await?;
        saved = table.state.load(MOVED_ROW, Some(&entry_name(position)), &mut writer.connection).await?;
    }
    match saved.first() {
        Some(entry) => fill(&mut insert.sink.record.value.value, &entry.value, &writer.config),
        None if options.allows_missing => {}
        None => {
            return Err(Failure::fatal(format!(
                "a row of {} has a new key, and its unchanged large values are unknown, because the sink has not \
                 read the whole delete event with its old key. klamm.reread.on.key.change=true at the source makes that \
                 rare. With klamm.allow.missing.values=true here, `klamm connector snapshot` restores the values",
                table.name
            ))
            .remedy(REBUILD));
        }
    }
    Ok(())
}

fn fill(row: &mut Value, saved: &Json, config: &Config) {
    let saved_text = |name: &str, value: &Value| {
        let name = config.names.stored(name)?;
        let mut columns = saved.as_object()?.iter();
        let text = columns.find(|(column, _)| config.dialect.is_same_column(column, &name))?.1.as_str()?;
        config.placeholders.contains(value).then(|| text.to_owned())
    };
    match row {
        Value::Struct(given) => {
            let mut fields = given.schema().fields().to_vec();
            let mut values = given.values().to_vec();
            for (field, value) in fields.iter_mut().zip(&mut values) {
                if let Some(text) = saved_text(&field.name, value) {
                    *field =
                        Field::new(field.name.clone(), SchemaBuilder::new(Type::String).named(POSTGRES_TEXT));
                    *value = text.into();
                }
            }
            *given = Struct::new(SchemaBuilder::new(Type::Struct(fields)).build(), values);
        }
        Value::Map(entries) => {
            for (name, value) in entries {
                if let Some(text) = saved_text(name.as_str().unwrap_or_default(), value) {
                    *value = text.into();
                }
            }
        }
        _ => {}
    }
}
