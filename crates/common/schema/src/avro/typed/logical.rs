//! Logical types whose Rust types expect another form than the stored one: `uuid` and `big-decimal`.

use crate::avro::binary::{DataFault, Input};
use crate::avro::types::{Kind, Type};
use crate::readable::{DECIMAL_BYTES_MAX, SCALE_MAX, decimal_text};

impl Type {
    pub(super) fn is_logical(&self, name: &str) -> bool {
        self.properties.iter().any(|(key, value)| key == "logicalType" && value.as_str() == Some(name))
    }

    /// Whether it is a decimal of variable size, which needs at least one byte to be a number.
    pub(in crate::avro) fn is_decimal_bytes(&self) -> bool {
        matches!(self.kind, Kind::Bytes) && self.is_logical("decimal")
    }

    pub(in crate::avro) fn is_binary_uuid(&self) -> bool {
        matches!(self.kind, Kind::Bytes | Kind::Fixed(16)) && self.is_logical("uuid")
    }
}

pub(in crate::avro) fn uuid_text(bytes: &[u8]) -> Result<String, DataFault> {
    let bytes = bytes.try_into().map_err(|_| DataFault::new("a UUID must have 16 bytes"))?;
    let mut text = format!("{:032x}", u128::from_be_bytes(bytes));
    for position in [20, 16, 12, 8] {
        text.insert(position, '-');
    }
    Ok(text)
}

pub(super) fn uuid_bytes(text: &[u8]) -> Result<[u8; 16], DataFault> {
    let digits = String::from_utf8_lossy(text).replace('-', "");
    let number = u128::from_str_radix(&digits, 16).ok().filter(|_| digits.len() == 32);
    number.map(u128::to_be_bytes).ok_or_else(|| DataFault::new("the string is not a UUID"))
}

/// The number without an exponent. `bytes` contains the digits in two's complement, and then the scale.
pub(super) fn big_decimal_text(bytes: &[u8]) -> Result<String, DataFault> {
    let mut input = Input(bytes);
    let unscaled = input.bytes()?;
    let scale = input.long()?;
    if unscaled.len() > DECIMAL_BYTES_MAX || scale.unsigned_abs() > SCALE_MAX {
        let limits = format!("{DECIMAL_BYTES_MAX} bytes or a scale beyond {SCALE_MAX}");
        return Err(DataFault::new(format!("the big decimal has more than {limits}")));
    }
    Ok(decimal_text(unscaled, scale))
}
