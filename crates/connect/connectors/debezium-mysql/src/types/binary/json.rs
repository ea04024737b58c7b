//! MySQL's binary JSON as a text.

use std::fmt::{Display, Write};

use klamm_base::base64;
use klamm_base::json_string::{self, Target};
use klamm_connect_api::Value;
use mysql_common::binlog::jsonb::{Array, ComplexValue, Object, StorageFormat, Value as Node};
use mysql_common::constants::ColumnType;
use mysql_common::io::ParseBuf;

use super::decimal;
use super::times::{clock_of_bits, moment_of_bits};
use crate::types::loss::Loss;
use crate::types::moment::{Fraction, time_text};
use crate::types::text::utf8;

/// Maximum number of nested values. The server allows 100 arrays and objects.
const DEPTH_MAX: usize = 128;

/// With `is_exact`, times and binary strings are written as the server prints them, and otherwise as Debezium does.
pub fn text(bytes: &[u8], is_exact: bool, loss: &mut Option<Loss>) -> Option<String> {
    // Existing rows get no bytes when a NOT NULL column is added, and the server reads that as null.
    if bytes.is_empty() {
        return Some("null".to_owned());
    }
    let text = String::with_capacity(bytes.len());
    let mut writer = Writer { text, is_exact, loss, depth: 0, budget: bytes.len() };
    writer.node(&ParseBuf(bytes).parse(()).ok()?)?;
    Some(writer.text)
}

struct Writer<'a> {
    text: String,
    is_exact: bool,
    loss: &'a mut Option<Loss>,
    depth: usize,
    /// The bytes of the document that have not been visited. Damaged offsets could repeat a part without end.
    budget: usize,
}

impl Writer<'_> {
    fn node(&mut self, node: &Node<'_>) -> Option<()> {
        self.spend(1)?;
        self.depth += 1;
        match node {
            _ if self.depth > DEPTH_MAX => None,
            Node::Null => self.plain("null"),
            Node::Bool(flag) => self.plain(flag),
            Node::I16(number) => self.plain(number),
            Node::U16(number) => self.plain(number),
            Node::I32(number) => self.plain(number),
            Node::U32(number) => self.plain(number),
            Node::I64(number) => self.plain(number),
            Node::U64(number) => self.plain(number),
            Node::F64(number) => self.double(*number),
            Node::String(string) => self.string(string.str_raw()),
            Node::SmallArray(array) => self.array(array),
            Node::LargeArray(array) => self.array(array),
            Node::SmallObject(object) => self.object(object),
            Node::LargeObject(object) => self.object(object),
            Node::Opaque(opaque) => self.opaque(opaque.value_type(), opaque.data_raw()),
        }?;
        self.depth -= 1;
        Some(())
    }

    fn spend(&mut self, size: usize) -> Option<()> {
        self.budget = self.budget.checked_sub(size)?;
        Some(())
    }

    fn plain(&mut self, value: impl Display) -> Option<()> {
        write!(self.text, "{value}").ok()
    }

    fn string(&mut self, bytes: &[u8]) -> Option<()> {
        self.spend(bytes.len())?;
        json_string::push(&mut self.text, &utf8(bytes, self.loss), Target::Text);
        Some(())
    }

    fn separator(&mut self, separator: char) {
        self.text.push(separator);
        if self.is_exact {
            self.text.push(' ');
        }
    }

    fn array<T: StorageFormat>(&mut self, array: &ComplexValue<'_, T, Array>) -> Option<()> {
        self.text.push('[');
        for (index, element) in array.iter().enumerate() {
            if index > 0 {
                self.separator(',');
            }
            self.node(&element.ok()?)?;
        }
        self.plain(']')
    }

    fn object<T: StorageFormat>(&mut self, object: &ComplexValue<'_, T, Object>) -> Option<()> {
        self.text.push('{');
        for (index, member) in object.iter().enumerate() {
            let (key, value) = member.ok()?;
            if index > 0 {
                self.separator(',');
            }
            self.string(key.value_raw())?;
            self.separator(':');
            self.node(&value)?;
        }
        self.plain('}')
    }

    /// Where Java would print an exponent, Debezium writes all digits of the binary number. It has at most 1074.
    fn double(&mut self, number: f64) -> Option<()> {
        // The server stores only finite numbers, and JSON has no others.
        if !number.is_finite() {
            return None;
        }
        let has_exponent = number != 0.0 && !(1e-3..1e7).contains(&number.abs());
        if self.is_exact || !has_exponent {
            return self.plain(Value::Float64(number));
        }
        self.plain(format!("{number:.1074}").trim_end_matches('0').trim_end_matches('.'))
    }

    /// A value of one of SQL's types.
    fn opaque(&mut self, kind: ColumnType, bytes: &[u8]) -> Option<()> {
        self.spend(bytes.len())?;
        if let (ColumnType::MYSQL_TYPE_NEWDECIMAL, [precision, scale, digits @ ..]) = (kind, bytes) {
            return self.plain(decimal::text(digits, usize::from(*precision), usize::from(*scale))?);
        }
        let text = opaque_text(kind, bytes, self.is_exact)?;
        Loss::JsonScalar.note_if(text != opaque_text(kind, bytes, true)?, self.loss);
        json_string::push(&mut self.text, &text, Target::Text);
        Some(())
    }
}

fn opaque_text(kind: ColumnType, bytes: &[u8], is_exact: bool) -> Option<String> {
    use ColumnType::*;
    if !matches!(kind, MYSQL_TYPE_DATE | MYSQL_TYPE_TIME | MYSQL_TYPE_DATETIME | MYSQL_TYPE_TIMESTAMP) {
        return Some(if is_exact { labelled_base64(kind, bytes) } else { base64::encode(bytes) });
    }
    // The last 24 bits of a time are its microseconds.
    let packed = i64::from_le_bytes(bytes.try_into().ok()?);
    let bits = packed.checked_abs()? >> 24;
    let micros = packed.abs() & 0xff_ffff;
    let fraction = if is_exact { Fraction::Digits(6) } else { Fraction::AsNeeded };
    Some(match kind {
        MYSQL_TYPE_TIME => time_text(packed.signum() * (clock_of_bits(bits) + micros), fraction),
        MYSQL_TYPE_DATE => moment_of_bits(bits, micros)?.date_text(),
        _ => moment_of_bits(bits, micros)?.text(' ', fraction),
    })
}

/// The server breaks the line after 76 characters, which are 57 bytes.
fn labelled_base64(kind: ColumnType, bytes: &[u8]) -> String {
    let lines: Vec<_> = bytes.chunks(57).map(base64::encode).collect();
    format!("base64:type{}:{}", kind as u8, lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_that_is_not_finite_is_refused() {
        const DOUBLE: u8 = 0x0b;
        for is_exact in [false, true] {
            let read =
                |number: f64| text(&[&[DOUBLE][..], &number.to_le_bytes()].concat(), is_exact, &mut None);
            assert_eq!(read(0.5).as_deref(), Some("0.5"));
            assert_eq!([f64::NAN, f64::INFINITY, f64::NEG_INFINITY].map(read), [None, None, None]);
        }
    }
}
