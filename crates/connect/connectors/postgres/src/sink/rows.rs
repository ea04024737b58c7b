//! Records as the texts of their columns, all in one buffer.

use std::rc::Rc;

use klamm_connect_api::{Failure, SinkRecord, Value};

use super::config::Action;
use super::fields::Source;
use super::layout::{Layout, Slot};
use super::shape::field;
use super::text::{Unfit, write_element};

pub struct Row {
    pub layout: Rc<Layout>,
    /// The position of its record in the batch.
    pub record: usize,
    /// The position of its first column in [`Rows::starts`].
    first: usize,
}

#[derive(Default)]
pub struct Rows {
    pub rows: Vec<Row>,
    /// Elements of arrays, each with a comma after it.
    text: String,
    /// Where each element begins.
    starts: Vec<usize>,
}

impl Rows {
    /// Adds the record at the position `at`, unless a value does not fit its column.
    pub fn push(&mut self, at: usize, record: &SinkRecord, layout: Rc<Layout>) -> Result<(), Failure> {
        let first = self.starts.len();
        let length = self.text.len();
        for (column, slot) in layout.slots.iter().enumerate() {
            let is_required = column < layout.key_count && layout.action != Action::Insert;
            if let Err(Unfit(reason)) = self.push_element(record, slot, is_required) {
                self.starts.truncate(first);
                self.text.truncate(length);
                return Err(Failure::bad_record(format!(
                    "the column {:?} of {}: {reason}",
                    slot.name, layout.table
                )));
            }
        }
        self.rows.push(Row { layout, record: at, first });
        Ok(())
    }

    fn push_element(&mut self, sink: &SinkRecord, slot: &Slot, is_required: bool) -> Result<(), Unfit> {
        let record = &sink.record;
        let value = match slot.source {
            Source::Topic => &Value::String(record.topic.clone()),
            Source::Partition => &Value::Int32(record.partition.unwrap_or(sink.origin.partition.partition)),
            Source::Offset => &Value::Int64(sink.origin.offset),
            Source::WholeKey => &record.key.value,
            Source::Key(at) => field(&record.key.value, at).unwrap_or(&slot.default),
            Source::Value(at) => field(&record.value.value, at).unwrap_or(&slot.default),
        };
        let value = if value.is_null() { &slot.default } else { value };
        if is_required && value.is_null() {
            return Err(Unfit("a part of the row's key is null"));
        }
        self.starts.push(self.text.len());
        match &slot.zone {
            Some(zone) => write_element(&mut self.text, &zone.local(value), slot.format)?,
            None => write_element(&mut self.text, value, slot.format)?,
        }
        self.text.push(',');
        Ok(())
    }

    /// A text that is equal for rows with equal keys.
    pub fn key(&self, row: &Row) -> &str {
        self.elements(row.first, row.layout.key_count)
    }

    /// The parameters of a statement with the rows at these positions, which have one layout.
    pub fn arrays(&self, positions: &[usize], layout: &Layout) -> Vec<String> {
        let array = |column: usize| {
            let mut array = String::with_capacity(self.text.len() / self.starts.len() * positions.len() + 2);
            array.push('{');
            positions.iter().for_each(|at| array.push_str(self.elements(self.rows[*at].first + column, 1)));
            array.pop();
            array + "}"
        };
        (0..layout.slots.len()).map(array).collect()
    }

    fn elements(&self, first: usize, count: usize) -> &str {
        &self.text[self.starts[first]..self.starts.get(first + count).copied().unwrap_or(self.text.len())]
    }
}
