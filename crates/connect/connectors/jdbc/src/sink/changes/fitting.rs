//! The steps of the applier that make an event and its table fit each other.

use std::rc::Rc;

use klamm_connect_api::{Failure, Value};

use super::applier::{Applier, Stop};
use super::event::{Event, Operation};
use super::reading::{Reading, is_written};
use super::table::Known;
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
        table.known.push(Known { reading: Rc::new(reading), fits: false, not_null: Vec::new() });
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
        let table = &self.tables[index];
        if let Some(position) = event.position
            && (!table.known[found].fits || table.history.has_removals_after(position))
        {
            table.update_fields(&reading, position, &mut event.sink.record)?;
        }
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
