//! How strictly schemas are compared. Avro has the same rules in all cases.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rules {
    /// The reader must accept all data of the writer.
    Exact,
    /// Also accepts the changes that Confluent's registry does not notice.
    Usual,
    /// Also lets objects of JSON Schema gain and lose optional properties, whether they are open or closed.
    Lenient,
}
