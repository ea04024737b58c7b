//! The steps of the applier for events that remove rows.

use klamm_connect_api::SchemaAndValue;
use klamm_connect_api::change::Operation;
use klamm_connect_api::refill::RefillMark;

use super::applier::{Applier, Stop};
use super::event::Event;
use super::history::key_names;
use super::moves;
use crate::sink::fields::select;
use crate::sink::shape::RecordShape;

impl Applier {
    pub async fn truncate(&mut self, index: usize, event: &Event) -> Result<(), Stop> {
        // The source has only found the table empty, and this sink keeps the rows that a snapshot lacks.
        if !self.follows_refills()
            && matches!(RefillMark::of(&event.sink.record), Ok(Some(RefillMark::End(_))))
        {
            return Ok(());
        }
        if !self.options.truncates {
            let message =
                "keeps rows that a TRUNCATE has removed from its source, because truncate.enabled is false";
            self.tables[index].warn("truncates", message, &self.writer.context);
            return Ok(());
        }
        self.flush().await?;
        // Only a snapshot has found the table empty. That must not stop a sink which cannot order its events.
        if let Some(RefillMark::End(_)) = event.mark
            && let Some(cause) = self.refill_obstacle(index, event).await?
        {
            self.warn_of_obstacle(index, cause);
            return Ok(());
        }
        let table = &mut self.tables[index];
        // The truncation advances the stored offset, so a shadow could not end after a crash.
        table.end_shadow(event, &mut self.writer).await?;
        table.truncate(event, &mut self.writer).await?;
        if table.refill.is_some() {
            table.cancel_refill(None, &mut self.writer).await?;
        }
        if !matches!(event.mark, Some(RefillMark::Begin(_))) {
            self.note_empty(event).await?;
        }
        Ok(())
    }

    /// Turns the event into a tombstone, and returns whether the writer gets it.
    pub async fn delete(
        &mut self,
        index: usize,
        event: &mut Event,
        following: &[Event],
    ) -> Result<bool, Stop> {
        event.sink.record.value = SchemaAndValue::NULL;
        let table = &mut self.tables[index];
        if self.options.evolves && !table.columns.table_exists() {
            table.load_columns(&mut self.writer.connection).await?;
            if !table.columns.table_exists() {
                return Ok(false);
            }
        }
        if moves::must_save(event, following, &self.writer.config) {
            self.flush().await?;
            Box::pin(moves::save(event, &mut self.tables[index], &mut self.writer)).await?;
        }
        let table = &mut self.tables[index];
        if !self.options.deletes {
            let message = "keeps rows that its source has deleted, because delete.enabled is false";
            table.warn("deletes", message, &self.writer.context);
            return Ok(false);
        }
        // A tombstone has no position, so only its key shows that it is from before a change of that.
        if event.operation == Operation::Tombstone && table.version > 0 {
            let config = &self.writer.config;
            let fields = select(&RecordShape::new(&event.sink.record, config), config)?;
            let mut names: Vec<&str> = fields.iter().map(|field| &*field.name).collect();
            names.sort_unstable();
            if names != key_names(&table.history.columns) {
                let message =
                    "leaves out tombstones with other fields than its key; their delete events are applied";
                table.warn("tombstones", message, &self.writer.context);
                return Ok(false);
            }
        }
        Ok(true)
    }
}
