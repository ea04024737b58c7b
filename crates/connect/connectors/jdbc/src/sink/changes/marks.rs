//! The steps of the applier for the events of a refill.

use klamm_connect_api::refill::RefillMark;
use klamm_connect_api::{Failure, FailureKind, SinkRecord};

use super::applier::{Applier, Stop};
use super::event::{Event, Operation};
use super::state::PARTITION;
use crate::sink::config::{Action, KeyMode};
use crate::sink::fields::select;
use crate::sink::shape::RecordShape;
use crate::sink::statements::end_locked;

impl Applier {
    /// Follows the beginning of a refill, if the event has one. Returns whether a refill has begun.
    pub async fn begin_refill(&mut self, index: usize, event: &Event) -> Result<bool, Stop> {
        let Some(RefillMark::Begin(id)) = RefillMark::of(&event.sink.record) else { return Ok(false) };
        let config = &self.writer.config;
        let finds_rows = config.key_mode == KeyMode::RecordKey && self.options.key_replacement.is_none();
        if !(finds_rows && config.action == Action::Upsert && self.options.deletes && self.options.truncates)
        {
            return Ok(false);
        }
        let rounds = config.rounds;
        self.flush().await?;
        let is_truncate = event.operation == Operation::Truncate;
        let table = &mut self.tables[index];
        let connection = &mut self.writer.connection;
        table.load_columns(connection).await?;
        if !table.columns.table_exists() || (is_truncate && table.has_second_unique_index(connection).await?)
        {
            return Ok(false);
        }
        let obstacle = if event.position.is_none() {
            Some("its events are flattened")
        } else if rounds {
            // A key in an event would not find its rounded form in the list.
            Some("klamm.allow.rounding is set")
        } else {
            let has_several = table.state.load(PARTITION, None, connection).await?.len() > 1;
            has_several.then_some("it gets events from several partitions or tables")
        };
        if let Some(cause) = obstacle {
            if !is_truncate {
                table.warn(
                    "snapshots",
                    &format!("keeps the rows that a snapshot lacks, because {cause}"),
                    &self.writer.context,
                );
            }
            return Ok(false);
        }
        table.begin_refill(id, event, &self.options, &mut self.writer).await?;
        Ok(true)
    }

    /// Empties the table after all, if its old rows have prevented a change for the first new one. Otherwise returns `stop`.
    pub async fn empty_instead(&mut self, index: usize, event: &Event, stop: Stop) -> Result<(), Stop> {
        let table = &mut self.tables[index];
        let is_first_row = table.refill.as_ref().is_some_and(|refill| {
            refill.may_empty && !refill.is_listed && refill.offset <= event.sink.origin.offset
        });
        match stop {
            Stop::Event(failure) if is_first_row && failure.kind != FailureKind::Transient => {
                tracing::warn!(
                    "{} is emptied, because it cannot be refilled in place: {failure}",
                    table.name
                );
                end_locked(&mut self.writer.connection, "ROLLBACK").await.map_err(Failure::from)?;
                Ok(table.empty_for_refill(event, &mut self.writer).await?)
            }
            stop => Err(stop),
        }
    }

    /// Notes that a row is about to be written during a refill, and follows the end of that.
    pub async fn note_refilled_row(&mut self, index: usize, event: &Event) -> Result<(), Stop> {
        let is_running = |applier: &Applier| {
            let refill = applier.tables[index].refill.as_ref();
            refill
                .filter(|it| it.failure.is_none() && it.offset <= event.sink.origin.offset)
                .map(|it| it.is_listed)
        };
        if is_running(self) == Some(false) {
            let config = &self.writer.config;
            let fields = select(&RecordShape::new(&event.sink.record, config), config)?;
            let key =
                Vec::from_iter(fields.iter().filter(|it| it.is_key).map(|it| config.dialect.quote(&it.name)));
            if let Err(failure) = self.tables[index].list_rows(&key, &mut self.writer).await {
                let may_empty = self.tables[index].refill.as_ref().is_some_and(|refill| refill.may_empty);
                match may_empty {
                    true => self.empty_instead(index, event, failure.into()).await?,
                    false => self.unless_void(index, Err(failure)).await?,
                }
            }
        }
        if is_running(self).is_none() {
            return Ok(());
        }
        self.confirmed.push((index, event.sink.clone()));
        if let Some(RefillMark::End(id)) = RefillMark::of(&event.sink.record) {
            self.flush().await?;
            let ended = self.tables[index].end_refill(id, event, &mut self.writer).await;
            self.unless_void(index, ended).await?;
        }
        Ok(())
    }

    /// It must precede the writing of these rows, whose events may not be repeated afterwards.
    pub async fn confirm_rows(&mut self) -> Result<(), Failure> {
        let mut confirmed = std::mem::take(&mut self.confirmed);
        confirmed.sort_by_key(|(index, _)| *index);
        for run in confirmed.chunk_by(|one, other| one.0 == other.0) {
            let index = run[0].0;
            let records: Vec<&SinkRecord> = run.iter().map(|(_, record)| record).collect();
            let result = self.tables[index].confirm_rows(&records, &mut self.writer).await;
            self.unless_void(index, result).await?;
        }
        Ok(())
    }

    /// A lasting failure of a refill must not stop the changes of its table.
    async fn unless_void(&mut self, index: usize, result: Result<(), Failure>) -> Result<(), Failure> {
        match result {
            Err(failure) if failure.kind != FailureKind::Transient => {
                end_locked(&mut self.writer.connection, "ROLLBACK").await?;
                self.tables[index].cancel_refill(Some(&failure), &mut self.writer).await
            }
            result => result,
        }
    }
}
