//! One spelling for each number. Libraries for JSON write `100.0` as `100`, `100.0` or `1E+2`.

use super::value::Document;

impl Document {
    /// Writes all numbers so that their texts are equal exactly if their values are.
    pub(crate) fn unify_numbers(&mut self) {
        match self {
            Document::Number(text) => {
                if let Some(unified) = unified(text) {
                    *text = unified;
                }
            }
            Document::Array(items) => items.iter_mut().for_each(Document::unify_numbers),
            Document::Object(members) => members.iter_mut().for_each(|(_, value)| value.unify_numbers()),
            _ => {}
        }
    }
}

/// The significant digits and an exponent. Returns `None` if the exponent does not fit into 64 bits.
fn unified(number: &str) -> Option<String> {
    let sign = if number.starts_with('-') { "-" } else { "" };
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all_digits = [whole, fraction].concat();
    let digits = all_digits.trim_start_matches(['-', '0']);
    let significant = digits.trim_end_matches('0');
    if significant.is_empty() {
        return Some("0".to_owned());
    }
    let trailing_zeros = digits.len() - significant.len();
    let exponent =
        exponent.parse::<i64>().ok()?.checked_add(trailing_zeros as i64 - fraction.len() as i64)?;
    Some(format!("{sign}{significant}e{exponent}"))
}
