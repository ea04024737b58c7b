//! Writes JSON as Jackson does, with fields in a given order, and reads the fields of objects.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::json_string::{self, Target};
use klamm_schema::Document;
use serde_json::{Map, Value};

pub trait ToJson {
    fn write(&self, out: &mut String);

    fn to_json(&self) -> String {
        let mut out = String::new();
        self.write(&mut out);
        out
    }
}

/// Compaction compares the bytes of keys, so the escapes are those of Jackson.
impl ToJson for str {
    fn write(&self, out: &mut String) {
        json_string::push(out, self, Target::Bytes);
    }
}

impl ToJson for String {
    fn write(&self, out: &mut String) {
        self.as_str().write(out);
    }
}

impl ToJson for i32 {
    fn write(&self, out: &mut String) {
        out.push_str(&self.to_string());
    }
}

impl ToJson for bool {
    fn write(&self, out: &mut String) {
        out.push_str(if *self { "true" } else { "false" });
    }
}

impl<T: ToJson + ?Sized> ToJson for &T {
    fn write(&self, out: &mut String) {
        (**self).write(out);
    }
}

impl<T: ToJson> ToJson for Option<T> {
    fn write(&self, out: &mut String) {
        match self {
            Some(value) => value.write(out),
            None => out.push_str("null"),
        }
    }
}

impl<T: ToJson> ToJson for Vec<T> {
    fn write(&self, out: &mut String) {
        out.push_str(&array(self));
    }
}

impl<T: ToJson> ToJson for BTreeSet<T> {
    fn write(&self, out: &mut String) {
        out.push_str(&array(self));
    }
}

impl<T: ToJson> ToJson for BTreeMap<String, T> {
    fn write(&self, out: &mut String) {
        self.iter().fold(Object::default(), |object, (name, value)| object.with(name, value)).write(out);
    }
}

pub fn array(items: impl IntoIterator<Item: ToJson>) -> String {
    let mut out = String::from("[");
    for item in items {
        if out.len() > 1 {
            out.push(',');
        }
        item.write(&mut out);
    }
    out + "]"
}

/// An object whose fields have the order in which they are added.
#[derive(Debug, Default)]
pub struct Object(String);

impl Object {
    pub fn with(mut self, name: &str, value: impl ToJson) -> Object {
        if !self.0.is_empty() {
            self.0.push(',');
        }
        name.write(&mut self.0);
        self.0.push(':');
        value.write(&mut self.0);
        self
    }

    pub fn with_some(self, name: &str, value: Option<impl ToJson>) -> Object {
        self.with_if(value.is_some(), name, value)
    }

    pub fn with_if(self, is_present: bool, name: &str, value: impl ToJson) -> Object {
        if is_present { self.with(name, value) } else { self }
    }
}

impl ToJson for Object {
    fn write(&self, out: &mut String) {
        out.extend(["{", &self.0, "}"]);
    }
}

/// The result of reading a field. The error is a sentence that names the field.
pub type Read<T> = Result<T, String>;

/// The fields of an object. `null` is the same as a missing field. As in Jackson, scalars may be in quotes or not.
#[derive(Clone, Copy)]
pub struct Fields<'a>(&'a Map<String, Value>);

impl<'a> Fields<'a> {
    pub fn of(value: &'a Value, what: &str) -> Read<Fields<'a>> {
        value.as_object().map(Fields).ok_or_else(|| format!("{what} must be a JSON object"))
    }

    /// Whether the object has the field, even if its value is `null`.
    pub fn has(self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub fn names(self) -> impl Iterator<Item = &'a str> {
        self.0.keys().map(String::as_str)
    }

    fn get(self, name: &str) -> Option<&'a Value> {
        self.0.get(name).filter(|value| !value.is_null())
    }

    pub fn text(self, name: &str) -> Read<Option<String>> {
        self.get(name).map(|value| scalar(value).ok_or_else(|| must_be(name, "a string"))).transpose()
    }

    pub fn integer(self, name: &str) -> Read<Option<i32>> {
        let integer = |value| scalar(value)?.parse().ok();
        self.get(name)
            .map(|value| integer(value).ok_or_else(|| must_be(name, "a 32-bit integer")))
            .transpose()
    }

    pub fn flag(self, name: &str) -> Read<Option<bool>> {
        let flag = |value| scalar(value)?.parse().ok();
        self.get(name).map(|value| flag(value).ok_or_else(|| must_be(name, "true or false"))).transpose()
    }

    /// Reads a field that is an object.
    pub fn object<T>(self, name: &str, read: impl Fn(Fields<'a>) -> Read<T>) -> Read<Option<T>> {
        self.get(name).map(|value| read(Fields::of(value, &format!("'{name}'"))?)).transpose()
    }

    /// Reads a field that is an array of objects.
    pub fn objects<T>(self, name: &str, read: impl Fn(Fields<'a>) -> Read<T>) -> Read<Vec<T>> {
        let what = format!("each element of '{name}'");
        self.elements(name)?.iter().map(|value| read(Fields::of(value, &what)?)).collect()
    }

    pub fn elements(self, name: &str) -> Read<&'a [Value]> {
        let Some(value) = self.get(name) else { return Ok(&[]) };
        value.as_array().map(Vec::as_slice).ok_or_else(|| must_be(name, "an array"))
    }

    pub fn text_set(self, name: &str) -> Read<BTreeSet<String>> {
        let texts = self.elements(name)?.iter().map(scalar).collect::<Option<_>>();
        texts.ok_or_else(|| must_be(name, "an array of strings"))
    }

    pub fn text_map(self, name: &str) -> Read<BTreeMap<String, String>> {
        let read = |map: Fields<'a>| {
            let pair = |key: &str| Ok((key.to_owned(), required(key, map.text(key))?));
            map.names().map(pair).collect()
        };
        Ok(self.object(name, read)?.unwrap_or_default())
    }
}

pub fn required<T>(name: &str, value: Read<Option<T>>) -> Read<T> {
    value?.ok_or_else(|| format!("'{name}' is missing"))
}

fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => None,
    }
}

fn must_be(name: &str, kind: &str) -> String {
    format!("'{name}' must be {kind}")
}

/// The same document with sorted keys and without spaces; `None` if the text is not JSON.
pub fn sorted(text: &str) -> Option<String> {
    let mut document = Document::parse(text).ok()?;
    document.sort_keys();
    Some(document.to_string())
}
