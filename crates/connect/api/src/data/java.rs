//! Values as Java orders and prints them. Both show in the output of converters and transforms.

use std::collections::HashMap;
use std::fmt;
use std::mem::take;

use klamm_java::text::java_date;
use klamm_java::{java_array, java_string_hash};

use super::Value;
use super::number_text::{write_f32, write_f64};

/// The entries as a new `HashMap` returns them after they were put into it: a repeated key keeps its last value.
///
/// Java hashes byte arrays, schemas and so structs by their addresses. Such keys, and decimals, keep the order of their arrival.
pub fn in_hash_order(mut entries: Vec<(Value, Value)>) -> Vec<(Value, Value)> {
    // The hash of each key, with the index of its entry.
    let mut order: Vec<(u32, usize)> =
        entries.iter().enumerate().map(|(index, (key, _))| (spread(hash_code(key)), index)).collect();
    order.sort_unstable();
    let mut is_repeated = vec![false; entries.len()];
    for same_hash in order.chunk_by(|a, b| a.0 == b.0).filter(|run| run.len() > 1) {
        // Any number of keys can have one hash, so only those with the same text are compared.
        let mut by_text: HashMap<String, Vec<usize>> = HashMap::new();
        for &(_, index) in same_hash {
            let earlier = by_text.entry(entries[index].0.to_string()).or_default();
            match earlier.iter().find(|other| is_same_key(&entries[**other].0, &entries[index].0)) {
                // The key keeps its first place, and gets the later value.
                Some(&first) => {
                    entries[first].1 = take(&mut entries[index].1);
                    is_repeated[index] = true;
                }
                None => earlier.push(index),
            }
        }
    }
    order.retain(|(_, index)| !is_repeated[*index]);
    // The table has 16 buckets, and doubles when more than three quarters of that number are used.
    let buckets = (order.len() * 4).div_ceil(3).next_power_of_two().max(16);
    // The lowest bits of a hash select the bucket. Within a bucket, the entries keep their order.
    for (hash, _) in &mut order {
        *hash &= (buckets - 1) as u32;
    }
    order.sort_unstable();
    order.into_iter().map(|(_, index)| take(&mut entries[index])).collect()
}

/// Whether two keys with the same text are equal in Java, where NaN equals itself.
fn is_same_key(a: &Value, b: &Value) -> bool {
    // In Rust, only a value that contains NaN differs from itself.
    let has_nan = |key: &Value| !key.eq(key);
    a == b || (has_nan(a) && has_nan(b))
}

/// Mixes the upper half of a hash into the lower one (Java: `HashMap.hash`).
fn spread(hash: i32) -> u32 {
    hash.cast_unsigned() ^ (hash.cast_unsigned() >> 16)
}

/// Java's `hashCode`.
pub fn hash_code(value: &Value) -> i32 {
    let of_long = |number: i64| (number ^ (number >> 32)) as i32;
    match value {
        Value::Null | Value::Bytes(_) | Value::Struct(_) | Value::Decimal(_) => 0,
        Value::Boolean(true) => 1231,
        Value::Boolean(false) => 1237,
        Value::Int8(number) => (*number).into(),
        Value::Int16(number) => (*number).into(),
        Value::Int32(number) => *number,
        Value::Int64(number) => of_long(*number),
        Value::Float32(number) => number.to_bits().cast_signed(),
        Value::Float64(number) => of_long(number.to_bits().cast_signed()),
        Value::String(text) => java_string_hash(text),
        Value::Array(values) => {
            values.iter().fold(1, |hash, element| hash.wrapping_mul(31).wrapping_add(hash_code(element)))
        }
        Value::Map(entries) => {
            entries.iter().fold(0, |hash, (key, value)| hash.wrapping_add(hash_code(key) ^ hash_code(value)))
        }
        Value::Date(_) | Value::Time(_) | Value::Timestamp(_) => value.as_millis().map_or(0, of_long),
    }
}

/// Java's `toString`, in UTC.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Null => f.write_str("null"),
            Value::Boolean(flag) => write!(f, "{flag}"),
            Value::Int8(number) => write!(f, "{number}"),
            Value::Int16(number) => write!(f, "{number}"),
            Value::Int32(number) => write!(f, "{number}"),
            Value::Int64(number) => write!(f, "{number}"),
            Value::Float32(number) => display_bytes(f, &|out| write_f32(out, *number)),
            Value::Float64(number) => display_bytes(f, &|out| write_f64(out, *number)),
            Value::String(text) => f.write_str(text),
            Value::Bytes(bytes) => f.write_str(&java_array(bytes)),
            Value::Decimal(number) => write!(f, "{number}"),
            Value::Array(values) => write!(f, "[{}]", joined(&mut values.iter().map(Value::to_string), ", ")),
            Value::Map(entries) => {
                let mut texts = entries.iter().map(|(key, value)| format!("{key}={value}"));
                write!(f, "{{{}}}", joined(&mut texts, ", "))
            }
            Value::Struct(fields) => {
                let not_null = fields.iter().filter(|(_, value)| !value.is_null());
                let mut texts = not_null.map(|(field, value)| format!("{}={value}", field.name));
                write!(f, "Struct{{{}}}", joined(&mut texts, ","))
            }
            Value::Date(_) | Value::Time(_) | Value::Timestamp(_) => {
                f.write_str(&java_date(self.as_millis().unwrap_or_default()))
            }
        }
    }
}

/// Displays the text that `write` appends to a vector.
fn display_bytes(f: &mut fmt::Formatter<'_>, write: &dyn Fn(&mut Vec<u8>)) -> fmt::Result {
    let mut text = Vec::new();
    write(&mut text);
    f.write_str(&String::from_utf8_lossy(&text))
}

fn joined(texts: &mut dyn Iterator<Item = String>, separator: &str) -> String {
    texts.collect::<Vec<_>>().join(separator)
}
