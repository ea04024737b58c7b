//! Exact comparison and division of JSON values. Numbers are equal if their values are, so 1.0 equals 1.

use std::cmp::Ordering;
use std::collections::HashSet;
use std::hash::{BuildHasher, Hash, Hasher, RandomState};

use serde_json::{Number, Value};

/// Up to this number of items, comparing all pairs is faster than hashing.
const PAIRWISE_MAX: usize = 16;

fn float(number: &Number) -> f64 {
    number.as_f64().unwrap_or(f64::NAN)
}

/// The value of an integer, also of one that is written as a float. Floats beyond 64 bits need no exact form.
fn integer(number: &Number) -> Option<i128> {
    let is_whole = |float: &f64| float.fract() == 0.0 && float.abs() <= 2f64.powi(64);
    number.as_i128().or_else(|| number.as_f64().filter(is_whole).map(|float| float as i128))
}

pub(super) fn compare(left: &Number, right: &Number) -> Ordering {
    match (integer(left), integer(right)) {
        (Some(left), Some(right)) => left.cmp(&right),
        // Rounding an integer cannot move it past a fraction or a number beyond 64 bits.
        _ => float(left).partial_cmp(&float(right)).unwrap_or(Ordering::Equal),
    }
}

/// A fraction divides as the decimal that it is written as, so 0.3 is a multiple of 0.1. An integer divides exactly.
pub(super) fn is_multiple(number: &Number, divisor: &Number) -> bool {
    let base = if float(divisor).fract() == 0.0 { 2 } else { 10 };
    let (digits, exponent) = split(number, base);
    let (divisor_digits, divisor_exponent) = split(divisor, base);
    if digits == 0 || divisor_digits == 0 || exponent < divisor_exponent {
        return digits == 0;
    }
    // The divisor has fewer than 128 prime factors, so further powers of the base add none of them.
    let powers = 0..(exponent - divisor_exponent).min(128);
    powers.fold(digits % divisor_digits, |rest, _| rest * base % divisor_digits) == 0
}

/// The magnitude as digits without trailing zeros and an exponent, in base 2 or 10.
fn split(number: &Number, base: u128) -> (u128, i32) {
    let magnitude = float(number).abs();
    let (mut digits, mut exponent) = match number.as_i128() {
        Some(integer) => (integer.unsigned_abs(), 0),
        None if base == 2 => {
            let biased = magnitude.to_bits() >> 52;
            let fraction = magnitude.to_bits() & ((1 << 52) - 1);
            ((fraction | u64::from(biased > 0) << 52).into(), biased.max(1) as i32 - 1075)
        }
        None => {
            let text = format!("{magnitude:e}").replace('.', "");
            let (digits, exponent) = text.split_once('e').unwrap_or_default();
            (digits.parse().unwrap_or(0), exponent.parse().unwrap_or(0) + 1 - digits.len() as i32)
        }
    };
    while digits != 0 && digits % base == 0 {
        digits /= base;
        exponent += 1;
    }
    (digits, exponent)
}

pub(super) fn is_equal(left: &Value, right: &Value) -> bool {
    match (left, right) {
        (Value::Number(left), Value::Number(right)) => compare(left, right).is_eq(),
        (Value::Array(left), Value::Array(right)) => {
            left.len() == right.len() && left.iter().zip(right).all(|(left, right)| is_equal(left, right))
        }
        (Value::Object(left), Value::Object(right)) => {
            let is_in_right = |(key, value)| right.get::<String>(key).is_some_and(|it| is_equal(value, it));
            left.len() == right.len() && left.iter().all(is_in_right)
        }
        _ => left == right,
    }
}

pub(super) fn are_unique(items: &[Value]) -> bool {
    if items.len() <= PAIRWISE_MAX {
        return (1..items.len()).all(|end| !items[..end].iter().any(|item| is_equal(item, &items[end])));
    }
    let mut seen = HashSet::with_capacity(items.len());
    let keys = seen.hasher().clone();
    items.iter().all(|item| seen.insert(Hashed(digest(item, &keys), item)))
}

/// Equal values have the same digest, whatever the order of their members is.
fn digest(value: &Value, keys: &RandomState) -> u64 {
    let pair = |first: u64, second: u64| keys.hash_one((first, second));
    match value {
        Value::Null => 0,
        Value::Bool(value) => 1 + u64::from(*value),
        Value::Number(number) => match integer(number) {
            Some(integer) => pair(3, pair(integer as u64, (integer >> 64) as u64)),
            None => pair(4, float(number).to_bits()),
        },
        Value::String(text) => keys.hash_one(text),
        Value::Array(items) => items.iter().fold(5, |before, item| pair(before, digest(item, keys))),
        Value::Object(members) => {
            members.iter().fold(6, |sum, (key, value)| sum ^ pair(keys.hash_one(key), digest(value, keys)))
        }
    }
}

struct Hashed<'a>(u64, &'a Value);

impl Hash for Hashed<'_> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.0);
    }
}

impl PartialEq for Hashed<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0 && is_equal(self.1, other.1)
    }
}

impl Eq for Hashed<'_> {}
