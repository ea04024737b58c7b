//! How a field's values become text, and how a statement turns that text into the column's type.

use klamm_connect_api::{Logical, Schema, Type};

use super::format::{Format, Target};
use crate::sink::columns::Column;
use crate::sink::config::{Class, Config};
use crate::sink::values::fit::Limit;
use crate::sink::values::meaning::{Meaning, POSTGRES_TEXT, has_text_source, is_binary, source_type};

/// Maximum number of digits after the seconds.
const SECOND_DIGITS_MAX: i32 = 6;

pub struct Cast {
    pub format: Format,
    /// Such as `::integer`.
    pub sql: String,
    /// Whether values with different texts also differ in the column.
    pub has_one_spelling: bool,
}

impl Cast {
    pub fn new(schema: Option<&Schema>, column: &Column, config: &Config) -> Cast {
        let column_type = column.type_name.as_str();
        let mut format = Format::new(schema, column_type);
        if config.class == Class::Debezium
            && is_binary(schema, format.target == Target::Bytes, config.encoding)
        {
            let is_text = config.encoding.is_none() && schema.is_some_and(has_text_source);
            format.meaning = if is_text { Meaning::Text } else { Meaning::Binary(config.encoding) };
        }
        let first_cast = schema.and_then(|schema| first_cast(schema, format, column_type));
        // An amount that was `money` has the digits of its currency, which may be three.
        let stays_money =
            column_type == "money" && schema.and_then(source_type).is_some_and(|name| name == "money");
        if !config.rounds && !stays_money {
            format.limit = limit_of(column, first_cast.is_some());
        }
        let is_text_field =
            schema.is_some_and(|schema| matches!(schema.kind, Type::String) && !is_integer_text(schema));
        let is_text_column = matches!(column_type, "text" | "character varying");
        // A text such as `01`, or a fraction that is rounded, would be another spelling of an integer.
        let is_plain_integer = format.target == Target::Integer && first_cast.is_none() && !is_text_field;
        let sql = format!("{}::{column_type}", first_cast.unwrap_or_default());
        Cast { format, sql, has_one_spelling: is_text_column || is_plain_integer }
    }
}

/// `is_converted` says that the value reaches the column as a number. An integer column refuses the text
/// of a fraction by itself.
fn limit_of(column: &Column, is_converted: bool) -> Option<Limit> {
    Some(match column.element_type() {
        "smallint" | "integer" | "bigint" if is_converted => Limit::Scale(0),
        "numeric" => Limit::Scale(column.scale()?),
        "money" => Limit::Scale(column.modifier?.cast_signed()),
        "real" => Limit::Real,
        "double precision" => Limit::Double,
        "date" => Limit::Date,
        "character varying" => Limit::Characters(column.length()? as usize),
        "name" => Limit::Bytes(63),
        "\"char\"" => Limit::Bytes(1),
        name if name == "interval" || name.ends_with(" time zone") => Limit::Time {
            digits: column.scale().unwrap_or(SECOND_DIGITS_MAX) as usize,
            has_date: !name.starts_with("time "),
            has_offset: !name.ends_with("without time zone"),
        },
        _ => return None,
    })
}

/// Whether a field has PostgreSQL's own text of an integer, which has only one spelling.
fn is_integer_text(schema: &Schema) -> bool {
    schema.name.as_deref() == Some(POSTGRES_TEXT)
        && matches!(source_type(schema).as_deref(), Some("int2" | "int4" | "int8"))
}

/// The cast to the field's own type, if one must precede that to the column's type. As with JDBC, PostgreSQL
/// then converts a fraction as a number and not as text, so that 5.00 fits an integer column. A `numeric` column
/// reads the text of a float, because the conversion would keep only 15 digits.
fn first_cast(schema: &Schema, format: Format, column_type: &str) -> Option<&'static str> {
    let is_integer = format.target == Target::Integer && !format.is_array;
    let takes_floats =
        is_integer || matches!(column_type, "real" | "double precision" | "text" | "character varying");
    let is_decimal = schema.logical() == Some(Logical::Decimal) || format.meaning == Meaning::VariableDecimal;
    // A text column of the source may have an amount with its currency sign.
    let is_text_type = |name: &str| name.contains("text") || name.contains("char");
    let is_number_text =
        schema.name.is_none() && source_type(schema).is_some_and(|name| !is_text_type(&name));
    let is_number = schema.kind != Type::String || is_number_text;
    match schema.kind {
        // As a text, an amount would be read by the rules of the server's locale.
        _ if column_type == "money" && is_number => Some("::numeric"),
        Type::Float32 | Type::Float64 if !takes_floats => None,
        Type::Float32 => Some("::real"),
        Type::Float64 => Some("::double precision"),
        _ if is_integer && is_decimal => Some("::numeric"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::records::optional;

    #[test]
    fn money_keeps_the_digits_of_its_currency() {
        let dinars = Column { type_name: "money".into(), modifier: Some(3), ..Column::default() };
        assert!(matches!(limit_of(&dinars, true), Some(Limit::Scale(3))));
    }

    #[test]
    fn a_text_of_the_source_is_read_as_money_and_not_as_a_number() {
        for (source, expected) in [("VARCHAR", None), ("NUMERIC", Some("::numeric"))] {
            let schema =
                optional(Type::String).with_parameter("__debezium.source.column.type", source).build();
            assert_eq!(first_cast(&schema, Format::new(Some(&schema), "money"), "money"), expected);
        }
    }
}
