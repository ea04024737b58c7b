//! The text forms of `numeric` and `money`.

use klamm_connect_api::{Decimal, Schema, Struct, Value};

use super::modes::DecimalMode;

/// Reads a `numeric`. No exact schema can represent NaN and the infinities.
pub fn numeric(text: &str, mode: DecimalMode, scale: Option<i32>, schema: &Schema) -> Option<Value> {
    match (mode, scale) {
        (DecimalMode::Double, _) => text.parse().ok().map(Value::Float64),
        (DecimalMode::Text, _) => Some(Value::from(match text {
            "NaN" => "NAN",
            "Infinity" => "POSITIVE_INFINITY",
            "-Infinity" => "NEGATIVE_INFINITY",
            _ => text,
        })),
        (DecimalMode::Precise, Some(scale)) => Decimal::parse(text)?.with_scale(scale).map(Value::Decimal),
        (DecimalMode::Precise, None) => {
            let number = Decimal::parse(without_trailing_zeros(text))?;
            let fields = vec![number.scale().into(), Value::Bytes(number.to_bytes().into())];
            Some(Struct::new(schema.clone(), fields).into())
        }
    }
}

/// Removes the zeros at the end of a fraction, and the point if nothing follows it.
pub fn without_trailing_zeros(number: &str) -> &str {
    if number.contains('.') { number.trim_end_matches('0').trim_end_matches('.') } else { number }
}

/// Reads an amount such as `-$1,234.50` or `($3.00)`. Amounts with the currency at their end are refused.
pub fn money(text: &str, mode: DecimalMode, scale: i32) -> Option<Value> {
    let start = text.find(|character: char| character.is_ascii_digit())?;
    let sign = if text[..start].contains(['-', '(']) { "-" } else { "" };
    let plain = format!("{sign}{}", text[start..].trim_end_matches(')').replace(',', ""));
    let (whole, fraction) = plain.split_once('.').unwrap_or((&plain, ""));
    let unscaled: i128 = [whole, fraction].concat().parse().ok()?;
    match mode {
        DecimalMode::Double => plain.parse().ok().map(Value::Float64),
        DecimalMode::Text => Some(plain.into()),
        DecimalMode::Precise => {
            let digits = i32::try_from(fraction.len()).ok()?;
            let divisor = 10_i128.checked_pow((digits - scale).max(0).unsigned_abs())?;
            let rounded = (unscaled + unscaled.signum() * (divisor / 2)) / divisor;
            Decimal::new(rounded, digits.min(scale)).with_scale(scale).map(Value::Decimal)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn money_is_rounded_away_from_zero_and_other_locales_are_refused() {
        let read = |text, scale| money(text, DecimalMode::Precise, scale).map(|value| value.to_string());
        assert_eq!(read("-$1,234.55", 1).as_deref(), Some("-1234.6"));
        assert_eq!(read("($0.04)", 3).as_deref(), Some("-0.040"));
        assert_eq!(read("1.234,56 €", 2), None);
    }
}
