//! Schema ids in keys and values. In Confluent's wire format these begin with the magic byte 0 and an id of four bytes.

use std::collections::BTreeMap;

use super::refusal::{Field, RecordError, RecordErrorKind, RecordErrors, SchemaIdFault};
use crate::reader::FieldStart;
use crate::{BatchView, Limits, RecordFault, Scratch};

/// What the caller knows about an id in a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdVerdict {
    Accepted,
    UnknownId,
    OtherSubject,
    /// The registry must be asked.
    Undecided,
}

/// A batch is valid if it has neither errors nor undecided ids.
#[derive(Debug, Default)]
pub struct CheckedIds {
    /// One for each refused record.
    pub errors: RecordErrors,
    /// The check ends when there are [`CheckedIds::UNDECIDED_MAX`].
    pub undecided: Vec<i32>,
}

impl CheckedIds {
    pub const UNDECIDED_MAX: usize = 100;
}

/// Checks the `fields` of all records. Null is valid. `judge` is called once for each field and positive id.
///
/// # Errors
/// [`RecordFault`], which a validated batch does not have.
pub fn check_schema_ids(
    batch: &BatchView<'_>,
    fields: &[Field],
    limits: &Limits,
    scratch: &mut Scratch,
    judge: impl FnMut(Field, i32) -> IdVerdict,
) -> Result<CheckedIds, RecordFault> {
    let mut check = Check { judge, verdicts: BTreeMap::new(), checked: CheckedIds::default() };
    let mut records = batch.records(scratch, limits)?;
    for (index, starts) in (0..).zip(std::iter::from_fn(|| records.next_starts())) {
        let starts = starts?;
        let refused = fields.iter().find_map(|&field| {
            let start = if field == Field::Key { starts.key } else { starts.value };
            let fault = check.field(field, start?).err()?;
            Some(RecordError { index, kind: RecordErrorKind::SchemaId { field, fault } })
        });
        refused.into_iter().for_each(|error| check.checked.errors.push(error));
        if check.checked.undecided.len() >= CheckedIds::UNDECIDED_MAX {
            break;
        }
    }
    Ok(check.checked)
}

struct Check<J> {
    judge: J,
    verdicts: BTreeMap<(Field, i32), IdVerdict>,
    checked: CheckedIds,
}

impl<J: FnMut(Field, i32) -> IdVerdict> Check<J> {
    fn field(&mut self, field: Field, start: FieldStart) -> Result<(), SchemaIdFault> {
        let id = schema_id(start.bytes())?;
        let verdict = self.verdicts.entry((field, id)).or_insert_with(|| {
            let verdict = (self.judge)(field, id);
            if verdict == IdVerdict::Undecided && !self.checked.undecided.contains(&id) {
                self.checked.undecided.push(id);
            }
            verdict
        });
        match verdict {
            IdVerdict::Accepted | IdVerdict::Undecided => Ok(()),
            IdVerdict::UnknownId => Err(SchemaIdFault::UnknownId { id }),
            IdVerdict::OtherSubject => Err(SchemaIdFault::OtherSubject { id }),
        }
    }
}

fn schema_id(start: &[u8]) -> Result<i32, SchemaIdFault> {
    match *start {
        [0, a, b, c, d] => match i32::from_be_bytes([a, b, c, d]) {
            id @ 1.. => Ok(id),
            id => Err(SchemaIdFault::UnknownId { id }),
        },
        [magic @ 1..=255, ..] => Err(SchemaIdFault::WrongMagic { magic }),
        _ => Err(SchemaIdFault::TooShort { bytes: start.len() as u8 }),
    }
}
