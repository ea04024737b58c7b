//! Logical types as people read them: decimals as numbers, and times as in ISO 8601. Avro names them in `logicalType`;
//! Kafka Connect and Debezium have names of their own, also in the schemas that Connect's JSON converter sends along.

use klamm_base::calendar::{DAY_SECONDS, date_of_days, days_of_date};

use base64::Engine;

use crate::Document;

/// Maximum size of the digits of a decimal, whose conversion takes quadratic time.
pub(crate) const DECIMAL_BYTES_MAX: usize = 4096;
/// Maximum number of zeros that the scale of a decimal may add.
pub(crate) const SCALE_MAX: u64 = 100_000;
/// The same for a decimal that is shown, of which a record may have many.
const SHOWN_MAX: usize = 128;
/// Debezium's record with the fields `scale` and `value`.
pub(crate) const VARIABLE_DECIMAL: &str = "io.debezium.data.VariableScaleDecimal";

/// The date or time that a number of this type means. `None` for other types, and beyond the years 0 to 9999.
pub(crate) fn time_text(type_name: &str, number: i64) -> Option<String> {
    let connect = type_name.strip_prefix("org.apache.kafka.connect.data.");
    let name = connect.or_else(|| type_name.strip_prefix("io.debezium.time.")).unwrap_or(type_name);
    // Debezium's timestamps come from columns without a time zone.
    let zone = if connect.is_some() || name.starts_with("timestamp-") { "Z" } else { "" };
    match name.strip_prefix("local-").unwrap_or(name) {
        "date" | "Date" => date(number),
        "time-millis" | "Time" => time_of_day(number, 3),
        "time-micros" | "MicroTime" => time_of_day(number, 6),
        "NanoTime" => time_of_day(number, 9),
        "timestamp-millis" | "Timestamp" => timestamp(number, 3, zone),
        "timestamp-micros" | "MicroTimestamp" => timestamp(number, 6, zone),
        "timestamp-nanos" | "NanoTimestamp" => timestamp(number, 9, zone),
        _ => None,
    }
}

fn date(days: i64) -> Option<String> {
    // Later years have no text of four digits.
    if !(days_of_date(0, 3, 1)..days_of_date(10_000, 1, 1)).contains(&days) {
        return None;
    }
    let (year, month, day) = date_of_days(days);
    Some(format!("{year:04}-{month:02}-{day:02}"))
}

fn time_of_day(number: i64, digits: usize) -> Option<String> {
    let unit = 10_i64.pow(digits as u32);
    let seconds = number / unit;
    let fraction = number % unit;
    (number >= 0 && seconds < DAY_SECONDS).then(|| {
        format!("{:02}:{:02}:{:02}.{fraction:0digits$}", seconds / 3600, seconds / 60 % 60, seconds % 60)
    })
}

fn timestamp(number: i64, digits: usize, zone: &str) -> Option<String> {
    let day = DAY_SECONDS * 10_i64.pow(digits as u32);
    Some(format!("{}T{}{zone}", date(number.div_euclid(day))?, time_of_day(number.rem_euclid(day), digits)?))
}

/// Like [`decimal_text`], but `None` if the number is empty or too long to be read.
pub(crate) fn shown_decimal(unscaled: &[u8], scale: i64) -> Option<String> {
    let fits = (1..=SHOWN_MAX).contains(&unscaled.len()) && scale.unsigned_abs() <= SHOWN_MAX as u64;
    fits.then(|| decimal_text(unscaled, scale))
}

/// The number without an exponent. `unscaled` has its digits in two's complement.
pub(crate) fn decimal_text(unscaled: &[u8], scale: i64) -> String {
    let is_negative = unscaled.first().is_some_and(|byte| *byte >= 0x80);
    // The least significant digit comes first.
    let mut digits = vec![0];
    for &byte in unscaled {
        multiply_and_add(&mut digits, 256, if is_negative { !byte } else { byte });
    }
    multiply_and_add(&mut digits, 1, is_negative.into());
    let places = scale.unsigned_abs() as usize;
    if scale > 0 {
        digits.resize(digits.len().max(places + 1), 0);
    }
    let mut text: String = digits.iter().rev().map(|digit| char::from(b'0' + digit)).collect();
    if scale > 0 {
        text.insert(text.len() - places, '.');
    } else if text != "0" {
        text.push_str(&"0".repeat(places));
    }
    if is_negative { format!("-{text}") } else { text }
}

fn multiply_and_add(digits: &mut Vec<u8>, factor: u32, summand: u8) {
    let mut carry = u32::from(summand);
    for digit in digits.iter_mut() {
        carry += u32::from(*digit) * factor;
        *digit = (carry % 10) as u8;
        carry /= 10;
    }
    while carry > 0 {
        digits.push((carry % 10) as u8);
        carry /= 10;
    }
}

/// A message of Connect's JSON converter with readable logical types in its `payload`. `None` if it has none.
pub fn readable_connect_json(text: &str) -> Option<String> {
    let Document::Object(mut members) = Document::parse(text).ok()? else { return None };
    let [(first, schema), (second, payload)] = &mut members[..] else { return None };
    let has_changed = first == "schema" && second == "payload" && convert(schema, payload);
    has_changed.then(|| Document::Object(members).to_string())
}

/// Returns whether anything has changed.
fn convert(schema: &Document, value: &mut Document) -> bool {
    if let Some(readable) = logical(schema, value) {
        *value = readable;
        return true;
    }
    let mut has_changed = false;
    match (value, schema.get("fields").and_then(Document::items), schema.get("items")) {
        (Document::Object(members), Some(fields), _) => {
            // The converter writes the members in the order of the fields.
            for (field, (name, member)) in fields.iter().zip(members) {
                let is_its_field = field.get("field").and_then(Document::as_str) == Some(name);
                has_changed |= is_its_field && convert(field, member);
            }
        }
        (Document::Array(items), _, Some(of)) => {
            items.iter_mut().for_each(|item| has_changed |= convert(of, item))
        }
        _ => {}
    }
    has_changed
}

fn logical(schema: &Document, value: &Document) -> Option<Document> {
    let (digits, scale) = match schema.get("name")?.as_str()? {
        "org.apache.kafka.connect.data.Decimal" => {
            (value, schema.get("parameters")?.get("scale")?.as_str()?.parse().ok()?)
        }
        VARIABLE_DECIMAL => (value.get("value")?, value.get("scale")?.as_i64()?),
        name => return time_text(name, value.as_i64()?).map(Document::String),
    };
    let unscaled = base64::engine::general_purpose::STANDARD.decode(digits.as_str()?).ok()?;
    shown_decimal(&unscaled, scale).map(Document::Number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_those_of_the_calendar() {
        for (name, number, text) in [
            ("date", 0, "1970-01-01"),
            ("date", 11_016, "2000-02-29"),
            ("date", -25_508, "1900-03-01"),
            ("io.debezium.time.Date", 2_932_896, "9999-12-31"),
            ("time-micros", 3_723_000_004, "01:02:03.000004"),
            ("timestamp-millis", -1, "1969-12-31T23:59:59.999Z"),
            ("local-timestamp-millis", 1_709_251_199_000, "2024-02-29T23:59:59.000"),
            ("io.debezium.time.NanoTimestamp", 1_000_000_000_000_000_001, "2001-09-09T01:46:40.000000001"),
            ("org.apache.kafka.connect.data.Timestamp", 0, "1970-01-01T00:00:00.000Z"),
        ] {
            assert_eq!(time_text(name, number).as_deref(), Some(text));
        }
        for (name, number) in
            [("date", 2_932_897), ("timestamp-millis", i64::MIN), ("time-millis", -1), ("x", 1)]
        {
            assert_eq!(time_text(name, number), None, "{name} {number}");
        }
    }

    #[test]
    fn the_payload_of_connect_follows_its_schema() {
        let schema = r#"{"type":"struct","fields":[{"field":"after","type":"struct","fields":[
            {"field":"a","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}},
            {"field":"b","name":"io.debezium.data.VariableScaleDecimal"},
            {"field":"c","items":{"name":"io.debezium.time.Date"}}]}]}"#;
        let message = |after| format!(r#"{{"schema":{schema},"payload":{{"after":{after}}}}}"#);
        let readable =
            readable_connect_json(&message(r#"{"a":"e1s=","b":{"scale":3,"value":"/w=="},"c":[1,null]}"#));
        assert!(readable.unwrap().ends_with(r#"{"after":{"a":315.79,"b":-0.001,"c":["1970-01-02",null]}}}"#));
        assert_eq!(readable_connect_json(&message("null")), None);
    }
}
