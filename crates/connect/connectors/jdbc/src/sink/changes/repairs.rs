//! The steps of the applier that begin and end [doubts](super::doubts).

use klamm_connect_api::change::Operation;
use klamm_connect_api::refill::RefillMark;
use klamm_connect_api::{Failure, FailureKind, SinkOffsets, TopicPartition, Value};

use super::applier::{Applier, Stop};
use super::doubts::Doubt;
use super::event::Event;
use super::options::Sharing;
use super::state::{HISTORY, PARTITION};
use crate::sink::catalog::load_columns;
use crate::sink::config::REBUILD;
use crate::sink::statements::end_locked;

const MISSED: &str = "records were deleted before the sink could read them";
const DROPPED: &str = "its table was dropped, and has been created again";
const LATE: &str = "its table is new, and lacks the topic's earlier records";
const FOREIGN_ROWS: &str = "its table had rows before the topic's first record";
const OTHER_TOPIC: &str = "the group has no offset for it, so the topic may have been created again";
const KEPT_ROWS: &str = "a snapshot has not removed the rows that the source lacks";
const NO_KEY: &str = "the sink skips its records, which have no key";

impl Applier {
    pub async fn missed(&mut self, partitions: &[TopicPartition]) -> Result<(), Failure> {
        for TopicPartition { topic, .. } in partitions {
            self.doubt(topic, MISSED).await?;
        }
        Ok(())
    }

    /// Finds the topics whose earlier records went elsewhere: to a table of another name, or to a database that was replaced.
    /// Their tables may get no further event that would show it. `of_group` are the offsets that Kafka has.
    pub async fn doubt_starts(
        &mut self,
        partitions: &[TopicPartition],
        of_group: &SinkOffsets,
    ) -> Result<(), Failure> {
        let formats = self.doubts.formats(&mut self.writer.connection).await?;
        let format = self.options.routing.format.clone();
        for partition in partitions {
            let topic = &*partition.topic;
            let earlier = formats.get(topic);
            let in_table = self
                .writer
                .offsets
                .as_ref()
                .map(|table| table.expected.get(partition).is_some_and(|it| *it > 0));
            let cause = match (of_group.get(partition).map(|it| it.offset > 0), in_table, earlier) {
                (Some(true), _, Some(earlier)) if *earlier != format => Some(LATE),
                (Some(true), Some(false), None) => Some(LATE),
                (None, Some(true), _) => Some(OTHER_TOPIC),
                _ => None,
            };
            if let Some(cause) = cause
                && self.doubts.can_be_refilled(topic).await
            {
                self.doubt(topic, cause).await?;
            }
            if earlier.is_none_or(|earlier| *earlier != format) {
                self.doubts.store_format(topic, &format, &mut self.writer.connection).await?;
            }
        }
        Ok(())
    }

    /// Asks for a refill if the task's first event for a table shows that the table lacks earlier rows, or has foreign ones.
    pub async fn doubt_first_event(&mut self, index: usize, event: &Event) -> Result<(), Failure> {
        let origin = &event.sink.origin;
        if matches!(event.mark, Some(RefillMark::Begin(_)))
            || self.doubts.get(&origin.partition.topic).is_some()
        {
            return Ok(());
        }
        let table = &self.tables[index];
        let connection = &mut self.writer.connection;
        let (cause, applies) = if origin.offset > 0 {
            (
                LATE,
                !table.columns.table_exists()
                    && table.state.load(PARTITION, None, connection).await?.is_empty(),
            )
        } else {
            // With other settings, the user may want to keep these rows.
            (FOREIGN_ROWS, self.options.sharing == Sharing::Fail && table.has_rows(connection).await?)
        };
        if applies && self.expects_refill(index, event).await? {
            self.doubt(&origin.partition.topic, cause).await?;
        }
        Ok(())
    }

    /// Asks the sources, and ends the refills of the tables that they no longer have.
    pub async fn advance_doubts(&mut self) -> Result<(), Failure> {
        let gone = self.doubts.take_answers(&mut self.writer.connection).await?;
        for table in &mut self.tables {
            if table.refill.is_some()
                && table.partitions.iter().any(|it| gone.iter().any(|topic| *topic == *it.topic))
            {
                table.cancel_refill(None, &mut self.writer).await?;
            }
        }
        let refilling = self.tables.iter().filter(|table| table.refill.is_some());
        self.doubts.ask(&mut refilling.flat_map(|table| &table.partitions).map(|it| &*it.topic));
        Ok(())
    }

    /// Begins a doubt that lets the topic's events pass, unless they are being skipped already.
    pub async fn doubt(&mut self, topic: &str, cause: &str) -> Result<(), Failure> {
        let skipping = self.doubts.get(topic).filter(|doubt| doubt.skips).cloned();
        let doubt = skipping.unwrap_or_else(|| Doubt { cause: cause.to_owned(), ..Doubt::default() });
        self.doubts.begin(topic, doubt, &mut self.writer.connection).await
    }

    /// Asks for the earlier rows of a table that a user has dropped, before it is created again.
    pub async fn doubt_if_dropped(&mut self, index: usize, event: &Event) -> Result<(), Failure> {
        let topic = &event.sink.origin.partition.topic;
        let table = &self.tables[index];
        let has_all_events =
            event.sink.origin.offset == 0 || matches!(event.mark, Some(RefillMark::Begin(_)));
        if !table.columns.table_exists()
            && !has_all_events
            && !table.state.load(HISTORY, None, &mut self.writer.connection).await?.is_empty()
            && !load_columns(&mut self.writer.connection, &table.name).await?.table_exists()
            && self.expects_refill(index, event).await?
        {
            self.doubt(topic, DROPPED).await?;
        }
        Ok(())
    }

    /// Whether the event is left out, because its table waits for a refill.
    pub fn skips(&self, event: &Event) -> bool {
        let is_restart =
            event.operation == Operation::Truncate || matches!(event.mark, Some(RefillMark::Begin(_)));
        !is_restart && self.doubts.get(&event.sink.origin.partition.topic).is_some_and(|doubt| doubt.skips)
    }

    /// Returns whether the event is left out, because it has no key.
    pub async fn skip_keyless(&mut self, index: usize, event: &Event) -> Result<bool, Stop> {
        if !self.expects_refill(index, event).await? {
            return Ok(false);
        }
        let topic = &event.sink.origin.partition.topic;
        let doubt = Doubt { cause: NO_KEY.to_owned(), skips: true, ..Doubt::default() };
        let connection = &mut self.writer.connection;
        // If even a refill has no keys, another one would not help.
        match event.mark {
            Some(_) => self.doubts.update(topic, doubt, connection).await?,
            None => self.doubts.begin(topic, doubt, connection).await?,
        }
        Ok(true)
    }

    /// Leaves an event out if only a new copy of its table can follow it, and the source will send one. Otherwise returns `stop`.
    pub async fn skip_until_refill(&mut self, index: usize, event: &Event, stop: Stop) -> Result<bool, Stop> {
        let Stop::Event(failure) = &stop else { return Err(stop) };
        let topic = &event.sink.origin.partition.topic;
        // A refill whose own rows do not fit would be repeated forever.
        let has_refill_failed = event.operation == Operation::Read
            && self.doubts.get(topic).is_some_and(|it| it.refill.is_some());
        let cause = failure.message.strip_suffix(REBUILD).map(|cause| cause.trim_end_matches([';', ' ']));
        let Some(cause) = cause.filter(|_| failure.kind != FailureKind::Transient && !has_refill_failed)
        else {
            return Err(stop);
        };
        end_locked(&mut self.writer.connection, "ROLLBACK").await.map_err(Failure::from)?;
        if !self.expects_refill(index, event).await? {
            return Err(stop);
        }
        let doubt =
            Doubt { cause: format!("the sink skips its records: {cause}"), skips: true, ..Doubt::default() };
        self.doubts.begin(topic, doubt, &mut self.writer.connection).await?;
        Ok(false)
    }

    /// Whether both connectors allow a refill. Without one, skipped records would be lost.
    async fn expects_refill(&mut self, index: usize, event: &Event) -> Result<bool, Failure> {
        let is_possible = self.follows_refills()
            && is_own_topic(event)
            && self.refill_obstacle(index, event).await?.is_none();
        Ok(is_possible && self.doubts.can_be_refilled(&event.sink.origin.partition.topic).await)
    }

    /// Notes that a refill has begun, which will end the doubt unless there is an obstacle.
    pub async fn note_beginning(
        &mut self,
        id: u64,
        event: &Event,
        obstacle: Option<&str>,
    ) -> Result<(), Failure> {
        let topic = &event.sink.origin.partition.topic;
        let Some(doubt) = self.doubts.get(topic).cloned() else { return Ok(()) };
        let obstacle = obstacle.or((!is_own_topic(event)).then_some("its topic is not named after it"));
        let obstacle =
            obstacle.map(|cause| format!("a snapshot removes no rows, because {cause}; {REBUILD}"));
        let doubt = Doubt { skips: false, refill: obstacle.is_none().then_some(id), obstacle, ..doubt };
        self.doubts.update(topic, doubt, &mut self.writer.connection).await
    }

    /// Notes that a refill has ended, after its last row was written.
    pub async fn note_end(&mut self, index: usize, id: u64, event: &Event) -> Result<(), Failure> {
        let topic = &event.sink.origin.partition.topic;
        let refill = self.tables[index].refill.as_ref();
        // The table's own warning about a void refill would only return with its next event after a restart.
        let failure = refill.filter(|refill| refill.id == id).and_then(|refill| refill.failure.as_ref());
        let doubt = match self.doubts.get(topic) {
            Some(doubt) if doubt.refill == Some(id) => doubt.clone(),
            None if failure.is_some() => Doubt { cause: KEPT_ROWS.to_owned(), ..Doubt::default() },
            _ => return Ok(()),
        };
        let obstacle = failure
            .map(|cause| format!("{cause}; remove the cause, and run `klamm connector snapshot` for it"));
        let connection = &mut self.writer.connection;
        match refill {
            None => self.doubts.end(topic, connection).await,
            Some(_) => self.doubts.update(topic, Doubt { refill: None, obstacle, ..doubt }, connection).await,
        }
    }

    /// Ends the doubt of a topic whose table is empty on both sides, or that belongs to no table.
    pub async fn note_empty(&mut self, event: &Event) -> Result<(), Failure> {
        let topic = &event.sink.origin.partition.topic;
        if self.doubts.get(topic).is_some() && (event.operation == Operation::Notice || is_own_topic(event)) {
            self.doubts.end(topic, &mut self.writer.connection).await?;
        }
        Ok(())
    }
}

/// Whether the topic is named after the event's table. Otherwise it may also have the events of other tables.
fn is_own_topic(event: &Event) -> bool {
    // A source replaces each character that a topic must not have.
    let letters = |name: &str| String::from_iter(name.chars().filter(char::is_ascii_alphanumeric));
    let table = event.source.get("table").and_then(Value::as_str);
    table.is_some_and(|table| letters(&event.sink.origin.partition.topic).ends_with(&letters(table)))
}
