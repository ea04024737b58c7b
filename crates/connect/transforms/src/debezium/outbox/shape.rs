//! The type of a value that was read from JSON. Payloads with equal shapes share their schema.

use std::sync::Arc;

use klamm_connect_api::{Failure, Value};

use crate::common::maps;

/// Maximum number of arrays and objects around a value. The converters read no deeper schemas.
const DEPTH_MAX: usize = 99;

#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Shape {
    Null,
    Boolean,
    Int32,
    Int64,
    Float,
    Text,
    EmptyArray,
    Array(Box<Shape>),
    Object(Vec<(Arc<str>, Shape)>),
}

impl Shape {
    /// # Errors
    /// A bad record, if no schema can describe the value.
    pub fn of(value: &Value, depth: usize) -> Result<Shape, Failure> {
        if depth > DEPTH_MAX {
            return Err(Failure::bad_record(format!("it is nested more than {DEPTH_MAX} levels deep")));
        }
        Ok(match value {
            Value::Boolean(_) => Shape::Boolean,
            Value::Int64(number) if i32::try_from(*number).is_ok() => Shape::Int32,
            Value::Int64(_) => Shape::Int64,
            Value::Decimal(_) => return Err(Failure::bad_record("it has an integer beyond 64 bits")),
            Value::Float64(_) => Shape::Float,
            Value::String(_) => Shape::Text,
            Value::Array(elements) if elements.is_empty() => Shape::EmptyArray,
            Value::Array(elements) => {
                let mut common = Shape::Null;
                for element in elements {
                    common = common.merged(Shape::of(element, depth + 1)?)?;
                }
                Shape::Array(Box::new(common))
            }
            Value::Map(entries) => {
                let mut members = Vec::with_capacity(entries.len());
                for (name, member) in entries {
                    members.push((maps::name_of(name.clone())?, Shape::of(member, depth + 1)?));
                }
                Shape::Object(members)
            }
            _ => Shape::Null,
        })
    }

    /// Returns the shape that holds the values of both without changing them.
    fn merged(self, other: Shape) -> Result<Shape, Failure> {
        use Shape::{Array, EmptyArray, Float, Int32, Int64, Null, Object};
        if self == other {
            return Ok(self);
        }
        match (self, other) {
            (Null, shape) | (shape, Null) => Ok(shape),
            (Int32, wider @ (Int64 | Float)) | (wider @ (Int64 | Float), Int32) => Ok(wider),
            (EmptyArray, Array(element)) | (Array(element), EmptyArray) => Ok(Array(element)),
            (Array(first), Array(second)) => Ok(Array(Box::new(first.merged(*second)?))),
            (Object(mut members), Object(others)) => {
                for (name, shape) in others {
                    match members.iter_mut().find(|(known, _)| *known == name) {
                        Some((_, known)) => *known = std::mem::replace(known, Null).merged(shape)?,
                        None => members.push((name, shape)),
                    }
                }
                Ok(Object(members))
            }
            _ => Err(Failure::bad_record("the elements of an array have different types")),
        }
    }
}
