//! The steps of the applier that make an event and its table fit each other.

use std::rc::Rc;

use klamm_connect_api::change::Operation;
use klamm_connect_api::{Failure, Value};

use super::applier::{Applier, Stop};
use super::event::Event;
use super::natural::{Guard, text_type};
use super::reading::{Reading, is_written};
use super::table::{Known, Table};
use crate::sink::shape::field;
use crate::sink::steps::Step;

/// Maximum number of readings of a table.
const READINGS_MAX: usize = 100;

impl Applier {
    /// The position in [`Table::known`]; `None` without a schema of the row.
    fn reading_of(&mut self, index: usize, event: &Event) -> Result<Option<usize>, Failure> {
        let table = &mut self.tables[index];
        if let Some(found) = table.known.iter().rposition(|known| known.reading.matches(&event.sink.record)) {
            return Ok(Some(found));
        }
        let Some(reading) = Reading::new(event, &table.columns, &self.options, &self.writer.config)? else {
            return Ok(None);
        };
        if self.options.drops && event.position.is_none() {
            let message =
                "keeps its columns despite klamm.drop.columns, because flattened events have no position";
            table.warn("order", message, &self.writer.context);
        }
        table.known.truncate(READINGS_MAX - 1);
        table.known.push(Known {
            reading: Rc::new(reading),
            fits: false,
            not_null: Vec::new(),
            guards: None,
        });
        Ok(Some(table.known.len() - 1))
    }

    /// Makes the table fit a new event, or an old event fit the table.
    pub async fn read_row(&mut self, index: usize, event: &mut Event) -> Result<(), Stop> {
        let Some(found) = self.reading_of(index, event)? else {
            let record = &mut event.sink.record;
            if let Value::Map(entries) = &mut record.value.value {
                let config = &self.writer.config;
                entries.retain(|(name, _)| {
                    is_written(&record.topic, name.as_str().unwrap_or_default(), &self.options, config)
                });
            }
            return Ok(());
        };
        let table = &self.tables[index];
        let reading = table.known[found].reading.clone();
        reading.apply(&mut event.sink.record);
        if !self.options.evolves || event.sink.record.value.value.is_null() {
            return Ok(());
        }
        if !table.known[found].fits && !table.is_outdated(&reading, event.position) {
            self.flush().await?;
            Box::pin(self.doubt_if_dropped(index, event)).await?;
            let evolved =
                Box::pin(self.tables[index].evolve(found, event, &self.options, &mut self.writer)).await;
            if let Err(failure) = evolved {
                Box::pin(self.empty_instead(index, event, failure.into())).await?;
                Box::pin(self.tables[index].evolve(found, event, &self.options, &mut self.writer)).await?;
            }
        }
        // The `before` of a delete has null for the values that the log lacks.
        if event.operation != Operation::Delete {
            self.allow_nulls(index, found, &event.sink.record.value.value).await?;
        }
        if !reading.natural.is_empty() {
            self.make_room(index, found, event).await?;
        }
        let table = &self.tables[index];
        if let Some(position) = event.position
            && (!table.known[found].fits || table.history.has_removals_after(position))
        {
            table.update_fields(&reading, position, &mut event.sink.record)?;
        }
        Ok(())
    }

    /// Turns the columns into texts whose natural types cannot hold the event's values.
    async fn make_room(&mut self, index: usize, found: usize, event: &Event) -> Result<(), Stop> {
        let Table { known, columns, .. } = &mut self.tables[index];
        let Known { reading, guards, .. } = &mut known[found];
        let config = &self.writer.config;
        let fields = reading.row_fields();
        let guards = guards.get_or_insert_with(|| {
            let natural = fields
                .iter()
                .enumerate()
                .filter(|(_, it)| reading.natural.iter().any(|name| **name == *it.name));
            natural
                .filter_map(|(at, it)| Some((at, Guard::new(&it.schema, columns.get(&it.name)?, config)?)))
                .collect()
        });
        let mut buffer = String::new();
        let mut steps = Vec::new();
        let mut names = Vec::new();
        for (position, guard) in guards {
            if let Some(value) = field(&event.sink.record.value.value, *position)
                && !guard.admits(value, &mut buffer)
                && !config.placeholders.contains(value)
                && let Some(column) = columns.get(&fields[*position].name)
            {
                let to = text_type(column, config.dialect).to_owned();
                steps.push(Step::Convert { name: column.name.clone(), to, may_clear: false });
                names.push(config.dialect.quote(&column.name));
            }
        }
        if steps.is_empty() {
            Ok(())
        } else {
            Box::pin(self.convert_to_texts(index, &steps, &names, event)).await
        }
    }

    async fn convert_to_texts(
        &mut self,
        index: usize,
        steps: &[Step],
        names: &[String],
        event: &Event,
    ) -> Result<(), Stop> {
        self.flush().await?;
        let table = &self.tables[index];
        let names = names.join(", ");
        tracing::warn!(
            "the type of {names} in {} becomes a text, because it cannot hold a value",
            table.name
        );
        // This database prints the present values in its own way, so the source must send them again.
        let has_rows = self.writer.connection.query(&format!("SELECT 1 FROM {} LIMIT 1", table.name)).await;
        if !has_rows.map_err(Failure::from)?.is_empty() && self.follows_refills() {
            let cause = format!("the type of {names} has become a text for a value that it could not hold");
            self.doubt(&event.sink.origin.partition.topic, &cause).await?;
        }
        self.tables[index].relax(steps, &mut self.writer).await?;
        self.writer.forget_tables();
        Ok(())
    }

    /// Drops NOT NULL only when a NULL arrives, because a source may describe all its columns as optional.
    async fn allow_nulls(&mut self, index: usize, found: usize, row: &Value) -> Result<(), Failure> {
        let table = &mut self.tables[index];
        let known = &table.known[found];
        let nulls =
            known.not_null.iter().filter(|position| field(row, **position).is_some_and(Value::is_null));
        let names = nulls.map(|position| known.reading.row_fields()[*position].name.to_string());
        let steps: Vec<Step> = names.map(Step::AllowNull).collect();
        if steps.is_empty() {
            return Ok(());
        }
        Box::pin(table.relax(&steps, &mut self.writer)).await
    }
}
