//! The part of a record that a class with the suffix `$Key` or `$Value` works on.

use klamm_connect_api::{Failure, Origin, Record, SchemaAndValue, Transform, Verdict, Warnings};

/// A new transform, or why its settings do not fit together.
pub type Made = Result<Box<dyn Transform>, Failure>;

#[derive(Clone, Copy)]
pub enum Part {
    Key,
    Value,
}

/// A transform that needs nothing of a record but one part.
pub trait Change {
    /// Changes the key or the value in place.
    ///
    /// # Errors
    /// A bad record.
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure>;

    /// See [`Transform::set_warnings`].
    fn set_warnings(&mut self, _warnings: &Warnings) {}
}

impl Part {
    pub fn of(self, record: &mut Record) -> &mut SchemaAndValue {
        match self {
            Part::Key => &mut record.key,
            Part::Value => &mut record.value,
        }
    }

    /// The transform that applies `change` to this part.
    pub fn changed_by(self, change: Box<dyn Change>) -> Box<dyn Transform> {
        Box::new(PartTransform { part: self, change })
    }
}

struct PartTransform {
    part: Part,
    change: Box<dyn Change>,
}

impl Transform for PartTransform {
    fn set_warnings(&mut self, warnings: &Warnings) {
        self.change.set_warnings(warnings);
    }

    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        self.change.change(self.part.of(record))?;
        Ok(Verdict::Keep)
    }
}
