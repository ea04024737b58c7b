//! Schemas, as an application gives them to the registry and gets them from it.

use klamm_client_core::registry::{Format, Reference, SchemaText, SubjectVersion};

/// The text of a schema, with its format and its references to other schemas.
///
/// ```
/// use klamm_client::registry::Schema;
///
/// let order = Schema::avro(r#"{"type": "record", "name": "Order", "fields": [{"name": "to", "type": "shop.Address"}]}"#)
///     .reference("shop.Address", "addresses", 1);
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct Schema(pub(super) SchemaText);

/// The language of a [`Schema`].
///
/// ```
/// use klamm_client::registry::{Schema, SchemaFormat};
///
/// assert_eq!(Schema::json("{}").format(), SchemaFormat::Json);
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum SchemaFormat {
    /// Apache Avro.
    Avro,
    /// JSON Schema.
    Json,
    /// Protocol Buffers.
    Protobuf,
}

/// The registered schema that a name in another schema stands for.
///
/// ```
/// fn describe(reference: &klamm_client::registry::SchemaReference) -> String {
///     format!("{} is version {} of {}", reference.name, reference.version, reference.subject)
/// }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SchemaReference {
    /// A full name in Avro, a `$ref` in JSON Schema, an import in Protobuf.
    pub name: String,
    /// The subject under which it is registered.
    pub subject: String,
    /// Its version in that subject.
    pub version: i32,
}

/// One version of a subject.
///
/// ```
/// # async fn example(registry: klamm_client::registry::SchemaRegistry) -> klamm_client::Result<()> {
/// let latest = registry.latest("orders-value").await?;
/// println!("version {} has id {}: {}", latest.version, latest.id, latest.schema.text());
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RegisteredSchema {
    /// The name of the subject.
    pub subject: String,
    /// The first version is 1.
    pub version: i32,
    /// The id that records contain. Equal schemas of several subjects share it.
    pub id: i32,
    /// As the registry stores it, which may differ from the registered text in spacing.
    pub schema: Schema,
}

impl Schema {
    /// An Avro schema: the contents of an `.avsc` file.
    ///
    /// ```
    /// let schema = klamm_client::registry::Schema::avro(r#"{"type": "array", "items": "double"}"#);
    /// ```
    pub fn avro(text: impl AsRef<str>) -> Schema {
        Schema(SchemaText::new(Format::Avro, text.as_ref()))
    }

    /// A JSON Schema.
    ///
    /// ```
    /// let schema = klamm_client::registry::Schema::json(r#"{"type": "number", "minimum": 0}"#);
    /// ```
    pub fn json(text: impl AsRef<str>) -> Schema {
        Schema(SchemaText::new(Format::Json, text.as_ref()))
    }

    /// A Protobuf schema: the contents of a `.proto` file.
    ///
    /// ```
    /// let schema = klamm_client::registry::Schema::protobuf(r#"syntax = "proto3"; message Order { int32 count = 1; }"#);
    /// ```
    pub fn protobuf(text: impl AsRef<str>) -> Schema {
        Schema(SchemaText::new(Format::Protobuf, text.as_ref()))
    }

    /// Adds a reference: `name` in this schema stands for a version of a subject, which must be registered before.
    ///
    /// ```
    /// # fn example(order: klamm_client::registry::Schema) {
    /// let order = order.reference("shop/address.proto", "addresses", 1);
    /// # }
    /// ```
    pub fn reference(mut self, name: impl Into<String>, subject: impl Into<String>, version: i32) -> Schema {
        self.0.references.push(Reference { name: name.into(), subject: subject.into(), version });
        self
    }

    /// The language.
    pub fn format(&self) -> SchemaFormat {
        match self.0.format {
            Format::Avro => SchemaFormat::Avro,
            Format::Json => SchemaFormat::Json,
            Format::Protobuf => SchemaFormat::Protobuf,
        }
    }

    /// The text, without a byte-order mark.
    ///
    /// ```
    /// assert_eq!(klamm_client::registry::Schema::json("{}").text(), "{}");
    /// ```
    pub fn text(&self) -> &str {
        &self.0.text
    }

    /// The schemas to which it refers directly.
    ///
    /// ```
    /// assert!(klamm_client::registry::Schema::json("{}").references().is_empty());
    /// ```
    pub fn references(&self) -> Vec<SchemaReference> {
        let convert = |Reference { name, subject, version }| SchemaReference { name, subject, version };
        self.0.references.iter().cloned().map(convert).collect()
    }
}

impl RegisteredSchema {
    pub(super) fn of(SubjectVersion { subject, version, id, schema }: SubjectVersion) -> RegisteredSchema {
        RegisteredSchema { subject, version, id, schema: Schema(schema) }
    }
}
