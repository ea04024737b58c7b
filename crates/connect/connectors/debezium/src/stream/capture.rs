//! The records and offsets for a sequence of messages.

use std::collections::{HashMap, HashSet};
use std::rc::Rc;
use std::sync::Arc;

use klamm_connect_api::{Failure, Fields, Record};

use super::pgoutput::Message;
use super::position::Position;
use crate::events::{Cell, Description, Events, Relation, Stamp, Table};
use crate::offset::{After, Lsn, Offset};
use crate::settings::Options;

pub struct Capture {
    options: Rc<Options>,
    pub events: Events,
    pub position: Position,
    /// By oid; `None` for a table that the filters exclude.
    tables: HashMap<u32, Option<Table>>,
    /// The oid, column and label of each value of an enum that has needed the catalog. A renamed label is never there.
    sought_labels: HashSet<(u32, usize, String)>,
    /// The name and LSN of the transaction's origin.
    origin: Option<(Arc<str>, Lsn)>,
    /// The records of the next batch.
    pub records: Vec<Record>,
}

impl Capture {
    pub fn new(options: Rc<Options>, events: Events, start: Offset) -> Capture {
        let position = Position::new(start);
        Capture {
            options,
            events,
            position,
            tables: HashMap::new(),
            sought_labels: HashSet::new(),
            origin: None,
            records: Vec::new(),
        }
    }

    /// The table whose description must be passed to [`Capture::describe`] before this message is handled.
    ///
    /// No message announces a new label of an enum, so a row with an unknown one also needs the catalog.
    pub fn needs_description(&mut self, message: &Message<'_>) -> Result<Option<Relation>, Failure> {
        Ok(match message {
            Message::Relation(it) => self.options.captures(&it.schema, &it.name)?.then(|| it.clone()),
            Message::Change { oid, new: Some(row), .. } => {
                let Some(table) = table(&self.tables, *oid)? else { return Ok(None) };
                let known = self.sought_labels.len();
                self.sought_labels
                    .extend(table.unknown_labels(row).map(|(column, label)| (*oid, column, label)));
                (self.sought_labels.len() > known).then(|| table.relation.clone())
            }
            _ => None,
        })
    }

    /// `None` if it is not captured.
    pub fn table(&self, oid: u32) -> Option<&Table> {
        self.tables.get(&oid)?.as_ref()
    }

    pub fn describe(&mut self, relation: Relation, description: &Description) -> Result<(), Failure> {
        self.tables.insert(relation.oid, Some(self.events.table(relation, description)?));
        Ok(())
    }

    /// Adds the records of a message, unless they were delivered before the start.
    pub fn handle(&mut self, lsn: Lsn, message: Message<'_>, now_ns: i64) -> Result<(), Failure> {
        let before = self.records.len();
        // Repeated records are made too, because they count in the transaction's metadata and in the offset.
        if !self.apply(lsn, message, now_ns)? {
            self.records.truncate(before);
        }
        Ok(())
    }

    /// Returns whether the message is new.
    fn apply(&mut self, lsn: Lsn, message: Message<'_>, now_ns: i64) -> Result<bool, Failure> {
        match message {
            Message::Begin { tx_id, time_us } => {
                self.events.begin(tx_id.into(), lsn, time_us, &mut self.records);
                return Ok(self.position.begin(lsn, tx_id.into(), time_us));
            }
            Message::Commit { end } => {
                self.position.end(end, After::Commit);
                self.events.commit(end, self.position.time_us(), &mut self.records);
                self.origin = None;
            }
            Message::Origin { name, lsn } => self.origin = Some((name.into(), lsn)),
            Message::Relation(it) if !self.options.captures(&it.schema, &it.name)? => {
                self.tables.insert(it.oid, None);
            }
            Message::Relation(_) | Message::Type => {}
            Message::Change { oid, old, new, is_update } => {
                return self.change(
                    oid,
                    (old.as_deref(), new.as_deref(), is_update),
                    &self.stamp(lsn, now_ns),
                );
            }
            Message::Truncate { oids } => return self.truncate(&oids, &self.stamp(lsn, now_ns)),
            Message::Logical { is_transactional, prefix, content } => {
                if !is_transactional {
                    self.position.end(lsn, After::Message);
                }
                self.events.logical_message(prefix, content, &self.stamp(lsn, now_ns), &mut self.records)?;
                return Ok(self.position.change(lsn, After::Message, 0));
            }
        }
        Ok(true)
    }

    fn change(&mut self, oid: u32, (old, new, is_update): Rows<'_>, stamp: &Stamp) -> Result<bool, Failure> {
        let after = match new {
            _ if is_update => After::Update,
            Some(_) => After::Insert,
            None => After::Delete,
        };
        let weight = match table(&self.tables, oid)? {
            Some(table) => self.events.change(table, old, new, is_update, stamp, &mut self.records)?,
            None => 1,
        };
        Ok(self.position.change(stamp.lsn, after, weight))
    }

    fn truncate(&mut self, oids: &[u32], stamp: &Stamp) -> Result<bool, Failure> {
        let mut weight = 0;
        for oid in oids.iter().filter(|_| !self.options.skipped.contains(&b't')) {
            if let Some(table) = table(&self.tables, *oid)? {
                self.events.truncate(table, stamp, &mut self.records);
                weight += 1;
            }
        }
        Ok(weight == 0 || self.position.change(stamp.lsn, After::Truncate, weight))
    }

    fn stamp(&self, lsn: Lsn, now_ns: i64) -> Stamp {
        let transaction = self.position.transaction();
        Stamp {
            lsn,
            last_commit: self.position.last_commit,
            tx_id: transaction.map(|it| it.id),
            time_us: transaction.map_or(now_ns / 1000, |it| it.time_us),
            origin: self.origin.clone(),
            now_ns,
        }
    }

    /// The offset after `records`, if it has changed. Call it only where `Position::may_end_batch` allows it.
    pub fn take_offset(&mut self) -> Option<Fields> {
        Some(self.events.with_transaction_counts(self.position.take_offset()?.to_fields()))
    }
}

/// The old and the new row of a change, and whether it is an update.
type Rows<'a> = (Option<&'a [Cell<'a>]>, Option<&'a [Cell<'a>]>, bool);

fn table(tables: &HashMap<u32, Option<Table>>, oid: u32) -> Result<Option<&Table>, Failure> {
    let unknown =
        || Failure::fatal(format!("PostgreSQL has sent a change of the table {oid} without its description"));
    tables.get(&oid).map(Option::as_ref).ok_or_else(unknown)
}
