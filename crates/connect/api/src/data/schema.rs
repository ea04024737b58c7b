//! The types of values (Kafka: `Schema`, `SchemaBuilder`).

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;

use super::Value;

/// How a value is stored.
#[derive(Clone, Debug, PartialEq)]
pub enum Type {
    Int8,
    Int16,
    Int32,
    Int64,
    Float32,
    Float64,
    Boolean,
    String,
    Bytes,
    Array(Schema),
    /// The schemas of keys and values.
    Map(Schema, Schema),
    Struct(Vec<Field>),
}

impl Type {
    /// The name in Java's `Schema.Type`.
    pub fn name(&self) -> &'static str {
        match self {
            Type::Int8 => "INT8",
            Type::Int16 => "INT16",
            Type::Int32 => "INT32",
            Type::Int64 => "INT64",
            Type::Float32 => "FLOAT32",
            Type::Float64 => "FLOAT64",
            Type::Boolean => "BOOLEAN",
            Type::String => "STRING",
            Type::Bytes => "BYTES",
            Type::Array(_) => "ARRAY",
            Type::Map(..) => "MAP",
            Type::Struct(_) => "STRUCT",
        }
    }
}

/// A field of a struct.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    pub name: Arc<str>,
    pub schema: Schema,
}

impl Field {
    pub fn new(name: impl Into<Arc<str>>, schema: impl Into<Schema>) -> Field {
        Field { name: name.into(), schema: schema.into() }
    }
}

/// The types that are known by the name of their schema, and have variants of their own in [`Value`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Logical {
    Decimal,
    Date,
    Time,
    Timestamp,
}

impl Logical {
    const ALL: [Logical; 4] = [Logical::Decimal, Logical::Date, Logical::Time, Logical::Timestamp];

    /// The name of its schemas.
    pub fn name(self) -> &'static str {
        match self {
            Logical::Decimal => "org.apache.kafka.connect.data.Decimal",
            Logical::Date => "org.apache.kafka.connect.data.Date",
            Logical::Time => "org.apache.kafka.connect.data.Time",
            Logical::Timestamp => "org.apache.kafka.connect.data.Timestamp",
        }
    }

    /// How its values are stored.
    pub fn stored_as(self) -> Type {
        match self {
            Logical::Decimal => Type::Bytes,
            Logical::Date | Logical::Time => Type::Int32,
            Logical::Timestamp => Type::Int64,
        }
    }
}

/// The properties of a [`Schema`], which can still be changed.
#[derive(Clone, Debug, PartialEq)]
pub struct SchemaBuilder {
    pub kind: Type,
    pub is_optional: bool,
    pub default: Option<Value>,
    pub name: Option<String>,
    pub version: Option<i32>,
    pub doc: Option<String>,
    pub parameters: Vec<(String, String)>,
}

impl SchemaBuilder {
    /// A required value without a name.
    pub fn new(kind: Type) -> SchemaBuilder {
        SchemaBuilder {
            kind,
            is_optional: false,
            default: None,
            name: None,
            version: None,
            doc: None,
            parameters: Vec::new(),
        }
    }

    /// A logical type. A decimal also needs its scale: see [`SchemaBuilder::decimal`].
    pub fn logical(logical: Logical) -> SchemaBuilder {
        SchemaBuilder::new(logical.stored_as()).named(logical.name()).with_version(1)
    }

    /// A decimal with this number of digits after the point.
    pub fn decimal(scale: i32) -> SchemaBuilder {
        SchemaBuilder::logical(Logical::Decimal).with_parameter("scale", &scale.to_string())
    }

    pub fn optional(self) -> SchemaBuilder {
        SchemaBuilder { is_optional: true, ..self }
    }

    pub fn named(self, name: &str) -> SchemaBuilder {
        SchemaBuilder { name: Some(name.to_owned()), ..self }
    }

    pub fn with_version(self, version: i32) -> SchemaBuilder {
        SchemaBuilder { version: Some(version), ..self }
    }

    /// Sets the default. [`Value::Null`] removes it.
    pub fn with_default(self, default: Value) -> SchemaBuilder {
        let default = if default.is_null() { None } else { Some(default) };
        SchemaBuilder { default, ..self }
    }

    /// Adds a parameter, or replaces it in its place.
    pub fn with_parameter(mut self, name: &str, value: &str) -> SchemaBuilder {
        match self.parameters.iter_mut().find(|(key, _)| key == name) {
            Some((_, old)) => value.clone_into(old),
            None => self.parameters.push((name.to_owned(), value.to_owned())),
        }
        self
    }

    pub fn parameter(&self, name: &str) -> Option<&str> {
        self.parameters.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// The fields of a struct; other types have none.
    pub fn fields(&self) -> &[Field] {
        match &self.kind {
            Type::Struct(fields) => fields,
            _ => &[],
        }
    }

    /// The position of a field in [`SchemaBuilder::fields`].
    pub fn index_of(&self, name: &str) -> Option<usize> {
        self.fields().iter().position(|field| *field.name == *name)
    }

    pub fn build(self) -> Schema {
        let mut hasher = DefaultHasher::new();
        (self.kind.name(), self.is_optional, &self.name, self.version).hash(&mut hasher);
        match &self.kind {
            Type::Array(element) => element.hash(&mut hasher),
            Type::Map(key, value) => (key, value).hash(&mut hasher),
            _ => {
                for field in self.fields() {
                    (&field.name, &field.schema).hash(&mut hasher);
                }
            }
        }
        let logical = Logical::ALL.into_iter().find(|logical| self.name.as_deref() == Some(logical.name()));
        Schema(Arc::new(Built { properties: self, logical, hash: hasher.finish() }))
    }
}

/// The properties of a schema, with what is derived from them once instead of for each record.
struct Built {
    properties: SchemaBuilder,
    logical: Option<Logical>,
    hash: u64,
}

/// The type of a value, with the properties of its [`SchemaBuilder`].
///
/// Clones share their memory, and are compared and hashed in constant time. So build a schema once, and clone it for each record.
#[derive(Clone)]
pub struct Schema(Arc<Built>);

impl Schema {
    pub fn required(kind: Type) -> Schema {
        SchemaBuilder::new(kind).build()
    }

    pub fn optional(kind: Type) -> Schema {
        SchemaBuilder::new(kind).optional().build()
    }

    pub fn logical(&self) -> Option<Logical> {
        self.0.logical
    }

    /// A copy of the properties, from which another schema can be built.
    pub fn to_builder(&self) -> SchemaBuilder {
        self.0.properties.clone()
    }
}

impl From<SchemaBuilder> for Schema {
    fn from(builder: SchemaBuilder) -> Schema {
        builder.build()
    }
}

impl Deref for Schema {
    type Target = SchemaBuilder;

    fn deref(&self) -> &SchemaBuilder {
        &self.0.properties
    }
}

impl PartialEq for Schema {
    fn eq(&self, other: &Schema) -> bool {
        if Arc::ptr_eq(&self.0, &other.0) {
            return true;
        }
        self.0.hash == other.0.hash && self.0.properties == other.0.properties
    }
}

impl Eq for Schema {}

impl Hash for Schema {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.0.hash);
    }
}

impl fmt::Debug for Schema {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.properties.fmt(f)
    }
}
