//! The steps of the applier for the events of a refill.

use klamm_connect_api::change::Operation;
use klamm_connect_api::refill::RefillMark;
use klamm_connect_api::{Failure, FailureKind, SinkRecord};

use super::applier::{Applier, Stop};
use super::event::Event;
use super::state::{PARTITION, Refill};
use crate::sink::config::{Action, KeyMode};
use crate::sink::fields::select;
use crate::sink::shape::RecordShape;
use crate::sink::statements::end_locked;

impl Applier {
    /// Whether the settings make each table a copy of its source, from which a refill may remove rows.
    pub fn follows_refills(&self) -> bool {
        let config = &self.writer.config;
        let finds_rows = config.key_mode == KeyMode::RecordKey && self.options.key_replacement.is_none();
        finds_rows && config.action == Action::Upsert && self.options.deletes && self.options.truncates
    }

    pub fn read_mark(&self, event: &mut Event) {
        match RefillMark::of(&event.sink.record) {
            _ if !self.follows_refills() => {}
            Ok(mark) => event.mark = mark,
            Err(failure) => self
                .writer
                .context
                .warn("marks", format!("Tables keep the rows that a snapshot lacks: {failure}")),
        }
    }

    /// Why the rows that a refill does not confirm cannot be found.
    pub async fn refill_obstacle(
        &mut self,
        index: usize,
        event: &Event,
    ) -> Result<Option<&'static str>, Failure> {
        if event.position.is_none() {
            return Ok(Some("its events are flattened"));
        }
        // A key in an event would not find its rounded form in the list.
        if self.writer.config.rounds {
            return Ok(Some("klamm.allow.rounding is set"));
        }
        let partitions = self.tables[index].state.load(PARTITION, None, &mut self.writer.connection).await?;
        Ok((partitions.len() > 1).then_some("it gets events from several partitions or tables"))
    }

    /// Warns that a snapshot removes no rows.
    pub fn warn_of_obstacle(&mut self, index: usize, cause: &str) {
        let message = format!("keeps the rows that a snapshot lacks, because {cause}");
        self.tables[index].warn("snapshots", &message, &self.writer.context);
    }

    /// Follows the beginning of a refill. Returns whether it replaces the truncation of the table.
    pub async fn begin_refill(&mut self, index: usize, id: u64, event: &Event) -> Result<bool, Stop> {
        self.flush().await?;
        let is_truncate = event.operation == Operation::Truncate;
        // The records that were missed or skipped may have had a truncate event for a new key.
        let has_doubt = self.doubts.get(&event.sink.origin.partition.topic).is_some();
        let may_empty = is_truncate || has_doubt;
        let obstacle = self.refill_obstacle(index, event).await?;
        let table = &mut self.tables[index];
        let connection = &mut self.writer.connection;
        table.load_columns(connection).await?;
        let has_rows_to_keep = table.columns.table_exists()
            && !(is_truncate && has_doubt && table.has_second_unique_index(connection).await?);
        let is_in_place = has_rows_to_keep && obstacle.is_none();
        if is_in_place {
            table.begin_refill(id, may_empty, event, &self.options, &mut self.writer).await?;
        }
        let obstacle = obstacle.filter(|_| has_rows_to_keep && !is_truncate);
        if let Some(cause) = obstacle {
            self.warn_of_obstacle(index, cause);
        }
        self.note_beginning(id, event, obstacle).await?;
        Ok(is_in_place)
    }

    /// Follows the end of a refill, which is on a row that is about to be written.
    pub async fn end_refill(&mut self, index: usize, id: u64, event: &Event) -> Result<(), Stop> {
        self.flush().await?;
        // The rows of missed or skipped records are not confirmed, although the source has them.
        let doubt = self.doubts.get(&event.sink.origin.partition.topic).filter(|it| it.refill != Some(id));
        let gap = doubt.map(|doubt| Failure::fatal(&doubt.cause));
        let is_complete = gap.is_none();
        if self.running_refill(index, event).is_some() {
            let ended = match gap {
                Some(gap) => Err(gap),
                None => self.tables[index].end_refill(id, event, &mut self.writer).await,
            };
            self.unless_void(index, ended).await?;
        }
        let table = &mut self.tables[index];
        if is_complete && table.shadow.is_some() {
            // Readers must not miss this row, and a crash must not lose its mark.
            let mut last = event.sink.clone();
            last.record.topic.clone_from(&table.name);
            self.writer.write_ahead(&[last]).await?;
            table.end_shadow(event, &mut self.writer).await?;
        }
        Ok(self.note_end(index, id, event).await?)
    }

    /// The table's refill, unless it is void or later than the event.
    fn running_refill(&self, index: usize, event: &Event) -> Option<&Refill> {
        let refill = self.tables[index].refill.as_ref();
        refill.filter(|it| it.failure.is_none() && it.offset <= event.sink.origin.offset)
    }

    /// Continues with an empty table, if the old rows have prevented a change for the first new one. Otherwise returns `stop`.
    pub async fn empty_instead(&mut self, index: usize, event: &Event, stop: Stop) -> Result<(), Stop> {
        let table = &mut self.tables[index];
        let is_first_row = table.refill.as_ref().is_some_and(|refill| {
            refill.may_empty && !refill.is_listed && refill.offset <= event.sink.origin.offset
        });
        match stop {
            Stop::Event(failure) if is_first_row && failure.kind != FailureKind::Transient => {
                end_locked(&mut self.writer.connection, "ROLLBACK").await.map_err(Failure::from)?;
                let cause = match table.begin_shadow(event, &self.options, &mut self.writer).await {
                    Ok(true) => return Ok(()),
                    Ok(false) => failure,
                    Err(other) if other.kind != FailureKind::Transient && table.shadow.is_none() => other,
                    Err(other) => return Err(other.into()),
                };
                tracing::warn!("{} is emptied, because it cannot be refilled in place: {cause}", table.name);
                end_locked(&mut self.writer.connection, "ROLLBACK").await.map_err(Failure::from)?;
                Ok(table.empty_for_refill(event, &mut self.writer).await?)
            }
            stop => Err(stop),
        }
    }

    /// Notes that a row is about to be written during a refill.
    pub async fn note_refilled_row(&mut self, index: usize, event: &Event) -> Result<(), Stop> {
        // The new rows after a truncate event may collide with the old ones.
        if self.running_refill(index, event).is_some_and(|refill| !refill.is_listed && refill.may_empty)
            && self.doubts.get(&event.sink.origin.partition.topic).is_none()
            && self.tables[index].has_second_unique_index(&mut self.writer.connection).await?
        {
            self.empty_instead(index, event, Failure::fatal("it has a second unique index").into()).await?;
        }
        if self.running_refill(index, event).is_some_and(|refill| !refill.is_listed) {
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
        if self.running_refill(index, event).is_some() {
            self.confirmed.push((index, event.sink.clone()));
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
