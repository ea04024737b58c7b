//! The settings that affect values in JSON, and the limit of their depth.

/// Maximum number of arrays and objects around a value, as in Jackson.
pub(super) const DEPTH_MAX: usize = 1000;

/// How decimals are written (Kafka: `decimal.format`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecimalFormat {
    /// The unscaled number in two's complement, as a string in base64.
    Base64,
    /// A number with all digits.
    Numeric,
}

/// The default is that of `JsonConverter`: decimals in base64, and defaults instead of null.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    pub decimal_format: DecimalFormat,
    /// Kafka: `replace.null.with.default`.
    pub replaces_null_with_default: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options { decimal_format: DecimalFormat::Base64, replaces_null_with_default: true }
    }
}
