//! What the values of a field mean, by its logical type and the type of its source's column.

use klamm_connect_api::{Schema, Type};

/// The name of the schema of a string that is PostgreSQL's own text of a value.
pub const POSTGRES_TEXT: &str = "klamm.postgresql.Text";

/// How bytes are written as a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    Base64,
    Hex,
}

/// What a field's values mean, beyond their type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// The field has no schema.
    Unknown,
    Plain,
    /// MySQL's `BIGINT UNSIGNED` in 64 bits with a sign, so that its upper half is negative.
    Unsigned,
    /// Days since 1970.
    Days,
    /// A time of day or a duration, with this number of digits after the seconds.
    Clock(u32),
    /// The time since 1970, with this number of digits after the seconds.
    Instant(u32),
    /// A date or timestamp in ISO 8601, whose year may have a sign.
    IsoMoment,
    VariableDecimal,
    /// This number of bits, with the lowest byte first; 0 if the number is unknown.
    Bits(usize),
    Point,
    /// Another geometric type, or one of PostGIS.
    Figure,
    SparseVector,
    /// A text that contains JSON.
    Json,
    /// The text of a source's column, for a column of bytes. It is stored in UTF-8.
    Text,
    /// Bytes, or a text that encodes them. For a column of text, they are the text of a type that
    /// the source does not know.
    Binary(Option<Encoding>),
}

// The number of digits after the seconds in each unit.
pub const MILLIS: u32 = 3;
const MICROS: u32 = 6;
const NANOS: u32 = 9;
/// Maximum length of a bit string in PostgreSQL.
const BITS_MAX: usize = 83_886_080;

/// Debezium's logical types, without the prefix `io.debezium.`, and PostgreSQL's types for them.
const DEBEZIUM: [(&str, Meaning, &str); 20] = [
    ("time.Date", Meaning::Days, "date"),
    ("time.Time", Meaning::Clock(MILLIS), "time"),
    ("time.MicroTime", Meaning::Clock(MICROS), "time"),
    ("time.NanoTime", Meaning::Clock(NANOS), "time"),
    ("time.Timestamp", Meaning::Instant(MILLIS), "timestamp"),
    ("time.MicroTimestamp", Meaning::Instant(MICROS), "timestamp"),
    ("time.NanoTimestamp", Meaning::Instant(NANOS), "timestamp"),
    ("time.MicroDuration", Meaning::Clock(MICROS), "interval"),
    ("time.NanoDuration", Meaning::Clock(NANOS), "interval"),
    ("time.Interval", Meaning::Plain, "interval"),
    ("time.ZonedTime", Meaning::Plain, "timetz"),
    ("time.ZonedTimestamp", Meaning::IsoMoment, "timestamptz"),
    ("time.IsoDate", Meaning::IsoMoment, "date"),
    ("time.IsoTime", Meaning::Plain, "time"),
    ("time.IsoTimestamp", Meaning::IsoMoment, "timestamp"),
    ("data.Uuid", Meaning::Plain, "uuid"),
    ("data.Json", Meaning::Json, "jsonb"),
    ("data.Bits", Meaning::Bits(0), "bytea"),
    ("data.VariableScaleDecimal", Meaning::VariableDecimal, "decimal"),
    ("data.geometry.Point", Meaning::Point, "point"),
];

/// The meaning and the column type of a schema that is one of Debezium's logical types.
pub fn debezium_type(schema: &Schema) -> Option<(Meaning, &'static str)> {
    let name = debezium_name(schema)?;
    let (_, meaning, column_type) = DEBEZIUM.iter().find(|(known, ..)| *known == name)?;
    Some((*meaning, *column_type))
}

pub fn meaning(schema: &Schema) -> Meaning {
    if let Type::Array(element) = &schema.kind {
        return meaning(element);
    }
    match debezium_type(schema) {
        Some((Meaning::Bits(_), _)) => {
            let length = schema.parameter("length").and_then(|length| length.parse::<usize>().ok());
            match length {
                Some(length) if length <= BITS_MAX => Meaning::Bits(length),
                _ => Meaning::Bits(0),
            }
        }
        Some((meaning, _)) => meaning,
        None => match debezium_name(schema) {
            Some("data.SparseDoubleVector") => Meaning::SparseVector,
            Some(name) if name.starts_with("data.geometry.") => Meaning::Figure,
            _ if source_type(schema).is_some_and(|name| name.starts_with("bigint unsigned")) => {
                Meaning::Unsigned
            }
            _ => Meaning::Plain,
        },
    }
}

/// The name of one of Debezium's logical types, without its prefix.
pub fn debezium_name(schema: &Schema) -> Option<&str> {
    schema.name.as_deref()?.strip_prefix("io.debezium.")
}

/// The schema of an array's elements, or the schema itself.
pub fn element(schema: &Schema) -> &Schema {
    if let Type::Array(inner) = &schema.kind { element(inner) } else { schema }
}

/// The type of the source's column in lower case, if `column.propagate.source.type` has added it. The name of
/// an array begins with `_`.
pub fn source_type(schema: &Schema) -> Option<String> {
    let base = schema.parameter("__klamm.source.column.base.type");
    base.or(schema.parameter("__debezium.source.column.type")).map(str::to_ascii_lowercase)
}

/// Whether Debezium writes the values of this type as plain strings, whatever
/// `binary.handling.mode` is.
fn is_plain_string(name: &str) -> bool {
    const NAMES: &str = "text varchar bpchar char name citext isbn inet cidr macaddr macaddr8 numeric money \
                         int4range int8range numrange tsrange tstzrange daterange \
                         tinytext mediumtext longtext nchar nvarchar national character decimal dec fixed \
                         tinyint smallint mediumint int integer bigint boolean float double real \
                         year date time datetime timestamp";
    // MySQL's names have further words, as in `decimal unsigned`.
    let first_word = name.split(' ').next().unwrap_or_default();
    NAMES.split(' ').any(|known| known == first_word)
}

/// Whether the source's column has ordinary texts, and no bytes in any encoding.
pub fn has_text_source(schema: &Schema) -> bool {
    const NAMES: [&str; 6] = ["char", "varchar", "tinytext", "text", "mediumtext", "longtext"];
    source_type(schema).is_some_and(|name| name.split(' ').next().is_some_and(|word| NAMES.contains(&word)))
}

/// Whether the source's column has bytes, also if `binary.handling.mode` has turned them into a text.
pub fn has_binary_source(schema: &Schema) -> bool {
    source_type(schema)
        .is_some_and(|name| name.ends_with("blob") || matches!(&*name, "binary" | "varbinary" | "bytea"))
}

/// The number in a parameter that `column.propagate.source.type` adds: `length` or `scale`.
pub fn source_size(schema: &Schema, name: &str) -> Option<u32> {
    schema.parameter(&format!("__debezium.source.column.{name}"))?.parse().ok()
}

/// Whether the source's `binary.handling.mode` has applied to a field. `is_for_bytes` describes its column.
pub fn is_binary(schema: Option<&Schema>, is_for_bytes: bool, encoding: Option<Encoding>) -> bool {
    let Some(schema) = schema else { return is_for_bytes && encoding.is_some() };
    let is_unknown = source_type(schema).is_some_and(|name| !is_plain_string(name.trim_start_matches('_')));
    let element = element(schema);
    match element.kind {
        _ if element.name.is_some() => false,
        Type::Bytes => true,
        Type::String => is_for_bytes || (is_unknown && encoding.is_some()),
        _ => false,
    }
}
