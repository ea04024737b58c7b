//! Reads records in the notation that `Transforms.java` describes.

use klamm_connect_api::{
    Bytes, Decimal, Field, Header, Logical, Record, Schema, SchemaAndValue, SchemaBuilder, Struct, Type,
    Value,
};

pub struct Words<'a>(std::iter::Peekable<std::str::Split<'a, char>>);

/// The text of a word in which `%` and two hexadecimal digits are a byte.
pub fn text(word: &str) -> String {
    let mut parts = word.split('%');
    let mut bytes = parts.next().unwrap().as_bytes().to_vec();
    for part in parts {
        bytes.push(u8::from_str_radix(&part[..2], 16).unwrap());
        bytes.extend(part[2..].bytes());
    }
    String::from_utf8(bytes).unwrap()
}

impl<'a> Words<'a> {
    pub fn new(line: &'a str) -> Words<'a> {
        Words(line.split(' ').peekable())
    }

    fn word(&mut self) -> &'a str {
        self.0.next().unwrap()
    }

    fn takes(&mut self, word: &str) -> bool {
        self.0.next_if_eq(&word).is_some()
    }

    /// The offset in a sink, and the record.
    pub fn record(&mut self) -> (Option<i64>, Record) {
        let (offset, topic) = (self.word().parse().ok(), text(self.word()).into());
        let (partition, timestamp_ms) = (self.word().parse().ok(), self.word().parse().ok());
        let (key, value, mut headers) = (self.data(), self.data(), Vec::new());
        while self.0.peek().is_some() {
            headers.push(Header { key: text(self.word()).into(), value: self.data() });
        }
        (offset, Record { topic, partition, timestamp_ms, key, value, headers })
    }

    fn data(&mut self) -> SchemaAndValue {
        let schema = (!self.takes("-")).then(|| self.schema());
        SchemaAndValue { value: self.value(schema.as_ref()), schema }
    }

    fn schema(&mut self) -> Schema {
        let mut attributes = self.word().split(',');
        let mut schema = SchemaBuilder::new(self.kind(attributes.next().unwrap()));
        for attribute in attributes {
            match attribute.split_at(1) {
                ("?", _) => schema.is_optional = true,
                ("n", name) => schema.name = Some(text(name).replace('~', "org.apache.kafka.connect.data.")),
                ("v", version) => schema.version = version.parse().ok(),
                ("d", doc) => schema.doc = Some(text(doc)),
                ("p", pair) => schema
                    .parameters
                    .extend(pair.split_once('=').map(|(name, value)| (text(name), text(value)))),
                _ => schema.default = Some(self.value(Some(&schema.clone().build()))),
            }
        }
        schema.build()
    }

    fn kind(&mut self, name: &str) -> Type {
        use Type::{Boolean, Float32, Float64, Int8, Int16, Int32, Int64};
        match name {
            "ARRAY" => Type::Array(self.schema()),
            "MAP" => Type::Map(self.schema(), self.schema()),
            "STRUCT" => Type::Struct(
                std::iter::from_fn(|| {
                    (!self.takes(";")).then(|| Field::new(text(self.word()), self.schema()))
                })
                .collect(),
            ),
            _ => [Int8, Int16, Int32, Int64, Float32, Float64, Boolean, Type::String, Type::Bytes]
                .into_iter()
                .find(|kind| kind.name() == name)
                .unwrap(),
        }
    }

    fn value(&mut self, schema: Option<&Schema>) -> Value {
        let (tag, rest) = self.word().split_at(1);
        let number = || rest.parse::<i64>().unwrap();
        match (tag, schema.and_then(Schema::logical)) {
            ("_", _) => Value::Null,
            ("z", _) => Value::Boolean(rest == "true"),
            ("b", _) => Value::Int8(number() as i8),
            ("h", _) => Value::Int16(number() as i16),
            ("i", _) => Value::Int32(number() as i32),
            ("l", _) => Value::Int64(number()),
            ("f", _) => Value::Float32(f32::from_bits(u32::from_str_radix(rest, 16).unwrap())),
            ("d", _) => Value::Float64(f64::from_bits(u64::from_str_radix(rest, 16).unwrap())),
            ("s", _) => text(rest).into(),
            ("x", _) => Bytes::from(klamm_base::base64::decode(rest).unwrap()).into(),
            ("m", _) => Decimal::parse(rest).unwrap().into(),
            ("t", Some(Logical::Date)) => Value::Date((number() / 86_400_000) as i32),
            ("t", Some(Logical::Time)) => Value::Time(number() as i32),
            ("t", _) => Value::Timestamp(number()),
            _ => self.container(tag, schema),
        }
    }

    fn container(&mut self, tag: &str, schema: Option<&Schema>) -> Value {
        let (first, second) = super::write::element_schemas(schema);
        match tag {
            "[" => {
                Value::Array(std::iter::from_fn(|| (!self.takes("]")).then(|| self.value(first))).collect())
            }
            "{" => Value::Map(
                std::iter::from_fn(|| (!self.takes("}")).then(|| (self.value(first), self.value(second))))
                    .collect(),
            ),
            _ => {
                let schema = if tag == "S" { self.schema() } else { schema.unwrap().clone() };
                let values = schema.fields().iter().map(|field| self.value(Some(&field.schema))).collect();
                Struct::new(schema, values).into()
            }
        }
    }
}
