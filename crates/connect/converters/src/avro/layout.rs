//! How the values of a schema are encoded in Avro. It is derived once, and used for writing and for reading.

use std::collections::HashMap;
use std::sync::Arc;

use klamm_connect_api::{Failure, Schema, Type};

/// Maximum number of types in a schema. A named type counts at each use.
const TYPES_MAX: usize = 100_000;
/// Maximum number of types around a type.
const DEPTH_MAX: usize = 100;

/// A schema of Connect, and the Avro type in which its values are encoded.
pub(super) struct Layout {
    pub schema: Schema,
    pub form: Form,
}

impl Layout {
    /// Replaces the schema with one that differs only in its attributes.
    pub fn with_schema(self, schema: &Schema) -> Layout {
        let form = match self.form {
            Form::Optional { null, other } => {
                Form::Optional { null, other: Box::new(other.with_schema(schema)) }
            }
            Form::Single(branch) => Form::Single(Box::new(branch.with_schema(schema))),
            form => form,
        };
        Layout { schema: schema.clone(), form }
    }

    /// Whether the Avro type, or a branch of it, has a name.
    pub fn is_named(&self) -> bool {
        match &self.form {
            Form::Optional { other, .. } => other.is_named(),
            Form::Union { others, .. } => others.iter().any(Layout::is_named),
            form => matches!(form, Form::Record(_) | Form::Enum(_) | Form::Fixed(_)),
        }
    }

    /// Whether a record in the type contains itself.
    pub fn is_recursive(&self) -> bool {
        match &self.form {
            Form::Recursive(_) => true,
            Form::Primitive | Form::Fixed(_) | Form::Enum(_) => false,
            Form::Array(part) | Form::Map(part) | Form::Single(part) | Form::Optional { other: part, .. } => {
                part.is_recursive()
            }
            Form::Entries { fields, .. } => fields.iter().any(Layout::is_recursive),
            Form::Record(parts) | Form::Union { others: parts, .. } => parts.iter().any(Layout::is_recursive),
        }
    }

    /// Whether the Avro type is `bytes`.
    pub fn is_only_bytes(&self) -> bool {
        matches!((&self.form, &self.schema.kind), (Form::Primitive, Type::Bytes))
    }
}

/// The kind of an Avro type, with the layouts of the types within it.
pub(super) enum Form {
    /// The primitive type that corresponds to the schema's.
    Primitive,
    /// A fixed type with this number of bytes.
    Fixed(usize),
    Enum(Symbols),
    Array(Box<Layout>),
    Map(Box<Layout>),
    /// A map as an array of records with two fields.
    Entries {
        fields: Box<[Layout; 2]>,
        is_key_first: bool,
    },
    Record(Vec<Layout>),
    /// One of the records around this type: 0 is the innermost. It is never written.
    Recursive(usize),
    /// A union of null and one type. `null` is the position of its branch.
    Optional {
        null: usize,
        other: Box<Layout>,
    },
    /// A union with one branch, which is read as that branch. It is never written.
    Single(Box<Layout>),
    /// Any other union, which is a struct with a field for each branch but null.
    Union {
        null: Option<usize>,
        others: Vec<Layout>,
    },
}

/// The symbols of an enum. Avro encodes a symbol as its position in `list`.
pub(super) struct Symbols {
    pub list: Vec<Arc<str>>,
    pub positions: HashMap<Arc<str>, usize>,
}

impl Symbols {
    pub fn new(list: Vec<Arc<str>>) -> Symbols {
        let positions =
            list.iter().enumerate().map(|(position, symbol)| (symbol.clone(), position)).collect();
        Symbols { list, positions }
    }
}

/// Bounds the conversion of a schema, whose shared parts can make it exponentially larger than its text.
#[derive(Default)]
pub(super) struct Size {
    types: usize,
    depth: usize,
}

impl Size {
    /// Number of bytes of text that count as much as one type.
    pub const BYTES_PER_UNIT: usize = 100;

    /// Counts a type. The types until the next call of [`Size::leave`] are nested within it.
    pub fn enter(&mut self) -> Result<(), Failure> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(Failure::bad_record(format!(
                "the schema is nested more than {DEPTH_MAX} levels deep"
            )));
        }
        self.add(1)
    }

    /// Counts what is copied at each use of a type, in units of [`Size::BYTES_PER_UNIT`].
    pub fn add(&mut self, count: usize) -> Result<(), Failure> {
        self.types += count;
        if self.types > TYPES_MAX {
            return Err(Failure::bad_record(format!("the schema has more than {TYPES_MAX} parts")));
        }
        Ok(())
    }

    pub fn leave(&mut self) {
        self.depth -= 1;
    }
}
